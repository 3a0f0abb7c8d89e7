/** `toolscope sessions signal`, the signals that `sessions show` lists, and those that `sessions delete --before` removes. */
import { type Log, Signal } from "@toolscope/core"
import { isStopMark, readRecords } from "@toolscope/core/internal/shared/inbox"
import { programMailboxOf } from "@toolscope/core/internal/shared/runners"
import { checkByStoredSchema, findAwaitedNow, isSignal } from "@toolscope/core/internal/shared/signals"
import { storeOf } from "@toolscope/core/internal/shared/store"
import type { SqlLog } from "@toolscope/durable"
import { upkeepOf } from "@toolscope/durable/internal/shared/upkeep"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { createHash } from "node:crypto"
import type { SignalFlags } from "../args/sessionsArguments.ts"
import { fault, Refusal } from "../refusal.ts"
import { shellLine } from "../terminal/shell.ts"
import { oneLine } from "../terminal/text.ts"
import { dateOf } from "./inboxText.ts"
import { orRefuse } from "./logs.ts"
import type { Printed } from "./printed.ts"

const refuse = (message: string): Refusal => new Refusal({ faults: [fault(message, "BadUsage")] })

const storedSchemaHint =
  ". That is the schema with which the job has last waited. If a deploy has changed it, send the signal from your code"

/** A runner stores the request of a job before that job has a tick. */
const isRequested = (log: SqlLog.SqlLog, id: string): Effect.Effect<boolean, Log.LogError> =>
  Effect.map(log.mail(programMailboxOf(id)), ({ length }) => length > 0)

export const sendSignal = Effect.fnUntraced(function* (
  { id: job, name, senderId, value: text }: SignalFlags,
  target: string,
  log: SqlLog.PagedLog
): Effect.fn.Return<Printed, Refusal> {
  const value = yield* Effect.try({
    try: (): Schema.Json => JSON.parse(text),
    catch: (error) => refuse(`the value is not JSON: ${(error as Error).message}. Write a text as '"text"'`)
  })
  if (job === "" || senderId === "") return yield* refuse("an id must not be empty")
  const signal = yield* Effect.try({
    try: () => Signal.make(name, Schema.Json),
    catch: (error) => refuse((error as Error).message.replace("Signal.make: ", ""))
  })
  // so that a repeated command counts once
  const id = senderId ?? `command ${createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 16)}`
  const send = Effect.andThen(checkByStoredSchema(log, { job, name, id, value }), signal.send(log, job, value, { id }))
  const { signals: awaited } = yield* orRefuse(
    target,
    Effect.flatMap(log.mail(job), (mail) => readSignals(log, job, mail))
  )
  const outcome = yield* orRefuse(target, Effect.catchTag(send, "SignalError", Effect.succeed))
  if (typeof outcome !== "boolean")
    return yield* refuse(oneLine(outcome.message + (outcome.reason._tag === "MalformedSignal" ? storedSchemaHint : "")))
  const isKnown =
    (yield* orRefuse(target, log.page({ id: job }))).length > 0 || (yield* orRefuse(target, isRequested(log, job)))
  const otherNameWarning =
    outcome && awaited.length > 0 && !awaited.includes(name)
      ? oneLine(`${job} waits for ${awaited.join(", ")}, and not for ${name}: the signal is kept until it does`)
      : undefined
  return {
    json: { session: job, signal: name, id, isNew: outcome },
    text: outcome
      ? `sent ${oneLine(name)} to ${oneLine(job)}\n`
      : "this signal was sent before. To send another one, give it a new --sender-id\n",
    warning: isKnown ? otherNameWarning : `no job has the id ${oneLine(job)} yet: the signal is kept until one begins`
  }
})

export interface ShownSignals {
  readonly signals: ReadonlyArray<string>
  readonly children: ReadonlyArray<string>
  /** Without their values, whose secrets only the job's schema could mask. */
  readonly unreadSignals: ReadonlyArray<Omit<Signal.Unread, "value">>
}

export const readSignals = Effect.fnUntraced(function* (
  log: Log.Log,
  id: string,
  mail: ReadonlyArray<Log.Mail>
): Effect.fn.Return<ShownSignals, Log.LogError> {
  const { children, signals } = findAwaitedNow(id, yield* storeOf(log).read(id), mail, yield* readRecords(log, id))
  const unreadSignals = (yield* Signal.unread(log, id)).map(({ value: _, ...signal }) => signal)
  return { signals, children, unreadSignals }
})

export const unreadLines = ({ unreadSignals }: ShownSignals): ReadonlyArray<string> =>
  unreadSignals.map(({ id, name, sentAt }) =>
    oneLine(`unread signal ${name} with the id ${id}, sent at ${dateOf(sentAt)} UTC`)
  )

/** `logFlag` repeats the `--log` of the command. */
export const awaitedLines = (
  id: string,
  { children, signals }: ShownSignals,
  logFlag: ReadonlyArray<string>
): ReadonlyArray<string> => {
  const command = (action: string, words: ReadonlyArray<string>) =>
    shellLine([
      "toolscope",
      "sessions",
      action,
      ...logFlag,
      ...(words.some((word) => word.startsWith("-")) ? ["--"] : []),
      ...words
    ])
  return [
    ...signals.map((name) => oneLine(`it waits for the signal ${name}: \`${command("signal", [id, name])} 'JSON'\``)),
    ...children.map((child) => oneLine(`it waits for its child ${child}: \`${command("show", [child])}\``))
  ]
}

/** Says so if the deletion of these sessions would leave a child to go on without its parent. */
export const describeLeftChildren = Effect.fnUntraced(function* (
  log: SqlLog.PagedLog,
  suspendedIds: ReadonlyArray<string>,
  deletedIds: ReadonlyArray<string>
): Effect.fn.Return<string | undefined, Log.LogError> {
  for (const id of suspendedIds) {
    const mail = yield* log.mail(id)
    // the stop has reached the children already
    if (mail.some(isStopMark)) continue
    const { children } = yield* readSignals(log, id, mail)
    for (const child of children.filter((child) => !deletedIds.includes(child)))
      if ((yield* log.page({ id: child })).length > 0 || (yield* isRequested(log, child)))
        return oneLine(`${id} waits for its child ${child}, which would go on: stop ${id} first, or add --force`)
  }
  return undefined
})

/** Removes the signals that were sent before this time to ids without a job. Returns how many there were. */
export const removeSignalsWithoutJob = Effect.fnUntraced(function* (log: SqlLog.SqlLog, until: number) {
  let count = 0
  for (const id of yield* upkeepOf(log).unbegunWithSignals) {
    if (yield* isRequested(log, id)) continue
    const old = (yield* log.mail(id)).filter((mail) => isSignal(mail) && mail.at! < until)
    for (const signal of old) yield* log.drop(id, signal)
    count += old.length
  }
  return count
})
