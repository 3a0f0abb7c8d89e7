/**
 * Runs plans of bookings in virtual time, kills their process after any tick, and compares the final report with the bookings that remain.
 */
import { Attempt, Commit, Contract, Fanout, Log, Plan, Report, Session, Tool } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { setImmediate } from "node:timers/promises"
import { no } from "../../support.ts"
import { dyingLog, virtualTime } from "../process.ts"

/** The tools that book. They differ in their contracts. */
const kinds = ["gate", "atCommit", "atStart", "broken", "probed", "keyed"] as const

/** Numbers are milliseconds. A booking, or the handler of a child run, waits before and after its work. */
export type Shape =
  | readonly [kind: (typeof kinds)[number], before: number, after: number]
  | readonly [kind: "child", before: number, after: number, plan: Shape]
  | readonly [kind: "fail", after: number]
  | readonly [kind: "all" | "atomic" | "settled" | "race" | "inTurn", first: Shape, second?: Shape, third?: Shape]

interface World {
  /** The paths of the bookings that remain, by key. */
  readonly booked: Map<string, string>
  readonly faults: Array<string>
}

/** Whether two bookings belong to different alternatives of one node. */
const areRivals = (a: string, b: string, kind: string): boolean =>
  a
    .split("/")
    .find((part, i) => part !== b.split("/")[i])
    ?.startsWith(kind) === true

const programOf = (shape: Shape, { booked, faults }: World, isAlive: () => boolean) => {
  const change = (run: () => unknown) =>
    Effect.suspend(() => (isAlive() ? Effect.asVoid(Effect.sync(run)) : Effect.never))
  const book = (key: string, path: string) =>
    change(() => {
      for (const other of booked.values())
        if ((other === path && !path.endsWith("keyed")) || areRivals(path, other, "inTurn"))
          faults.push(`${path} was booked beside ${other}`)
      booked.set(key, path)
    })
  const cancel = (key: string) =>
    change(() => {
      const path = booked.get(key) ?? ""
      // a crash never leaves these tools in doubt, so only a policy may undo them
      if (/(probed|keyed)$/.test(path) && !/atomic|race|inTurn/.test(path)) faults.push(`${path} was undone needlessly`)
      booked.delete(key)
    })
  const undo = ({ key }: Contract.Done) => Effect.delay(cancel(key), 7)
  const atStart = { effect: "additive", compensate: undo } as const
  const gate = { ...atStart, commit: "marked" } as const
  const contracts = {
    gate,
    atCommit: { ...gate, compensate: "atCommit" },
    broken: { ...gate, compensate: () => Effect.fail("closed") },
    atStart,
    probed: {
      ...atStart,
      probe: ({ key }: Contract.Done) =>
        Effect.delay(
          Effect.sync(() => booked.has(key)),
          1
        )
    },
    keyed: { ...atStart, repeat: "keyed" }
  } as const
  const tools = kinds.map((kind) =>
    Tool.make(kind, {
      parameters: Schema.Struct({ path: Schema.String, before: Schema.Number, after: Schema.Number }),
      contract: Contract.make(contracts[kind]),
      handler: ({ after, before, path }) =>
        Effect.gen(function* () {
          yield* Effect.sleep(before)
          if (!("commit" in contracts[kind])) yield* book((yield* Attempt.current).idempotencyKey, path)
          else yield* Commit.run((key) => book(key, path), kind === "atCommit" ? { compensate: undo } : {})
          yield* Effect.sleep(after)
        })
    })
  )
  const planOf = (shape: Shape, path: string): Plan.Plan<unknown, unknown> => {
    switch (shape[0]) {
      case "fail":
        return no("sold out", shape[1])
      case "child": {
        const [, before, after, plan] = shape
        const handler = Effect.andThen(
          Effect.delay(Fanout.run(planOf(plan, `${path}/child`)), before),
          Effect.sleep(after)
        )
        return Plan.effect(handler, Contract.make(gate))
      }
      case "gate":
      case "atCommit":
      case "atStart":
      case "probed":
      case "keyed":
      case "broken": {
        const [kind, before, after] = shape
        return Plan.call(tools[kinds.indexOf(kind)]!, { path: `${path}/${kind}`, before, after })
      }
    }
    const [kind, ...children] = shape
    const plans = children.map((child, i) => planOf(child!, `${path}/${kind}${i}`))
    if (kind === "race") return Plan.firstSuccess(plans)
    if (kind === "inTurn") return Plan.firstSuccess(plans, { stagger: "infinity" })
    const all = Plan.all(plans)
    return kind === "all" ? all : kind === "atomic" ? Plan.atomic(all) : Plan.settled(all)
  }
  return { program: Effect.scoped(Effect.flatMap(Fanout.start(planOf(shape, "")), ({ report }) => report)), tools }
}

/** Runs one process, which dies when it tries to store more than `ticks` ticks. Returns the report if the process survives. */
const runProcess = async (shape: Shape, world: World, memory: Log.Log, ticks: number) => {
  const { isAlive, log } = dyingLog(memory, ticks)
  const { advance, clock } = virtualTime()
  const { program, tools } = programOf(shape, world, isAlive)
  const fiber = Effect.runFork(
    Effect.provideService(Session.run(program, { id: "s", log, ifRunning: "takeOver", tools }), Clock.Clock, clock)
  )
  for (let steps = 0; steps < 500; steps++) {
    for (let turns = 0; turns < 12; turns++) await setImmediate()
    if (!isAlive()) return undefined
    if (fiber.pollUnsafe() !== undefined) return Effect.runSync(fiber.pollUnsafe()!)
    advance()
  }
  throw new Error("the program does not end")
}

/** Whether this booking is inside an `atomic` that has a failing child. */
const isDoomed = (shape: Shape, path: string): boolean => {
  const children = shape.filter((part): part is Shape => Array.isArray(part))
  if (shape[0] === "atomic" && children.some(([kind]) => kind === "fail")) return true
  const [, position, rest] = /^\/[a-z]+(\d*)(.*)/i.exec(path)!
  return rest !== "" && isDoomed(children[Number(position)]!, rest!)
}

const judge = (shape: Shape, { booked, faults }: World, { calls, status }: Report.Report): void => {
  const effects = new Map(calls.flatMap(({ effects }) => effects.map(({ key, state }) => [key, state])))
  const isDiscarded = status !== "succeeded" && ["atomic", "race", "inTurn"].includes(shape[0])
  for (const [key, path] of booked) {
    const state = effects.get(key) ?? "not reported"
    const isRight =
      state === "compensationFailed"
        ? /(atCommit|broken)$/.test(path)
        : !isDiscarded && (state === "committed" || state === "unknown")
    if (!isRight) faults.push(`${path} remains, and is ${state}`)
  }
  const kept = [...booked].flatMap(([key, path]) => (effects.get(key) === "committed" ? [path] : []))
  if (kept.some((a) => kept.some((b) => areRivals(a, b, "race")))) faults.push("a race has two winners")
  for (const path of booked.values())
    if (isDoomed(shape, path) && !/(atCommit|broken)$/.test(path)) faults.push(`${path} outlives its atomic`)
  for (const [key, state] of effects)
    if (state === "committed" && !booked.has(key)) faults.push(`${key} is gone, and is committed`)
  for (const { effects, id, outcome } of calls)
    if (outcome._tag === (effects.every(({ state }) => state === "compensated") ? "Unknown" : "Cancelled"))
      faults.push(`${id} is ${outcome._tag}, which contradicts its effects`)
}

const summaryOf = ({ calls }: Report.Json): string =>
  JSON.stringify(calls.map(({ effects, outcome }) => [outcome, effects.map(({ state }) => state)]))

/** Runs the plan to its end. `crashes` says how many ticks each process stores before it dies. */
const play = async (shape: Shape, crashes: ReadonlyArray<number>) => {
  const world: World = { booked: new Map(), faults: [] }
  const log = Log.memory()
  let crashed = 0
  for (const ticks of crashes) if ((await runProcess(shape, world, log, ticks)) === undefined) crashed++
  const report = (await runProcess(shape, world, log, Infinity))!
  judge(shape, world, report)
  const [stored] = await Effect.runPromise(Session.runs(log, "s"))
  if (summaryOf(stored!.report) !== summaryOf(Report.toJson(report))) world.faults.push("the log gives another report")
  return { crashed, faults: world.faults.map((fault) => `crashes after ${crashes.join()}: ${fault}`) }
}

/** Crashes the first process after each tick in turn, and further ones as `later` says. Returns the first faults. */
export const faultsOf = async (shape: Shape, later: ReadonlyArray<number>): Promise<ReadonlyArray<string>> => {
  for (let ticks = 0; ; ticks++) {
    const { crashed, faults } = await play(shape, [ticks, ...later])
    if (faults.length > 0 || crashed === 0) return faults
  }
}
