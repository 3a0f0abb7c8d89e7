/**
 * The one fact about the writes of a call that every client learns, even where errors stay on the server.
 */
import { type Report } from "@toolscope/core"
import * as Judgement from "@toolscope/core/internal/shared/judgement"
import * as Schema from "effect/Schema"

export const WriteStatus = Schema.Literals(["mayHaveHappened", "happened"])
export type WriteStatus = typeof WriteStatus.Type

/** Returns `undefined` if the call has changed nothing, or if its value says enough. */
export const getWriteStatus = (call: Report.Json["calls"][number]): WriteStatus | undefined => {
  const { changes, isRefused, stands } = Judgement.of(call)
  if (changes === "undoFailed" || (changes === "inDoubt" && isRefused !== true)) return "mayHaveHappened"
  // a call `stands` if it has succeeded and was not undone, so its value already tells of its changes
  return !stands && (changes === "remain" || changes === "partlyUndone") ? "happened" : undefined
}
