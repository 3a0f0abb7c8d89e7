/**
 * A **stage** is a fresh world of the user, with its own scheduler and clock. A check can run the tool there as often as it needs. Stages do not
 * influence each other, as long as the user's worlds are really fresh.
 *
 * A stage never calls the handler directly. It runs the tool through a fan-out, so we test what users get.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import type { Contract, Tool } from "@toolscope/core"
import { addSeed } from "../simulation/random.ts"
import { inOrderStrategy } from "../simulation/strategy.ts"
import { World } from "../simulation/world.ts"
import { ContractTestError, worldFailed } from "./error.ts"
import { type RunOptions, type RunResult, ToolRunner } from "./toolRunner.ts"

/** The options of the user with their defaults. Durations are in milliseconds. */
export interface Subject {
  readonly tool: Tool.Any | ((world: any) => Tool.Any)
  readonly params: unknown
  readonly world: {
    readonly make: Effect.Effect<any, unknown, any>
    readonly layer?: (world: any) => Layer.Layer<any, unknown, any>
    readonly look: (world: any) => Effect.Effect<unknown, unknown, any>
    readonly key?: (world: any) => string
    readonly refusesAfterUndo?: boolean
  }
  readonly failures: { readonly [tag: string]: Provocation | "believed" }
  readonly clock: "live" | "test"
  /** Default: depends on the contract. */
  readonly within: number | undefined
  readonly settle: number
  readonly stops: number
}

/** Causes an error of the tool. */
export interface Provocation {
  readonly params?: unknown
  readonly world?: (world: any) => Effect.Effect<unknown, unknown, any>
}

/** A copy of what the world contained. Later changes do not affect it. */
export type Snapshot = unknown

export interface Stage {
  readonly world: any
  readonly tool: Tool.Any
  /** The services of `world.layer`. */
  readonly services: Context.Context<any>
  /** The default idempotency key of calls. */
  readonly key: string
  /** Milliseconds within which the tool must end after a stop. */
  readonly within: number
  readonly takeSnapshot: Effect.Effect<Snapshot, ContractTestError, any>
  /** Runs the tool once. */
  readonly runTool: (how: RunOptions) => Effect.Effect<RunResult, ContractTestError, any>
  /** Gives detached work time to happen. */
  readonly awaitDetachedWork: Effect.Effect<void>
  /** Waits a while for work that was left behind, so that it does not disturb the next world. */
  readonly awaitLeftBehind: Effect.Effect<void>
}

/** The limit in real milliseconds for a world in which nothing happens. Far longer than any timeout. */
const liveIdleLimitMillis = 300_000

/** Runs `script` on a new stage. */
export const onFreshStage = <A>(
  subject: Subject,
  script: (stage: Stage) => Effect.Effect<A, ContractTestError, any>
): Effect.Effect<A, ContractTestError, any> =>
  Effect.flatMap(Effect.context<any>(), (outerContext) =>
    Effect.flatten(Effect.promise((signal) => runOnStage(subject, script, outerContext, signal)))
  )

const runOnStage = async <A>(
  subject: Subject,
  script: (stage: Stage) => Effect.Effect<A, ContractTestError, any>,
  outerContext: Context.Context<any>,
  signal: AbortSignal
): Promise<Exit.Exit<A, ContractTestError>> => {
  const isLive = subject.clock === "live"
  let runner: ToolRunner | undefined
  const world = new World({
    strategy: {
      pick: inOrderStrategy.pick,
      shouldYield: (fiber) => runner?.shouldYield(fiber) ?? inOrderStrategy.shouldYield(fiber)
    },
    onTurn: () => {
      runner?.onTurn()
    },
    clock: isLive ? "live" : "virtual",
    ...(isLive ? { patience: liveIdleLimitMillis, maxTasks: 5_000_000 } : {}),
    signal
  })
  const scope = Scope.makeUnsafe()
  const context = Context.add(addSeed(0)(outerContext), Scope.Scope, scope)
  let during = "world.make"
  const program = Effect.gen(function* () {
    const { key, layer, look, make } = subject.world
    const userWorld = yield* failAsWorldFailed(make, "make")
    const { tool: toolOrFactory } = subject
    const tool =
      typeof toolOrFactory === "function"
        ? yield* failAsWorldFailed(
            Effect.sync(() => toolOrFactory(userWorld)),
            "tool"
          )
        : toolOrFactory
    const services =
      layer === undefined
        ? (Context.empty() as Context.Context<any>)
        : yield* failAsWorldFailed(
            Effect.suspend(() => Layer.buildWithMemoMap(layer(userWorld), Layer.makeMemoMapUnsafe(), scope)),
            "layer"
          )
    const takeSnapshot = Effect.flatMap(
      failAsWorldFailed(
        Effect.suspend(() => look(userWorld)),
        "look"
      ),
      (worldState) =>
        failAsWorldFailed(Effect.try({ try: () => snapshotOf(worldState), catch: notPlainDataError }), "look")
    )
    during = "the tool, or world.look,"
    const withinMillis = subject.within ?? defaultStopLimitMillis(tool.contract)
    const idempotencyKey = key?.(userWorld) ?? "contract-test"
    runner = new ToolRunner({
      world,
      context,
      services,
      tool,
      takeSnapshot,
      within: withinMillis,
      params: subject.params,
      key: idempotencyKey,
      now: isLive ? () => performance.now() : () => world.now
    })
    return yield* script({
      world: userWorld,
      services,
      tool,
      key: idempotencyKey,
      within: withinMillis,
      takeSnapshot,
      runTool: runner.runTool,
      awaitDetachedWork: Effect.sleep(subject.settle),
      awaitLeftBehind: Effect.asVoid(Effect.timeoutOption(runner.quarantine.awaitEmpty(), withinMillis))
    })
  })
  const exit = await world.runToEnd(program, context)
  if (typeof exit === "string") return failAsHung(during, exit)
  const closed = await world.runToEnd(Scope.close(scope, exit), context)
  if (typeof closed === "string") return failAsHung("closing the scope of a world", closed)
  return Exit.isFailure(closed) && Exit.isSuccess(exit) ? Exit.fail(worldFailed("close")(closed.cause)) : exit
}

const defaultStopLimitMillis = (contract: Contract.Contract): number =>
  contract.effect !== "none" && contract.interruption === "never" ? 2_000 : 1_000

const failAsHung = (during: string, hang: "stuck" | "endless") =>
  Exit.fail(new ContractTestError({ reason: { _tag: "Hung", during, hang } }))

/** Rejects objects with private fields: `structuredClone` drops those fields, so the world would seem unchanged. */
const snapshotOf = (worldState: unknown): Snapshot => {
  const reachableValues = new Set([worldState])
  for (const value of reachableValues) {
    if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) continue
    for (let type: unknown = value.constructor; typeof type === "function"; type = Object.getPrototypeOf(type))
      if (/\bthis\.#\w+\b(?!\()/.test(String(type))) throw new Error(`${type.name} has private fields`)
    for (const inner of value instanceof Map || value instanceof Set ? value : Object.values(value))
      reachableValues.add(inner)
  }
  return structuredClone(worldState)
}

const notPlainDataError = (cause: unknown) =>
  new Error(
    `look must return plain data (texts, numbers, lists, records, maps, sets), so that it can be compared: ${cause}`
  )

/** Reports a failure of the user's own code as `WorldFailed`. */
export const failAsWorldFailed = <A, R>(
  effect: Effect.Effect<A, unknown, R>,
  during: Parameters<typeof worldFailed>[0]
): Effect.Effect<A, ContractTestError, R> =>
  Effect.catchCause(effect, (cause) =>
    Cause.hasInterruptsOnly(cause) ? Effect.interrupt : Effect.fail(worldFailed(during)(cause))
  )

/** Converts a duration to milliseconds. Returns `undefined` if it is infinite, negative or invalid. */
export const toFiniteMillis = (input: Duration.Input): number | undefined =>
  Option.match(Duration.fromInput(input), {
    onNone: () => undefined,
    onSome: (duration) => {
      const millis = Duration.toMillis(duration)
      return Number.isFinite(millis) && millis >= 0 ? millis : undefined
    }
  })
