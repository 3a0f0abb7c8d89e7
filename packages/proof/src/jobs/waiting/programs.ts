/** Generated jobs that wait. Their text looks like `timeout:60(seq(write,approve:20))`, where the numbers are minutes. */
import { Attempt, Contract, Fanout, Session, Signal, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { makeDice } from "../dice.ts"
import { approvedWrite, flakyRead, reach, type Work, write } from "../world.ts"

/** How many parts each operator has. */
const arities = {
  write: 0,
  /** A read that meets a 503 once, so the job's next run tries again. */
  flaky: 0,
  /** A write that is declined once, so an operator retries the job. */
  declined: 0,
  sleep: 0,
  /** A write to which a person says yes, so many minutes after its question. */
  approve: 0,
  /** A booking that is undone unless such a write follows. */
  checkout: 0,
  /** A write after a signal, which comes so many minutes after the job has begun to wait for it. */
  signal: 0,
  /** The same after a signal that comes before the job begins. */
  early: 0,
  /** A wait for a signal that never comes. */
  lost: 0,
  timeout: 1,
  /** A race against a sleep. */
  race: 1,
  /** Makes a write after so many minutes, unless its part has ended by then. */
  remind: 1,
  nested: 1,
  seq: 2,
  all: 2
} as const

export type Name = keyof typeof arities

export interface Program {
  readonly name: Name
  readonly minutes: number
  /** No other node of the job has this label. */
  readonly label: string
  readonly parts: ReadonlyArray<Program>
}

export const listNodes = (program: Program): ReadonlyArray<Program> => [program, ...program.parts.flatMap(listNodes)]

export const count = (program: Program, ...names: ReadonlyArray<Name>): number =>
  listNodes(program).filter(({ name }) => names.includes(name)).length

export const show = ({ minutes, name, parts }: Program): string =>
  `${name}${minutes > 0 ? `:${minutes}` : ""}${parts.length > 0 ? `(${parts.map(show).join()})` : ""}`

/** Throws if the text names an unknown operator, or has too few or too many. */
export const parse = (text: string): Program => {
  const words = [...text.matchAll(/([a-z]+)(?::(\d+))?/gi)]
  const next = (label: string): Program => {
    const [, word = "", minutes = "0"] = words.shift() ?? []
    if (!Object.hasOwn(arities, word)) throw new Error(`expected an operator in ${text}, got "${word}"`)
    const name = word as Name
    const parts = Array.from({ length: arities[name] }, (_, i) => next(`${label}.${i}`))
    return { name, minutes: Number(minutes), label, parts }
  }
  const program = next("j")
  if (words.length > 0) throw new Error(`${text} continues after ${show(program)}`)
  return program
}

const leaves: ReadonlyArray<Name> = ["write", "flaky", "declined", "sleep", "approve", "approve", "checkout"]
const signals: ReadonlyArray<Name> = ["signal", "signal", "signal", "early", "lost"]
const inner: ReadonlyArray<Name> = ["timeout", "timeout", "race", "remind", "nested", "seq", "seq", "all"]
const timed: ReadonlyArray<Name> = ["sleep", "approve", "checkout", "signal", "timeout", "race", "remind"]

export const drawProgram = (seed: string, hasSignals: boolean): Program => {
  const { chance, pick } = makeDice(seed)
  const draw = (label: string, depth: number): Program => {
    const name = pick(depth === 0 || (depth < 3 && chance(0.6)) ? inner : hasSignals ? [...leaves, ...signals] : leaves)
    const minutes = timed.includes(name) ? pick([20, 40, 60, 80, 100]) : 0
    const parts = Array.from({ length: arities[name] }, (_, i) => draw(`${label}.${i}`, depth + 1))
    return { name, minutes, label, parts }
  }
  return draw("j", 0)
}

const parameters = Schema.Struct({ label: Schema.String })

const writeOnce = (label: string) =>
  Effect.flatMap(Attempt.current, ({ idempotencyKey }) =>
    reach(({ ledger }) => ledger.write(label, idempotencyKey, true))
  )

const keyed = { parameters, success: Schema.String, contract: Contract.request({ repeat: "keyed" }) }

const Book = Tool.make("book", {
  ...keyed,
  handler: ({ label }) => writeOnce(`${label} booked`),
  compensate: ({ params: { label } }) => reach(({ ledger }) => ledger.write(`${label} released`, label, true))
})

const Pay = Tool.make("pay", { ...keyed, approval: "always", handler: ({ label }) => writeOnce(label) })

const Charge = Tool.make("charge", {
  ...keyed,
  failure: Schema.Struct({ status: Schema.Int }),
  handler: Effect.fnUntraced(function* ({ label }) {
    const isDeclined = yield* reach(({ ledger }) => ledger.takeAccident(label))
    return yield* isDeclined ? Effect.fail({ status: 402 }) : writeOnce(label)
  })
})

export const signalOf = (label: string): Signal.Signal<string> => Signal.make(label, Schema.String)

/** Tells the sender that the job begins to wait for a signal. */
export const OnWait: Context.Reference<(label: string) => void> = Context.Reference<(label: string) => void>(
  "@toolscope/proof/OnWait",
  { defaultValue: () => () => {} }
)

export const timedOut = "timed out"

/** The value of a leaf is its label. */
export const build = (program: Program): Work => {
  const { label, minutes, name, parts } = program
  const [first, second] = parts.map(build) as [Work, Work]
  const duration = Duration.minutes(minutes)
  switch (name) {
    case "write":
      return Effect.as(write(label), label)
    case "flaky":
      return Effect.as(flakyRead(label), label)
    case "declined":
      return Effect.as(Fanout.call(Charge, { label }), label)
    case "sleep":
      return Effect.as(Effect.sleep(duration), label)
    case "approve":
      return Effect.as(approvedWrite(label), label)
    case "checkout": {
      const pay = Fanout.call(Pay, { label }, { final: true })
      return Effect.as(Fanout.atomic(Effect.andThen(Fanout.call(Book, { label }), pay)), label)
    }
    case "signal":
    case "early":
    case "lost":
      return Effect.tap(
        Effect.andThen(
          OnWait.useSync((tell) => tell(label)),
          signalOf(label).await
        ),
        (value) => write(value)
      )
    case "timeout":
      return Effect.timeoutOrElse(first, { duration, orElse: () => Effect.succeed(timedOut) })
    case "race": {
      // `Effect.race` ignores a failure, and so also the `Suspended` of a nested job
      const mayFail = count(program, "flaky", "declined", "nested") > 0
      return (mayFail ? Effect.raceFirst : Effect.race)(first, Effect.as(Effect.sleep(duration), timedOut))
    }
    case "remind":
      return Effect.raceFirst(first, Effect.andThen(Effect.delay(write(label), duration), Effect.never))
    case "nested":
      return Session.resumable(first, label)
    case "seq":
      return Effect.all([first, second])
    case "all":
      return Effect.all([first, second], { concurrency: 2 })
  }
}
