/**
 * Plays a scenario: runs its program in one process after the other, answers its questions in between, and then compares
 * the log with the world. After each process, the journal rebuilt from the log must obey the laws.
 */
import { Journal, Log, type Question, Session } from "@toolscope/core"
import { Laws } from "@toolscope/testing"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import { withSeed } from "effect/Random"
import { setImmediate } from "node:timers/promises"
import { dyingLog, virtualTime, wrapLog } from "../../session/process.ts"
import { programOf } from "./program.ts"
import type { Fate, Random, Scenario } from "./scenario.ts"
import { toolsOf, World } from "./world.ts"

type End =
  | { readonly kind: "returned"; readonly value: ReadonlyArray<string> }
  | { readonly kind: "suspended"; readonly questions: ReadonlyArray<Question.Question> }
  | { readonly kind: "crashed" | "handedOver" }

const survives: Fate = { kind: "survives" }

const slowLog = (log: Log.Log) => wrapLog(log, ({ flush }) => ({ flush: Effect.andThen(Effect.yieldNow, flush) }))

export class Play {
  /** How each process ended. */
  readonly ends: Array<End["kind"]> = []
  private readonly world = new World()
  private readonly log = Log.memory()
  private readonly journal = Journal.memory()
  private readonly scenario: Scenario
  private readonly random: Random

  constructor(scenario: Scenario, random: Random) {
    this.scenario = scenario
    this.random = random
  }

  /** Returns everything that went wrong. */
  async faults(): Promise<ReadonlyArray<string>> {
    const { faults } = this.world
    const onError = (error: unknown) => void faults.push(Cause.pretty(Cause.die(error)))
    process.on("uncaughtException", onError)
    try {
      const value = await this.runToEnd()
      await this.judgeLog(value)
      await this.judgeReplay(value)
    } catch (error) {
      onError(error)
    }
    process.off("uncaughtException", onError)
    return faults
  }

  private async runToEnd(): Promise<ReadonlyArray<string>> {
    for (let number = 0; number < 40; number++) {
      const end = await this.runProcess(this.scenario.fates[number] ?? survives)
      if (end.kind === "returned") return end.value
      if (end.kind === "suspended") await this.replyToOneOf(end.questions)
    }
    throw new Error("the program has not ended after 40 processes")
  }

  private async runProcess(fate: Fate): Promise<End> {
    const end = await this.endOfProcess(fate)
    this.ends.push(end.kind)
    await this.judgeJournals(end)
    return end
  }

  private async endOfProcess(fate: Fate): Promise<End> {
    const { ends, scenario, world } = this
    const stored = ends.length >= scenario.slowLogFrom ? slowLog(this.log) : this.log
    const { isAlive, log } = dyingLog(stored, fate.kind === "crashes" ? fate.afterTicks : Infinity)
    const { advance, clock, hasTimers } = virtualTime(ends.length * 100_000)
    const tools = toolsOf(world, isAlive)
    const drain = fate.kind === "handsOver" ? fate.drain : 0
    const options = { id: scenario.session, log, tools: Object.values(tools), drain, onInterrupt: "handOver" } as const
    const fiber = Session.run(programOf(scenario, tools, world), options).pipe(
      Effect.provideService(Clock.Clock, clock),
      Effect.provideService(Journal.Current, this.journal),
      withSeed(ends.length),
      Effect.runFork
    )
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

  /** The answer to a question is its prompt, so the tool can tell whether it has received its own answer. */
  private async replyToOneOf(questions: ReadonlyArray<Question.Question>): Promise<void> {
    const { log, random, scenario } = this
    if (questions.length === 0) throw new Error("the program is suspended without a question")
    const stored = await Effect.runPromise(Session.questions(log, scenario.session))
    for (const { id } of questions)
      if (!stored.some((one) => one.id === id && one.state === "open"))
        this.world.faults.push(`the program is suspended for ${id}, which is not open`)
    const { id, kind, prompt } = random.pick(questions)
    await Effect.runPromise(
      random.int(5) === 0
        ? Session.deny(log, scenario.session, id)
        : Session.answer(log, scenario.session, id, kind === "approval" ? true : prompt)
    )
  }

  /** The journal that processes write as they run is complete only if none of them crashes or hands its session over. */
  private async judgeJournals({ kind }: End): Promise<void> {
    const isCut = (kind: End["kind"]) => kind === "crashed" || kind === "handedOver"
    const read = await Effect.runPromise(Session.journal(this.log, this.scenario.session))
    const violations = [
      ...Laws.check(read, { incomplete: isCut(kind) }),
      ...(kind === "returned" && !this.ends.some(isCut) ? Laws.check(this.journal.events) : [])
    ]
    this.world.faults.push(...violations.map(Laws.show))
  }

  private async judgeLog(value: ReadonlyArray<string>): Promise<void> {
    const { log, scenario } = this
    const { atomics, booked, bookers, faults } = this.world
    const runs = await Effect.runPromise(Session.runs(log, scenario.session))
    for (const { report, state } of runs) if (state !== "ended") faults.push(`${report.runId} is ${state}`)
    for (const { id, state } of await Effect.runPromise(Session.questions(log, scenario.session)))
      if (state === "open") faults.push(`the question ${id} is still open`)

    const calls = runs.flatMap(({ report }) => report.calls)
    const states = new Map(calls.flatMap(({ effects }) => effects.map(({ key, state }) => [key, state])))
    // a late undo comes after the report, and the bound of a caller may cut an undo short
    const hasLeftBehind = calls.some(({ leftBehind }) => leftBehind)
    const mayRemain = ["committed", "unknown", ...(hasLeftBehind ? ["compensationFailed"] : [])]
    for (const key of booked) {
      const state = states.get(key) ?? "not reported"
      if (!mayRemain.includes(state)) faults.push(`${key} remains, and is ${state}`)
    }
    if (hasLeftBehind) return
    for (const [key, state] of states) {
      const booker = bookers.get(key)
      // only a keyed tool promises that undoing a repetition undoes the first booking too
      const maySeemToRemain = booker?.isRetried === true && booker.tool !== "keyed"
      if (state === "committed" && !booked.has(key) && !maySeemToRemain) faults.push(`${key} is gone, and is committed`)
    }
    const paths = [...booked].map((key) => bookers.get(key)!.path)
    for (const [at, { children, mustFail }] of atomics) {
      const isWhole = !mustFail && children.every((child) => paths.includes(child))
      if (!isWhole && paths.some((path) => path.startsWith(at))) faults.push(`${at} is left half done`)
    }
    if (scenario.shape.kind === "atomic" && value[0] !== "succeeded")
      for (const key of booked) faults.push(`${key} outlives its atomic`)
  }

  /** A program that has ended returns the same value again, and starts no tool. */
  private async judgeReplay(value: ReadonlyArray<string>): Promise<void> {
    const { world } = this
    const { starts } = world
    const again = await this.runProcess(survives)
    if (again.kind !== "returned" || again.value.join() !== value.join())
      world.faults.push(`the program returned ${value.join()}, but its replay gives ${JSON.stringify(again)}`)
    if (world.starts !== starts) world.faults.push("the replay started a tool")
  }
}
