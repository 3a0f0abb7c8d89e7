/**
 * Makes the watcher of a conversation, which blocks duplicate writes, and routes the questions of a session to the
 * application's `onRepeat` and `onApproval`.
 *
 * `holdRepeats` says what happens to a duplicate: `true` blocks it, `"ask"` asks a person, `"message"` allows one after
 * the user's next message, and `false` allows all.
 */
import type { SessionOptions } from "@toolscope/promise"
import { copyCallWith } from "@toolscope/promise/internal/shared/authorize"
import { Watcher, makeNamedWatcher } from "@toolscope/promise/internal/shared/repeats"
import type { Options } from "./types.ts"

/**
 * With `notices: "stated"`, only tools with a stated contract get notices of repeated calls. A tool without one may well
 * be a read, so its results stay as the framework would give them.
 */
export const makeConversationWatcher = (
  { holdRepeats = true, log, onRepeat }: RepeatOptions,
  name?: string
): Watcher => {
  const asksPerson = holdRepeats !== false && onRepeat !== undefined
  const settings: Watcher["settings"] = { holdRepeats: asksPerson ? "ask" : holdRepeats, notices: "stated" }
  return name === undefined ? new Watcher(settings) : makeNamedWatcher(name, settings, log)
}

export type RepeatOptions = Pick<Options, "holdRepeats" | "log" | "onRepeat">

type OnQuestion = NonNullable<SessionOptions["onQuestion"]>

/** Sends the approvals of duplicates to `onRepeat`, and all other questions to `onOtherQuestion`. */
export const makeDuplicateQuestionHandler =
  ({ onRepeat }: Pick<RepeatOptions, "onRepeat">, onOtherQuestion?: OnQuestion): OnQuestion =>
  async (question, questionContext) => {
    // Only a question about a duplicate has a `warning`.
    if (onRepeat === undefined || question.warning === undefined) return onOtherQuestion?.(question, questionContext)
    const isAllowed: unknown = await onRepeat(question, { signal: questionContext.signal })
    // If the call also needs a reviewer's approval, allowing the duplicate does not replace that.
    if (isAllowed === true && question.approver !== undefined) return onOtherQuestion?.(question, questionContext)
    return questionContext.answer(question.id, isAllowed === true)
  }

/** Makes a rule throw if it reads `messages`, which the framework does not provide. An empty list could make it allow a call. */
export const forbidReadingMessages = (authorize: NonNullable<Options["authorize"]>): typeof authorize => {
  const throwMissingMessages = (): never => {
    throw new TypeError("authorize gets no messages from this framework: read them from its own state")
  }
  return (call) =>
    authorize(
      Object.defineProperty(copyCallWith(call, {}), "messages", { get: throwMissingMessages, enumerable: false })
    )
}

/** Answers the approvals that `authorize` demands. Ignores other questions, because that of a paused call must stay open. */
export const makeApprovalHandler = ({ authorize, onApproval }: Options): OnQuestion | undefined =>
  (authorize ?? onApproval) &&
  (async (question, { answer, deny, signal }) => {
    if (question.kind !== "approval") return
    if (onApproval === undefined)
      return deny(question.id, { reason: "it needs an approval, and the application has no onApproval" })
    const isAllowed: unknown = await onApproval(question, { signal })
    return answer(question.id, isAllowed === true)
  })
