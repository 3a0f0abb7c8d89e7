/**
 * Stores the inputs that a program or a handler receives between fan-outs: messages, refusals, and the results of
 * `once`. A replay receives the same inputs at the same places.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import * as Contract from "../../Contract.ts"
import { PlanError } from "../../PlanError.ts"
import {
  BudgetExceeded,
  Busy,
  LoopDetected,
  NotDrained,
  SessionError,
  Stopping,
  Superseded
} from "../../SessionError.ts"
import * as Tool from "../../Tool.ts"
import type { Account } from "../admission/account.ts"
import { Admission } from "../admission/admission.ts"
import { describeError, sanitizeWhole } from "../data/json.ts"
import { type Caller, type Engine, type Placement, placeOfAttempt } from "../engine/live.ts"
import { chargeAgain } from "../engine/recovery.ts"
import type { Past } from "../engine/storage.ts"
import { restoreEnd, type SavedEnd } from "../log/encode.ts"
import { type Mailbox, placeOfMessage } from "../log/mailbox.ts"
import { unread } from "../report/recorder.ts"
import type { Event } from "../run/event.ts"
import { runAlone } from "./run.ts"
import type { Message } from "./types.ts"

/** Takes the messages at `placement`. If the log continues after it (`isFollowed`), only replays the stored ones. */
export const receive = (
  engine: Engine,
  mailbox: Mailbox,
  placement: Placement,
  isFollowed: boolean
): Effect.Effect<ReadonlyArray<Message>> => {
  const take = (number: number, before: ReadonlyArray<Message>): Effect.Effect<ReadonlyArray<Message>> =>
    Effect.flatMap(
      keep(
        engine,
        { ...placement, place: placeOfMessage(placement.place, number) },
        "message",
        Schema.Json,
        mailbox.read(number)
      ),
      (content) => Effect.andThen(mailbox.took({ number, content }), next([...before, { number, content }]))
    )
  const next = (taken: ReadonlyArray<Message>): Effect.Effect<ReadonlyArray<Message>> =>
    Effect.suspend(() => {
      const past = mailbox.takenAt(placement.place)
      if (past !== undefined) return take(past, taken)
      if (isFollowed) return Effect.succeed(taken)
      return Effect.flatMap(mailbox.waiting, ([first]) =>
        first === undefined ? Effect.succeed(taken) : take(first.number, taken)
      )
    })
  return next([])
}

// ---- refusals

/** The refusals that a replay would not find by itself: they depend on the moment, or on fan-outs that it skips. */
const reasons = { Busy, Stopping, Superseded, NotDrained, BudgetExceeded, LoopDetected }

const isStored = (error: unknown): error is PlanError | SessionError =>
  error instanceof PlanError
    ? error.faults[0]?._tag === "OverBudget"
    : error instanceof SessionError && error.reason._tag in reasons

const jsonOf = (error: PlanError | SessionError): Schema.Json =>
  sanitizeWhole(error._tag === "PlanError" ? { _tag: error._tag, faults: error.faults } : error.reason)

const refusalIn = (json: Schema.Json): PlanError | SessionError => {
  const known = json as unknown as PlanError | InstanceType<(typeof reasons)[keyof typeof reasons]>
  if (known._tag === "PlanError") return new PlanError(known)
  return new SessionError({ reason: new reasons[known._tag](known as never) })
}

/**
 * Makes a request for a fan-out, and stores its refusal. A replay gets that refusal without making the request.
 * Otherwise it could run the refused plan as well as the one that was chosen instead.
 */
export const storingRefusal = <A, E>(
  engine: Engine,
  placement: Aside,
  request: () => Effect.Effect<A, E>
): Effect.Effect<A, E> => {
  // the refusal is the parameter of its run, so it is stored even if that run is stopped
  const refuse = (refusal: Schema.Json) =>
    Effect.andThen(
      Effect.exit(keep(engine, placement, "refusal", Schema.Void, Effect.void, refusal)),
      Effect.fail(refusalIn(refusal) as E)
    )
  const stored = engine.storage!.past.openingOf(placement.place)
  if (stored !== undefined) return refuse((stored.plan as { readonly params: Schema.Json }).params)
  return Effect.catch(request(), (error) => (isStored(error) ? refuse(jsonOf(error)) : Effect.fail(error)))
}

/** Prepares a handler's fan-out and stores an `OverBudget` refusal, because more budget may be free on replay. */
export const inHandler = <A>(caller: Caller, request: () => Exit.Exit<A, PlanError>): Effect.Effect<A, PlanError> => {
  const { context, engine } = caller.live
  const { board, epoch, id, quarantine } = context
  // sessions are numbered from 1, so no other run has this place
  const place = `${placeOfAttempt(caller)}~s0~refused${caller.runs + 1}`
  // a refused plan takes a number too
  if (engine.storage!.past.of(place) !== undefined) caller.runs++
  return storingRefusal(engine, { board, caller, epoch, id, place, quarantine }, () => {
    const prepared = request()
    if (Exit.isFailure(prepared) && !isStored(Cause.squash(prepared.cause)))
      engine.storage!.turnsOf(caller).takenWithoutRun(place)
    return prepared
  })
}

// ---- runs that store an input

/** The stored success of a run with one call. Skips orphans, which end without a result. */
const resultAt = (past: Past, place: string): SavedEnd | undefined => {
  for (const { events } of past.of(place) ?? [])
    for (const json of events) {
      const event = json as unknown as Event
      if (event.type === "ended" && event.result === "success") return event.end as unknown as SavedEnd
    }
  return undefined
}

/** The place of a run that only stores an input. No budget, permit or journal applies to it. */
type Aside = Pick<Placement, "board" | "caller" | "epoch" | "id" | "place" | "quarantine">

/** Runs `found` once and stores its result. A replay reads the result from the log. */
const keep = <A>(
  engine: Engine,
  placement: Aside,
  name: string,
  success: Schema.ConstraintCodec<A, any>,
  found: Effect.Effect<A>,
  params?: Schema.Json
): Effect.Effect<A> => {
  const tool = Tool.make(name, {
    parameters: Schema.Unknown,
    success,
    contract: Contract.readOnly,
    handler: () => found
  })
  const { storage } = engine
  const known =
    storage === undefined || placement.caller !== undefined ? undefined : resultAt(storage.past, placement.place)
  if (known !== undefined)
    // a chat has thousands of these runs, and replaying them in full would take a hundred times as long
    return Effect.uninterruptible(
      Effect.map(storage!.again(placement.place), () => (restoreEnd(known, tool) as { readonly value: A }).value)
    )
  const free = { account: undefined, admission: new Admission(undefined, Infinity), pace: undefined }
  const aside = {
    ...placement,
    ...free,
    runId: placement.place,
    journal: unread,
    onSettled: undefined,
    session: "internal"
  } as const
  // if this run were stored as stopped, no replay could get past it
  return Effect.uninterruptible(Effect.orDie(runAlone(tool, { engine, placement: aside }, params))) as Effect.Effect<A>
}

/** Runs a fan-out that a message may stop. A message that waits already stops it before any call starts. */
export const stoppable = <A, E>(
  mailbox: Mailbox,
  stopFor: (message: Schema.Json) => string | undefined,
  stop: (reason: string) => void,
  launched: Effect.Effect<A, E>
): Effect.Effect<A, E> => {
  const reasonFor = ({ content }: Message) => {
    try {
      return stopFor(content)
    } catch (error) {
      // the message may have asked for a stop
      return `stopFor threw: ${describeError(error)}`
    }
  }
  const isStopped = Effect.map(mailbox.waiting, (messages) => {
    const reason = messages.map(reasonFor).find((one) => one !== undefined)
    if (reason !== undefined) stop(reason)
    return reason !== undefined
  })
  const watch: Effect.Effect<void> = Effect.flatMap(Effect.andThen(mailbox.news, isStopped), (isOver) =>
    isOver ? Effect.void : watch
  )
  return Effect.flatMap(isStopped, (isOver) =>
    isOver
      ? launched
      : Effect.flatMap(Effect.forkChild(Effect.interruptible(watch)), (fiber) =>
          Effect.ensuring(launched, Fiber.interrupt(fiber))
        )
  )
}

// ---- parts of a program

/** The session that runs a part. The places of its fan-outs and parts begin with `own`. */
export interface Around {
  readonly engine: Engine
  readonly own: string
  readonly account: Account | undefined
  readonly counts: () => Counts
  readonly continueAfter: (counts: Counts) => void
}

/** The counters of a session. Later places depend on them, so the result of a part includes them. */
const Counts = Schema.Struct({ epoch: Schema.Int, parts: Schema.Int, receives: Schema.Int, requests: Schema.Int })
type Counts = typeof Counts.Type

const results = new WeakMap<object, Schema.ConstraintCodec<any, any>>()

/** Cached, because compiling a schema takes longer than decoding a short value. */
const resultOf = <A>(
  success: Schema.ConstraintCodec<A, any>
): Schema.ConstraintCodec<Counts & { readonly value: A }, any> => {
  const known = results.get(success) ?? Schema.Struct({ ...Counts.fields, value: success })
  results.set(success, known)
  return known
}

/** Runs a part in a fiber and a scope of its own. A replay would not continue any fiber or handle that outlived it. */
export const enclosed = <A, E, R>(part: Effect.Effect<A, E, R>): Effect.Effect<A, E, Exclude<R, Scope>> =>
  Effect.acquireUseRelease(
    Effect.forkChild(Effect.scoped(part), { startImmediately: true }),
    Fiber.join,
    Fiber.interrupt
  )

/** `placement` is the place of the result. */
export const once = <A, E, R>(
  around: Around,
  placement: Placement,
  part: Effect.Effect<A, E, R>,
  success: Schema.ConstraintCodec<A, any>
): Effect.Effect<A, E, R> => {
  const { account, engine, own } = around
  const storage = engine.storage!
  const result = (found: Effect.Effect<Counts & { readonly value: A }>) =>
    Effect.map(keep(engine, placement, "part", resultOf(success), found), ({ value, ...counts }) => {
      around.continueAfter(counts)
      return value
    })
  if (resultAt(storage.past, placement.place) === undefined)
    return Effect.flatMap(part, (value) => result(Effect.sync(() => ({ ...around.counts(), value }))))
  // an enclosing part has a lower number, and its runs are replayed
  const numberOf = (place: string) => Number(/^part(\d+)/.exec(place.slice(own.length))?.[1] ?? Infinity)
  const isOwn = (place: string) => place.startsWith(own) && numberOf(place) >= numberOf(placement.place)
  // only the session's own fan-outs count against its budget
  const fanouts = storage.leaveOut(isOwn, placement.place).filter((top) => /^\d+$/.test(top.slice(own.length)))
  if (account !== undefined)
    for (const place of fanouts.flatMap((top) => storage.past.placesOf(top)))
      chargeAgain(account, storage.past.of(place)!)
  return result(Effect.never)
}
