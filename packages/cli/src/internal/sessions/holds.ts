/**
 * `toolscope sessions hold` and `release`. A chat and its background calls are held and released together.
 */
import type { Log } from "@toolscope/core"
import { chatOf, readControlMailbox, unfinishedCallsIn } from "@toolscope/core/internal/shared/chats"
import { storeOf } from "@toolscope/core/internal/shared/store"
import { readUnsettledWrites } from "@toolscope/core/internal/shared/inbox"
import { markRestore } from "@toolscope/core/internal/shared/runners"
import type { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import type { ReleaseFlags } from "../args/sessionsArguments.ts"
import { fault, Refusal } from "../refusal.ts"
import { oneLine } from "../terminal/text.ts"
import { orRefuse } from "./logs.ts"
import type { Printed } from "./printed.ts"
import { isOver, summaryOf } from "./summary.ts"

const counted = ({ length }: ReadonlyArray<string>): string => `${length} session${length === 1 ? "" : "s"}`

/** The session if it may still act or undo, and its background calls that may. */
const unfinishedOf = Effect.fnUntraced(function* (
  log: SqlLog.SqlLog,
  session: SqlLog.StoredSession
): Effect.fn.Return<ReadonlyArray<string>, Log.LogError> {
  const { id } = session
  const calls = unfinishedCallsIn(id, yield* readControlMailbox(log, id))
  if (!isOver(yield* summaryOf(log, session))) return [id, ...calls]
  return (yield* readUnsettledWrites(log, id)).some(({ owner }) => owner === "runtime") ? [id, ...calls] : calls
})

export const heldIn = (log: SqlLog.SqlLog): Effect.Effect<ReadonlyArray<string>, Log.LogError> =>
  storeOf(log).holds!.list

/** `options` repeats the `--log` of the command. */
export const holdUnfinished = Effect.fnUntraced(function* (
  log: SqlLog.SqlLog,
  options: string
): Effect.fn.Return<Printed, Log.LogError> {
  const { hold, requested } = storeOf(log).holds!
  // for schedules, whose forgotten jobs have no session to hold
  yield* markRestore(log)
  const holdAll = (ids: ReadonlyArray<string>) => Effect.forEach(new Set([...ids, ...ids.map(chatOf)]), hold)
  // a stop may leave its message unread in a background call that has ended
  yield* holdAll((yield* requested).filter((id) => chatOf(id) === id))
  // a session that we cannot read may be unfinished
  for (const session of yield* log.sessions)
    yield* holdAll(yield* Effect.orElseSucceed(unfinishedOf(log, session), () => [session.id]))
  const held = yield* heldIn(log)
  if (held.length === 0) return { json: { held }, text: "no session is unfinished\n" }
  const command = (words: string) => `toolscope sessions ${words} ${options}`.trimEnd()
  const lines = [
    `holding ${counted(held)}:`,
    ...held.map((id) => `  ${oneLine(id)}`),
    "compare each with your own records, deny the approvals of what has already happened, and release it:",
    ...["show ID", "answer ID --deny QUESTION", "release ID"].map((words) => `  ${command(words)}`)
  ]
  return { json: { held }, text: `${lines.join("\n")}\n` }
})

export const release = Effect.fnUntraced(function* (
  { all, ids }: ReleaseFlags,
  target: string,
  log: SqlLog.SqlLog
): Effect.fn.Return<Printed, Refusal> {
  const refuse = (message: string) => new Refusal({ faults: [fault(message, "BadUsage")] })
  if (all === ids.length > 0) return yield* refuse("either name the sessions to release, or use --all")
  const before = yield* orRefuse(target, heldIn(log))
  const unknown = ids.find((id) => !before.includes(id))
  if (unknown !== undefined) return yield* refuse(`session ${unknown} is not held: see \`toolscope sessions list\``)
  const chats = new Set((all ? before : ids).map(chatOf))
  const [released, held] = [before.filter((id) => chats.has(chatOf(id))), before.filter((id) => !chats.has(chatOf(id)))]
  yield* orRefuse(target, Effect.forEach(released, storeOf(log).holds!.release))
  return { json: { released, held }, text: `released ${counted(released)}; ${held.length} still held\n` }
})
