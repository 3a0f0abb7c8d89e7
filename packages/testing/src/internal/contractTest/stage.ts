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
import * as Random from "effect/Random"
import * as Scope from "effect/Scope"
import type { Contract, Tool } from "@toolscope/core"
import { seeded } from "../simulation/random.ts"
import { inOrder } from "../simulation/strategy.ts"
import { World } from "../simulation/world.ts"
import { ContractTestError, worldFailed } from "./error.ts"
import { type How, type Played, Player } from "./play.ts"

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
  readonly look: Effect.Effect<Snapshot, ContractTestError, any>
  /** Runs the tool once. */
  readonly play: (how: How) => Effect.Effect<Played, ContractTestError, any>
  /** Gives detached work time to happen. */
  readonly settle: Effect.Effect<void>
  /** Waits a while for work that was left behind, so that it does not disturb the next world. */
  readonly leave: Effect.Effect<void>
}

/** The limit in real milliseconds for a world in which nothing happens. Far longer than any timeout. */
const livePatience = 300_000

/** Runs `script` on a new stage. */
export const onStage = <A>(
  subject: Subject,
  script: (stage: Stage) => Effect.Effect<A, ContractTestError, any>
): Effect.Effect<A, ContractTestError, any> =>
  Effect.flatMap(Effect.context<any>(), (outer) =>
    Effect.flatten(Effect.promise((signal) => run(subject, script, outer, signal)))
  )

const run = async <A>(
  subject: Subject,
  script: (stage: Stage) => Effect.Effect<A, ContractTestError, any>,
  outer: Context.Context<any>,
  signal: AbortSignal
): Promise<Exit.Exit<A, ContractTestError>> => {
  const isLive = subject.clock === "live"
  let player: Player | undefined
  const world = new World({
    strategy: {
      pick: inOrder.pick,
      shouldYield: (fiber) => player?.shouldYield(fiber) ?? inOrder.shouldYield(fiber)
    },
    onTurn: () => {
      player?.onTurn()
    },
    clock: isLive ? "live" : "virtual",
    ...(isLive ? { patience: livePatience, maxTasks: 5_000_000 } : {}),
    signal
  })
  const scope = Scope.makeUnsafe()
  const context = Context.add(Context.add(outer, Random.Random, seeded(0)), Scope.Scope, scope)
  let during = "world.make"
  const program = Effect.gen(function* () {
    const { key, layer, look, make } = subject.world
    const made = yield* catching(make, "make")
    const { tool: given } = subject
    const tool =
      typeof given === "function"
        ? yield* catching(
            Effect.sync(() => given(made)),
            "tool"
          )
        : given
    const services =
      layer === undefined
        ? (Context.empty() as Context.Context<any>)
        : yield* catching(
            Effect.suspend(() => Layer.buildWithMemoMap(layer(made), Layer.makeMemoMapUnsafe(), scope)),
            "layer"
          )
    const looked = Effect.flatMap(
      catching(
        Effect.suspend(() => look(made)),
        "look"
      ),
      (seen) => catching(Effect.try({ try: () => copyOf(seen), catch: notPlain }), "look")
    )
    during = "the tool, or world.look,"
    const within = subject.within ?? withinOf(tool.contract)
    const chosen = key?.(made) ?? "contract-test"
    player = new Player({
      world,
      context,
      services,
      tool,
      look: looked,
      within,
      params: subject.params,
      key: chosen,
      now: isLive ? () => performance.now() : () => world.now
    })
    return yield* script({
      world: made,
      services,
      tool,
      key: chosen,
      within,
      look: looked,
      play: player.play,
      settle: Effect.sleep(subject.settle),
      leave: Effect.asVoid(Effect.timeoutOption(player.quarantine.awaitEmpty(), within))
    })
  })
  const exit = await world.runToEnd(program, context)
  if (typeof exit === "string") return hung(during, exit)
  const closed = await world.runToEnd(Scope.close(scope, exit), context)
  if (typeof closed === "string") return hung("closing the scope of a world", closed)
  return Exit.isFailure(closed) && Exit.isSuccess(exit) ? Exit.fail(worldFailed("close")(closed.cause)) : exit
}

const withinOf = (contract: Contract.Contract): number =>
  contract.effect !== "none" && contract.interruption === "never" ? 2_000 : 1_000

const hung = (during: string, hang: "stuck" | "endless") =>
  Exit.fail(new ContractTestError({ reason: { _tag: "Hung", during, hang } }))

/** Rejects objects with private fields: `structuredClone` drops those fields, so the world would seem unchanged. */
const copyOf = (seen: unknown): Snapshot => {
  const parts = new Set([seen])
  for (const part of parts) {
    if (typeof part !== "object" || part === null || ArrayBuffer.isView(part)) continue
    for (let type: unknown = part.constructor; typeof type === "function"; type = Object.getPrototypeOf(type))
      if (/\bthis\.#\w+\b(?!\()/.test(String(type))) throw new Error(`${type.name} has private fields`)
    for (const inner of part instanceof Map || part instanceof Set ? part : Object.values(part)) parts.add(inner)
  }
  return structuredClone(seen)
}

const notPlain = (cause: unknown) =>
  new Error(
    `look must return plain data (texts, numbers, lists, records, maps, sets), so that it can be compared: ${cause}`
  )

/** Reports a failure of the user's own code as `WorldFailed`. */
export const catching = <A, R>(
  effect: Effect.Effect<A, unknown, R>,
  during: Parameters<typeof worldFailed>[0]
): Effect.Effect<A, ContractTestError, R> =>
  Effect.catchCause(effect, (cause) =>
    Cause.hasInterruptsOnly(cause) ? Effect.interrupt : Effect.fail(worldFailed(during)(cause))
  )

/** Rounds a duration to whole milliseconds. Returns `undefined` if it is infinite or invalid. */
export const millisOf = (input: Duration.Input): number | undefined =>
  Option.match(Duration.fromInput(input), {
    onNone: () => undefined,
    onSome: (duration) => {
      const millis = Duration.toMillis(duration)
      return Number.isFinite(millis) && millis >= 0 ? millis : undefined
    }
  })
