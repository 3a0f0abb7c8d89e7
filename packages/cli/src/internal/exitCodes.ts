/**
 * The exit codes of the command.
 */

/** Signals that end the command, with the exit codes that shells expect: 128 plus the number of the signal. */
export const signals = {
  SIGHUP: 129,
  SIGINT: 130,
  SIGQUIT: 131,
  SIGTERM: 143
} as const

export type Signal = keyof typeof signals

export const exitCodes = {
  succeeded: 0,
  /** The plan failed. */
  failed: 1,
  /** The arguments or the plan are invalid. Nothing was started. */
  refused: 2,
  /** Only unanswered questions remain. */
  suspended: 3,
  /** The plan succeeded, but a call that was left behind may still change something, or an agent's write may have happened. */
  mayStillAct: 4,
  /** An internal error, or the journal or the output could not be written. */
  internal: 70,
  ...signals
} as const
