/**
 * `toolscope sessions stop`, and the facts that `sessions show` adds for a job that waits.
 */
import { type Log, Session } from "@toolscope/core"
import { chatNameOfService } from "@toolscope/core/internal/shared/chats"
import { findWakeTime, isStopMark, readServiceName, stopAsOperator } from "@toolscope/core/internal/shared/inbox"
import * as Effect from "effect/Effect"
import { fault, Refusal } from "../refusal.ts"
import { oneLine } from "../terminal/text.ts"
import { orRefuse } from "./logs.ts"
import type { Printed } from "./printed.ts"
import { isOver, type Summary, summaryOf } from "./summary.ts"
import { userName } from "./user.ts"

export interface Waiting {
  /** When the job can continue without an answer. */
  readonly wakeAt: number | undefined
  /** Whether the job was stopped, and has yet to run its undos. */
  readonly isStopping: boolean
  /** Whether a runner or a chat service continues the job by itself. */
  readonly isServed: boolean
}

export const readWaiting = Effect.fnUntraced(function* (
  log: Log.Log,
  session: Summary,
  mail: ReadonlyArray<Log.Mail>
): Effect.fn.Return<Waiting, Log.LogError> {
  const isServed = (yield* readServiceName(log, session.id)) !== ""
  if (isOver(session)) return { wakeAt: undefined, isStopping: false, isServed }
  if (mail.some(isStopMark)) return { wakeAt: undefined, isStopping: true, isServed }
  const openQuestions = (yield* Session.questions(log, session.id)).filter(({ state }) => state === "open")
  const wakeAt = openQuestions.reduce(
    (earliest, { expiresAt = Infinity }) => Math.min(earliest, expiresAt),
    findWakeTime((yield* log.read(session.id)) as never) ?? Infinity
  )
  return { wakeAt: wakeAt === Infinity ? undefined : wakeAt, isStopping: false, isServed }
})

export const describeRestOfStop = (isServed: boolean): string =>
  `${isServed ? "its runner undoes its writes" : "run it once more to undo its writes"}. Until then, the inbox lists them`

const refuse = (message: string): Refusal => new Refusal({ faults: [fault(message, "BadUsage")] })

export const stopSession = Effect.fnUntraced(function* (
  log: Log.Log,
  target: string,
  session: Summary
): Effect.fn.Return<Printed, Refusal> {
  const { id } = session
  const serviceName = yield* orRefuse(target, readServiceName(log, id))
  if (chatNameOfService(serviceName) !== undefined)
    return yield* refuse(`${id} is a chat, which continues with its next message: stop its reply with chat.stop`)
  const isStopped = yield* orRefuse(target, stopAsOperator(log, id, userName()))
  const current = yield* orRefuse(target, summaryOf(log, session))
  if (!isStopped) return yield* refuse(`nothing was stopped: ${id} is ${current.state}`)
  const rest = isOver(current) ? "" : `: ${describeRestOfStop(serviceName !== "")}`
  return { json: { session: id }, text: `stopped ${oneLine(id)}${rest}\n` }
})
