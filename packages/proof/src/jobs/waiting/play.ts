/**
 * Plays one job minute by minute, on a log in memory, with the people and the service around it.
 *
 * - **Only what is due runs.** The service runs a job that waits only if `Session.due` lists it, so a missed wake-up is a hang.
 * - **People never sleep.** They answer, send signals, stop and retry through the log, also while the service is down.
 */
import { Log, Session, SessionError } from "@toolscope/core"
import { IdSource } from "@toolscope/core/internal/shared/sweep"
import type { Question } from "@toolscope/core/Question"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Random from "effect/Random"
import * as Result from "effect/Result"
import { makeDice } from "../dice.ts"
import type { Machine } from "../machine.ts"
import { connect } from "../play.ts"
import { Current, Ledger } from "../world.ts"
import { build, listNodes, OnWait, type Program } from "./programs.ts"
import { Sender } from "./sender.ts"

/** Times are minutes from the start of the job. */
export interface Mishaps {
  /** The process is killed when it would store more ticks than these, and the next one starts within a minute. */
  readonly killAfterTicks?: number
  readonly downtime?: readonly [from: number, until: number]
  readonly stopAt?: number
}

export type End =
  | { readonly _tag: "value"; readonly value: unknown }
  | { readonly _tag: "stopped" | "hang" }
  | { readonly _tag: "notRetried" | "error"; readonly message: string }

export interface Yes {
  readonly label: string
  /** Absent if the yes was accepted. */
  readonly refusal: string | undefined
}

export interface Story {
  readonly end: End
  /** The end of one more run. */
  readonly again: End
  readonly writes: ReadonlyArray<string>
  readonly yeses: ReadonlyArray<Yes>
  /** The signals that were stored, and those of them that the job has left unread. */
  readonly signals: { readonly stored: ReadonlyArray<string>; readonly unread: ReadonlyArray<string> }
  /** How many writes there were when a stop reported success. */
  readonly writesBeforeStop: number | undefined
  readonly ticks: number
}

/** Lets a test plant a fault between the job and its log. */
export type Tamper = (log: Log.Log) => Log.Log

interface Run {
  readonly fiber: Fiber.Fiber<unknown, unknown>
  readonly log: Log.Log
  readonly life: { isAlive: boolean }
}

const minuteMillis = 60_000
const hangsAfterMinutes = 1_500
const id = "job"

const endOf = (exit: Exit.Exit<unknown, unknown>): End => {
  if (Exit.isSuccess(exit)) return { _tag: "value", value: exit.value }
  const error = Cause.squash(exit.cause)
  return error instanceof SessionError.Stopped ? { _tag: "stopped" } : { _tag: "error", message: String(error) }
}

class Service {
  readonly ledger = new Ledger()
  readonly yeses: Array<Yes> = []
  ticks = 0
  writesBeforeStop: number | undefined
  private readonly machine: Machine
  private readonly program: Program
  private readonly seed: number
  private readonly mishaps: Mishaps
  private readonly log: Log.Log
  private readonly sender: Sender
  private run: Run | undefined
  private runCount = 0
  /** Whether the service's queue holds a request for the job, as it does until a run ends without a passing failure. */
  private isQueued = true
  /** The questions that have got a yes, with the number of runs at that time if the refusal asked for another reply. */
  private readonly answered = new Map<string, number>()

  constructor(machine: Machine, program: Program, seed: number, mishaps: Mishaps, log: Log.Log) {
    this.machine = machine
    this.program = program
    this.seed = seed
    this.mishaps = mishaps
    this.log = log
    this.sender = new Sender(program, log, id)
  }

  private get nestedJobs(): ReadonlyArray<string> {
    return listNodes(this.program).flatMap(({ label, name }) => (name === "nested" ? label : []))
  }

  private async perform<A, E>(effect: Effect.Effect<A, E>): Promise<A> {
    const fiber = Effect.runFork(effect)
    await this.machine.runUntil(() => fiber.pollUnsafe() !== undefined)
    return Effect.runSync(fiber.pollUnsafe() ?? Effect.die("a call of the log hangs"))
  }

  private start(): Run {
    const life = { isAlive: true }
    const isAlive = (): boolean => life.isAlive
    const mayStore = (): boolean => {
      if (life.isAlive && this.ticks++ === this.mishaps.killAfterTicks) life.isAlive = false
      return life.isAlive
    }
    const log = connect(this.log, this.seed % 3 === 0, isAlive, mayStore)
    const dice = makeDice(`process ${this.seed} ${this.runCount++}`)
    const job = Session.resumable(build(this.program), id).pipe(
      Effect.provide(Logger.layer([])),
      Effect.provideService(Log.Current, log),
      Effect.provideService(Current, { ledger: this.ledger, dice, isAlive, bodies: new Map() }),
      Effect.provideService(OnWait, (label) => isAlive() && this.sender.noteWait(label)),
      Effect.provideServiceEffect(IdSource, Random.Random),
      Random.withSeed(dice.next())
    )
    return { fiber: Effect.runFork(job as Effect.Effect<unknown, unknown>), log, life }
  }

  private async kill(): Promise<void> {
    if (this.run !== undefined) this.run.life.isAlive = false
    this.run = undefined
    await this.machine.restart(0.02, true)
  }

  private async answerIfDue(session: string, { askedAt, id: question, params, state }: Question): Promise<void> {
    const node = listNodes(this.program).find(({ label }) => label === Object(params).label)
    const key = `${session} ${question} ${askedAt}`
    if (node === undefined || state !== "open" || (this.answered.get(key) ?? -1) >= this.runCount) return
    if (Date.now() < askedAt + node.minutes * minuteMillis) return
    const result = await this.perform(Effect.result(Session.answer(this.log, session, question, true)))
    const refusal = Result.isFailure(result) ? result.failure.message : undefined
    this.answered.set(key, refusal?.includes("Reply again") === true ? this.runCount : Infinity)
    this.yeses.push({ label: node.label, refusal })
  }

  private async letPeopleAct(minute: number): Promise<void> {
    if (minute === this.mishaps.stopAt) {
      // some stops reach the job in its own process
      const log = this.seed % 2 === 0 ? (this.run?.log ?? this.log) : this.log
      const writeCount = this.ledger.writes.length
      if (await this.perform(Session.stop(log, id))) this.writesBeforeStop = writeCount
    }
    await this.perform(this.sender.sendDue(minute))
    for (const session of [id, ...this.nestedJobs])
      for (const question of await this.perform(Session.questions(this.log, session)))
        await this.answerIfDue(session, question)
  }

  /** A job that has only run nested jobs has no log, so the operator retries the nested job that has failed. */
  private async findFailedJobWithoutParentLog(): Promise<string | undefined> {
    if ((await this.perform(this.log.read(id))).length > 0) return undefined
    for (const job of this.nestedJobs) if ((await this.perform(Session.status(this.log, job))) === "failed") return job
    return undefined
  }

  /** Returns `undefined` if the job will run again. */
  private async handleExit(exit: Exit.Exit<unknown, unknown>): Promise<End | undefined> {
    const end = endOf(exit)
    if (Exit.isSuccess(exit) || end._tag !== "error") return end
    const error = Cause.squash(exit.cause)
    if (error instanceof SessionError.Suspended) return undefined
    if (error instanceof SessionError.Diverged || Cause.hasDies(exit.cause)) return end
    this.isQueued = (await this.perform(Session.status(this.log, id))) === "open"
    const failedJob = this.isQueued ? await this.findFailedJobWithoutParentLog() : id
    if (failedJob === undefined) return undefined
    const retried = await this.perform(Effect.result(Session.retry(this.log, failedJob)))
    return Result.isFailure(retried)
      ? { _tag: "notRetried", message: `${retried.failure.message}, after ${end.message}` }
      : undefined
  }

  async playToEnd(): Promise<End> {
    const [downFrom, downUntil] = this.mishaps.downtime ?? [Infinity, Infinity]
    const startedAt = Date.now()
    for (let minute = 0; minute < hangsAfterMinutes; minute++) {
      if (minute === downFrom) await this.kill()
      await this.letPeopleAct(minute)
      const mayStart = this.run === undefined && (minute < downFrom || minute >= downUntil)
      if (mayStart && (this.isQueued || (await this.perform(Session.due(this.log))).includes(id))) {
        this.isQueued = false
        this.run = this.start()
      }
      let isMinuteOver = false
      setTimeout(() => (isMinuteOver = true), startedAt + (minute + 1) * minuteMillis - Date.now())
      await this.machine.runUntil(() => isMinuteOver || this.run?.life.isAlive === false)
      if (this.run?.life.isAlive === false) {
        this.isQueued = true
        await this.kill()
      }
      const exit = this.run?.fiber.pollUnsafe()
      if (exit === undefined) continue
      this.run = undefined
      const end = await this.handleExit(exit)
      if (end !== undefined) return end
    }
    return { _tag: "hang" }
  }

  async readSignals(): Promise<Story["signals"]> {
    return { stored: this.sender.stored, unread: await this.perform(this.sender.readUnread) }
  }

  async runAgain(): Promise<End> {
    await this.kill()
    const { fiber } = this.start()
    await this.machine.runUntil(() => fiber.pollUnsafe() !== undefined)
    const exit = fiber.pollUnsafe()
    return exit === undefined ? { _tag: "hang" } : endOf(exit)
  }
}

export const play = async (
  machine: Machine,
  program: Program,
  seed: number,
  mishaps: Mishaps,
  tamper: Tamper = (log) => log
): Promise<Story> => {
  await machine.restart(0.02, false)
  const service = new Service(machine, program, seed, mishaps, tamper(Log.memory()))
  const end = await service.playToEnd()
  const { ledger, ticks, writesBeforeStop, yeses } = service
  const again = ["value", "stopped"].includes(end._tag) ? await service.runAgain() : end
  const signals = await service.readSignals()
  return { end, again, signals, writes: ledger.writes.map(({ label }) => label), yeses, writesBeforeStop, ticks }
}
