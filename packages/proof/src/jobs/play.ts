/** Plays one job through the ends of its processes, on a log in memory. */
import { Log, Session, SessionError } from "@toolscope/core"
import { IdSource } from "@toolscope/core/internal/shared/sweep"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Random from "effect/Random"
import type { Json } from "effect/Schema"
import { makeDice } from "./dice.ts"
import type { Machine } from "./machine.ts"
import { build, type Program } from "./programs.ts"
import { Current, Ledger, modelOf, outage, type Process, type Work } from "./world.ts"

/** Kills a process when it would store more than so many ticks, or shuts it down for a deploy at that point. */
export type Ending = `${"kill" | "deploy"}${number}`

export type Result =
  | { readonly _tag: "value"; readonly value: unknown }
  | { readonly _tag: "outage" | "diverged" | "error"; readonly message: string }
  | { readonly _tag: "hang" }

export interface Story {
  /** The result of the last process. */
  readonly result: Result
  /** The result of one more run, if the job has succeeded. */
  readonly again: Result | undefined
  readonly ledger: Ledger
  /** The writes, ticks and results gone astray before that run. */
  readonly before: Record<"writes" | "ticks" | "astray", number>
}

/** A slow log stores each batch of ticks a little later, as an SQL log does. */
export const connect = (memory: Log.Log, isSlow: boolean, isAlive: () => boolean, mayStore: () => boolean): Log.Log => {
  const whileAlive = <A, E>(effect: Effect.Effect<A, E>) => Effect.suspend(() => (isAlive() ? effect : Effect.never))
  const wrap = (opened: Log.Opened): Log.Opened => {
    const queue: Array<Json> = []
    let written = Promise.resolve()
    const store = (tick: Json): void => {
      if (mayStore()) opened.append(tick)
    }
    const storeLater = (tick: Json): void => {
      if (queue.push(JSON.parse(JSON.stringify(tick))) > 1) return
      written = new Promise((resolve) => setTimeout(() => resolve(queue.splice(0).forEach(store)), 1))
    }
    const drained = Effect.suspend(() => (queue.length > 0 ? Effect.promise(() => written) : Effect.void))
    return { ...opened, append: isSlow ? storeLater : store, flush: Effect.andThen(drained, whileAlive(opened.flush)) }
  }
  return { ...memory, open: (id) => whileAlive(Effect.map(memory.open(id), wrap)) }
}

const isOutage = (error: unknown): boolean => String(Object(error).message).includes(outage)

const resultOf = (error: unknown): Result => {
  const message = String(Object(error).message ?? error)
  if (isOutage(error)) return { _tag: "outage", message }
  return { _tag: error instanceof SessionError.Diverged ? "diverged" : "error", message }
}

/** Runs the job as a service would: approves every question, and retries after an outage. */
const serve = (program: Program, log: Log.Log, questionsLeft = 40): Work =>
  Effect.catchIf(
    Session.resumable(build(program, "j"), "job"),
    (error) => error instanceof SessionError.Suspended && questionsLeft > 0,
    ({ questions, session }: SessionError.Suspended) =>
      Effect.andThen(
        Effect.forEach(questions, ({ id }) => Effect.ignore(Session.answer(log, session, id, true))),
        () => serve(program, log, questionsLeft - 1)
      )
  )

const runJob = (program: Program, log: Log.Log, process: Process): Effect.Effect<Result> =>
  serve(program, log).pipe(
    Effect.retry({ times: 4, while: isOutage }),
    Effect.matchCause({
      onSuccess: (value): Result => ({ _tag: "value", value }),
      onFailure: (cause) => resultOf(Cause.squash(cause))
    }),
    Effect.provide([modelOf(process), Logger.layer([])]),
    Effect.provideService(Log.Current, log),
    Effect.provideService(Current, process),
    Effect.provideServiceEffect(IdSource, Random.Random),
    Random.withSeed(process.dice.next())
  ) as Effect.Effect<Result>

export const play = async (
  machine: Machine,
  program: Program,
  seed: number,
  endings: ReadonlyArray<Ending>
): Promise<Story> => {
  const memory = Log.memory()
  const ledger = new Ledger()
  let lives = 0
  let ticks = 0

  /** Returns `undefined` if the process has ended before its job. */
  const live = async (ending?: Ending): Promise<Result | undefined> => {
    // the first process is the same in all stories of a seed, so each of its ticks is hit
    const dice = makeDice(lives === 0 ? `process ${seed}` : `process ${seed} ${lives} ${endings.join()}`)
    await machine.restart(dice.pick([0.005, 0.02, 0.1]), lives++ > 0)
    let isAlive = true as boolean
    let ticksLeft = ending === undefined ? Infinity : Number(/\d+/.exec(ending)![0])
    const mayStore = (): boolean => {
      if (isAlive && ticksLeft-- === 0) {
        if (ending!.startsWith("kill")) isAlive = false
        else setTimeout(() => fiber.interruptUnsafe(), 0)
      }
      if (isAlive) ticks++
      return isAlive
    }
    const log = connect(memory, seed % 3 === 0, () => isAlive, mayStore)
    const fiber = Effect.runFork(runJob(program, log, { ledger, dice, isAlive: () => isAlive, bodies: new Map() }))
    const hasEnded = await machine.runUntil(() => !isAlive || fiber.pollUnsafe() !== undefined)
    const exit = isAlive ? fiber.pollUnsafe() : undefined
    isAlive = false
    if (!hasEnded) return { _tag: "hang" }
    return exit?._tag === "Success" ? exit.value : undefined
  }

  let result: Result | undefined
  for (const ending of endings) result ??= await live(ending)
  result ??= (await live())!
  const before = { writes: ledger.writes.length, ticks, astray: ledger.astray.length }
  return { result, again: result._tag === "value" ? await live() : undefined, ledger, before }
}
