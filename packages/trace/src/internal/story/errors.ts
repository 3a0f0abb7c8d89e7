/**
 * Words the error of a call for an operator. The log has it in the words of a programmer or for a model, and a tagged error
 * often has no message at all. Such an error reads `NotRefundable (order: 18, euros: 1500)`.
 */
import type { Failure, Json } from "@toolscope/core/Format"
import { lineOf } from "./markup.ts"
import { fieldsOf } from "./messages.ts"

/**
 * A stored text may quote the message of a `FanoutError`, such as `EssentialFailed (/: sold out)`, where `/` is the path of
 * a lone call. It may also quote our advice to a model, as in "the same write has already happened: tell the person, and …"
 * (`onceWording.ts` in the core).
 */
export const inOperatorWords = (text: string): string =>
  text
    .replaceAll(/(?:FanoutError: )?EssentialFailed(?: \(\/\))?/g, "a call has failed")
    .replaceAll("a call has failed (/: ", "a call has failed (")
    .replaceAll(/(?<=happened|other parameters): tell the person[^.;)]*/g, "")

export const describeCallError = ({ _tag, details, message }: Failure): string => {
  // the log has no limits of tools, so the message of a replayed timeout would name the wrong time
  if (_tag === "TimedOut") return "no answer before the timeout"
  const { _tag: _, ...fields } = fieldsOf(details)
  // its message tells a model what to say to its user
  if (_tag === "RepeatRefused")
    return `not started, because it might repeat a write that ${fields["hasHappened"] === true ? "has" : "may have"} happened`
  if (message === "") return Object.keys(fields).length === 0 ? _tag : `${_tag} (${lineOf(fields as Json)})`
  const { status } = fields
  const lacksStatus = typeof status === "number" && !message.includes(String(status))
  return inOperatorWords(lacksStatus ? `${message} (status ${status})` : message)
}
