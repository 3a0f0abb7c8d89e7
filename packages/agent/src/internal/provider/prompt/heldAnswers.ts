/**
 * Tells a model that running calls hold its answer back. Without these words, a strong model waits for calls that it no
 * longer needs, and its last answer only refers to the one that was held. They are used from version 2 of the
 * rules for async calls, which each stored answer names in `asyncRules`.
 */

/** Ends the message of a `Running` result. */
export const answerHeldNotice =
  " Your final answer is held back until it has ended: if you no longer need it, first call toolscope_stop."

/** Follows an answer that was held. */
export const answerAgainPrompt =
  "[Calls were still running, so that answer was not final. Your next answer replaces it: write it in full, as if it were your first.]"
