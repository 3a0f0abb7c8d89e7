/**
 * Plays a scenario to its end: every job is restarted after a crash, and every question gets a yes. Then the runtime works
 * on the inbox, an operator closes the rest by the ledger, and the customer tries once more.
 */
import { Inbox, type Log, Session, type SessionError } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { Bank } from "./bank.ts"
import { type Machine, makeMachine } from "./processes.ts"
import { load, patienceMillis } from "./programs.ts"
import type { Job, Scenario } from "./scenario.ts"
import { withSeededIds } from "../../../core/test/seeded.ts"

interface World {
  readonly scenario: Scenario
  readonly bank: Bank
  readonly machine: Machine
  /** The log as a person sees it. */
  readonly log: Log.Log
  readonly violations: Set<string>
}

const mostProcesses = 40

/** Skips the outcomes of `Plan.settled`, which also tell of calls that were undone. */
const receiptsIn = (value: unknown): ReadonlyArray<string> => {
  if (Array.isArray(value)) return value.flatMap(receiptsIn)
  return typeof value === "string" && value.startsWith("receipt") ? [value] : []
}

const tendInboxAfter = ({ bank, machine, scenario }: World, millis: number): Effect.Effect<unknown, unknown> => {
  const worker = machine.start()
  // composite tools are named by their number, so the longest list covers all jobs
  const lists = scenario.jobs.map(({ steps }) => load(steps, scenario.tool, bank, worker).tools)
  const tools = lists.reduce((longest, next) => (next.length > longest.length ? next : longest))
  return Effect.delay(Effect.timeoutOption(Inbox.work(worker.log, tools), 3_000), millis)
}

/** Returns the receipts in the result of the job. */
const finish = Effect.fnUntraced(function* (world: World, id: string, job: Job) {
  const { bank, log, machine, scenario, violations } = world
  const { fates = [], owner = "ada", startsAt = 0, steps } = job
  yield* Effect.sleep(startsAt)
  for (let number = 0; number < mostProcesses; number++) {
    const process = machine.start(fates[number])
    const { program, tools } = load(steps, scenario.tool, bank, process)
    const fiber = Session.run(program, { id, owner, tools, log: process.log }).pipe(
      Effect.provideService(Clock.Clock, process.clock),
      withSeededIds(`${id} ${number}`),
      Effect.runFork
    )
    const ended = Effect.raceFirst(Fiber.await(fiber), process.crashed)
    if ((yield* Effect.timeoutOption(ended, patienceMillis - 1_000))._tag === "None") {
      violations.add(`${id} waits in vain`)
      yield* ended
    }
    if (process.hasCrashed()) {
      const { pause } = fates[number]!
      yield* pause < 60_000 ? Effect.sleep(pause) : tendInboxAfter(world, pause)
      continue
    }
    const exit = fiber.pollUnsafe()!
    if (Exit.isSuccess(exit)) return receiptsIn(exit.value)
    const error = Cause.squash(exit.cause) as SessionError.Suspended | { readonly _tag: "FanoutError" | "AtomicError" }
    if (error._tag !== "Suspended") {
      if (!Cause.hasFails(exit.cause) || !["FanoutError", "AtomicError"].includes(error._tag))
        violations.add(`${id} ends with ${Cause.pretty(exit.cause)}`)
      return []
    }
    const runs = yield* Session.runs(log, id)
    if (runs.some(({ state }) => state === "unfinished")) violations.add(`${id} is suspended, but a run is not`)
    yield* Effect.sleep(number % 2 === 0 ? 300 : 25_000)
    for (const question of error.questions) yield* Session.answer(log, id, question.id, true)
  }
  violations.add(`${id} never ends`)
  return []
})

const closeInbox = Effect.fnUntraced(function* ({ bank, log }: World) {
  for (const { id, key, kind } of (yield* Inbox.list(log)).items) {
    const ifCharged = kind === "doubt" ? "happened" : "kept"
    yield* Inbox.close(log, id, bank.has(key!) ? ifCharged : "notHappened")
  }
})

/** Returns the violations. */
export const play = Effect.fnUntraced(function* (scenario: Scenario): Effect.fn.Return<ReadonlyArray<string>, unknown> {
  const bank = new Bank(scenario)
  const machine = makeMachine(yield* Clock.Clock, scenario.latency ?? 0)
  const violations = new Set<string>()
  const world: World = { scenario, bank, machine, violations, log: machine.start().log }
  const told = yield* Effect.forEach(scenario.jobs, (job, i) => finish(world, `job-${i}`, job), {
    concurrency: "unbounded"
  })

  yield* tendInboxAfter(world, 60_000)
  yield* closeInbox(world)
  bank.repair()
  const toldLast = yield* finish(world, "the last job", { steps: [{ run: "pay" }] })

  if (bank.mostAtOnce > 1) violations.add("the order was charged twice")
  if (bank.standing.length === 0) violations.add("the order cannot be paid")
  for (const receipt of [...told.flat(), ...toldLast])
    if (!bank.standing.some((charge) => charge.receipt === receipt))
      violations.add(`a job relies on ${receipt}, which was refunded`)
  return [...violations]
})
