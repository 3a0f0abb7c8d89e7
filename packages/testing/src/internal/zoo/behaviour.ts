/**
 * The behaviour of a zoo tool as data. {@link file://./perform.ts} carries it out.
 */
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

const isTime = Schema.makeFilter<number | string>(
  (time) =>
    (typeof time === "number"
      ? time >= 0 && Number.isFinite(time)
      : Option.isSome(Duration.fromInput(time as Duration.Input))) ||
    `expected milliseconds or text such as "20 millis", got ${JSON.stringify(time)}`
)

/** Milliseconds, or text such as `"20 millis"`. */
export const Time = Schema.Union([Schema.Number, Schema.String]).check(isTime)

const endings = [
  "answer",
  "refuse",
  "fail",
  "die",
  "throw",
  "interrupt",
  "malformed",
  "twice",
  "flood",
  "never"
] as const
const actions = ["commit", "gate", "ask", "beside", "detach", "block"] as const

/**
 * One step of a behaviour. These steps end the attempt:
 *
 * - `answer`: answers with `value` (default: the path of the call and the number of the attempt)
 * - `refuse`, `fail`: fails with a typed error. `Refused` means that nothing happened, `Broken` leaves that open
 * - `die`: dies with a defect (a promise rejects)
 * - `throw`: throws; without `after`, even before the handler has returned
 * - `interrupt`: interrupts itself (a promise rejects with an `AbortError`, although nobody aborted it)
 * - `malformed`: answers with a value that its schema forbids
 * - `twice`: answers twice, with different values
 * - `flood`: answers with a list of `items` texts (default 10,000)
 * - `never`: never ends by itself
 *
 * These steps do something, and then continue with `next` (default: `answer`):
 *
 * - `commit`: changes the world
 * - `gate`: runs the step `does` (default: `commit`) at the gate, limited by `timeout`. If that fails, the handler fails with the same error
 * - `ask`: asks a person for a number, `times` times at once (default 1), with the time limit `expires`. After a denial it continues, or ends if
 *   it `must` know the number. Only for Effects that do not commit at start
 * - `beside`: runs `does` and `next` in parallel, and waits for both
 * - `detach`: starts detached work, which commits after `for` or runs the step `does`, whatever happens to the attempt
 * - `block`: blocks the event loop for `for`, in real time
 */
export interface Step {
  /** The delay after the start or the previous step. Default: none, in the same tick. */
  readonly after?: number | string
  readonly then: (typeof endings)[number] | (typeof actions)[number]
  readonly value?: Schema.Json
  readonly items?: number
  readonly for?: number | string
  readonly does?: Step
  readonly timeout?: number | string
  readonly times?: number
  readonly expires?: number | string
  readonly must?: boolean
  readonly next?: Step
}

/** How an effect is undone after a delay: the undo succeeds (`end`), fails, dies or never ends. `deaf` succeeds but cannot be interrupted. */
const Undo = Schema.Struct({
  after: Schema.optionalKey(Time),
  then: Schema.Literals(["end", "fail", "die", "never", "deaf"])
})

/** A probe answers after a delay: the truth (`tell`), `yes` or `no` without looking, or nothing. */
const Probe = Schema.Struct({
  after: Schema.optionalKey(Time),
  then: Schema.Literals(["tell", "yes", "no", "fail", "die", "never"])
})

const stepFields = {
  after: Schema.optionalKey(Time),
  then: Schema.Literals([...endings, ...actions]),
  value: Schema.optionalKey(Schema.Json),
  items: Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 1_000_000 }))),
  for: Schema.optionalKey(Time),
  does: Schema.optionalKey(Schema.suspend((): Schema.Codec<Step> => Step)),
  timeout: Schema.optionalKey(Time),
  times: Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 100 }))),
  expires: Schema.optionalKey(Time),
  must: Schema.optionalKey(Schema.Boolean),
  next: Schema.optionalKey(Schema.suspend((): Schema.Codec<Step> => Step))
}

export const Step = Schema.Struct(stepFields)

/** The script of one attempt: its first step, and the settings of the whole attempt. `Zoo.Behaviour` explains each field. */
export const Behaviour = Schema.Struct({
  ...stepFields,
  deaf: Schema.optionalKey(Schema.Boolean),
  onStop: Schema.optionalKey(
    Schema.Struct({
      after: Schema.optionalKey(Time),
      then: Schema.Literals(["end", "answer", "commit", "gate", "fail", "die", "never"])
    })
  ),
  cleanup: Schema.optionalKey(
    Schema.Struct({ after: Schema.optionalKey(Time), then: Schema.Literals(["end", "gate", "die", "never"]) })
  ),
  undo: Schema.optionalKey(Undo),
  probe: Schema.optionalKey(Probe),
  spend: Schema.optionalKey(Schema.Record(Schema.String, Schema.Number))
})

export type Behaviour = typeof Behaviour.Type

export const Script = Schema.Union([Behaviour, Schema.Struct({ attempts: Schema.NonEmptyArray(Behaviour) })])

export type Script = typeof Script.Type

/** The behaviour of an attempt, counted from 1. Further attempts repeat the last behaviour. */
export const behaviourForAttempt = (script: Script, attempt: number): Behaviour =>
  "attempts" in script ? script.attempts[Math.min(attempt, script.attempts.length) - 1]! : script

/** A duration in milliseconds. 0 if it is missing. */
export const toMillis = (time: number | string | undefined): number =>
  time === undefined ? 0 : Duration.toMillis(Duration.fromInputUnsafe(time as Duration.Input))

/**
 * A typed error of the zoo, which means that nothing happened.
 *
 * @category Errors
 */
export class Refused extends Schema.TaggedError<Refused>()("Refused", { message: Schema.String }) {}

/**
 * A typed error of the zoo, which leaves open what happened.
 *
 * @category Errors
 */
export class Broken extends Schema.TaggedError<Broken>()("Broken", { message: Schema.String }) {}
