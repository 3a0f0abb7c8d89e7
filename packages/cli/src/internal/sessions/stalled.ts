/**
 * A job that fails only for now stays open, so that its next run tries again. So does one whose process ends during a read. If that
 * run never comes, the job has stalled.
 */
import type { Log, Session } from "@toolscope/core"
import type { CallReport } from "@toolscope/core/Format"
import { chatNameOfService } from "@toolscope/core/internal/shared/chats"
import { hasFailedForNow, readServiceName } from "@toolscope/core/internal/shared/inbox"
import * as Effect from "effect/Effect"

/** The innermost calls without a value. A composite tool that only pauses counts as one of them. */
const withoutValue = (call: CallReport): ReadonlyArray<CallReport> => {
  if (call.outcome === "Succeeded") return []
  const inner = (call.calls ?? []).flatMap(withoutValue)
  return inner.length > 0 && call.contract.composite === true ? inner : [call, ...inner]
}

const isRead = ({ contract }: CallReport): boolean => contract.effect === "none" && contract.composite !== true

const isCutOffInReads = ({ report, state }: Session.StoredRun): boolean => {
  const waitsForPerson = report.questions.some((question) => question.state === "open")
  const open = report.calls.flatMap(withoutValue)
  return state === "unfinished" && !waitsForPerson && open.length > 0 && open.every(isRead)
}

/** Whether the job has failed for now, or only its reads are unfinished, and no chat service continues it. A process may still run them. */
export const isLeftInRead = (
  log: Log.Log,
  id: string,
  runs: ReadonlyArray<Session.StoredRun>
): Effect.Effect<boolean, Log.LogError> => {
  const open = runs.filter(({ state }) => state !== "ended")
  if (open.length === 0) return Effect.map(log.read(id), hasFailedForNow)
  if (!open.every(isCutOffInReads)) return Effect.succeed(false)
  return Effect.map(readServiceName(log, id), (serviceName) => chatNameOfService(serviceName) === undefined)
}
