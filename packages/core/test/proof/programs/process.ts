/**
 * Runs a stored program in one simulated process, until the program returns or is suspended, or the process meets its fate.
 */
import { type Log, type Question, Session, type Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import { setImmediate } from "node:timers/promises"
import { dyingLog, virtualTime, wrapLog } from "../../job/process.ts"
import { withSeededIds } from "../../seeded.ts"

/** How a process ends, unless its program returns or is suspended first. A step lasts until the next timer fires. */
export type Fate =
  | { readonly kind: "survives" }
  | { readonly kind: "crashes"; readonly afterTicks: number }
  | { readonly kind: "handsOver"; readonly atStep: number; readonly drain: number }

export const survives: Fate = { kind: "survives" }

export type End<A> =
  | { readonly kind: "returned"; readonly value: A }
  | { readonly kind: "suspended"; readonly questions: ReadonlyArray<Question.Question> }
  | { readonly kind: "crashed" | "handedOver" }

/** Whether the process may have left its journal incomplete. */
export const isCut = (kind: End<unknown>["kind"]) => kind === "crashed" || kind === "handedOver"

export interface Process<A> {
  /** How many processes have run before this one. It sets the clock, and seeds the jitter of retries. */
  readonly number: number
  readonly fate: Fate
  readonly session: string
  readonly log: Log.Log
  /** Whether other fibers run while the log stores a tick. */
  readonly isLogSlow: boolean
  readonly load: (isAlive: () => boolean) => {
    readonly program: Effect.Effect<A>
    readonly tools: ReadonlyArray<Tool.Any>
  }
  /** Wraps the run of the session, to provide further services. */
  readonly provide?: <B, E>(run: Effect.Effect<B, E>) => Effect.Effect<B, E>
}

const slowLog = (log: Log.Log) => wrapLog(log, ({ flush }) => ({ flush: Effect.andThen(Effect.yieldNow, flush) }))

export const endOf = async <A>(process: Process<A>): Promise<End<A>> => {
  const { fate, number, provide = (run) => run, session } = process
  const stored = process.isLogSlow ? slowLog(process.log) : process.log
  const { isAlive, log } = dyingLog(stored, fate.kind === "crashes" ? fate.afterTicks : Infinity)
  const { advance, clock, hasTimers } = virtualTime(number * 100_000)
  const { program, tools } = process.load(isAlive)
  const drain = fate.kind === "handsOver" ? fate.drain : 0
  const run = Session.run(program, { id: session, log, ifRunning: "takeOver", tools, drain, onInterrupt: "handOver" })
  const fiber = provide(run).pipe(Effect.provideService(Clock.Clock, clock), withSeededIds(number), Effect.runFork)
  const handOverAt = fate.kind === "handsOver" ? fate.atStep : Infinity
  for (let step = 0; step < 300; step++) {
    // let every fiber run that is ready, before time moves
    for (let turn = 0; turn < 14; turn++) await setImmediate()
    if (!isAlive()) return { kind: "crashed" }
    if (step === handOverAt) fiber.interruptUnsafe()
    const exit = fiber.pollUnsafe()
    // a call that was left behind keeps its process alive
    if (exit === undefined || hasTimers()) {
      if (step !== handOverAt) advance()
      continue
    }
    if (Exit.isSuccess(exit)) return { kind: "returned", value: exit.value }
    if (step >= handOverAt && Cause.hasInterruptsOnly(exit.cause)) return { kind: "handedOver" }
    const error = Option.getOrUndefined(Cause.findErrorOption(exit.cause))
    if (error?._tag === "Suspended") return { kind: "suspended", questions: error.questions }
    throw Cause.squash(exit.cause)
  }
  throw new Error(fiber.pollUnsafe() === undefined ? "the program hangs" : "timers outlive the program")
}

/** Adds the error of `play` to `faults`, and also errors that nobody catches while it runs. */
export const recordErrors = async (faults: Array<string>, play: () => Promise<void>): Promise<void> => {
  const onError = (error: unknown) => void faults.push(Cause.pretty(Cause.die(error)))
  process.on("uncaughtException", onError)
  await play().catch(onError)
  process.off("uncaughtException", onError)
}
