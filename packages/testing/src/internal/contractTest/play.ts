/**
 * Runs a tool once through a fan-out, and stops it at the given point: before an operation, while it waits, or at a time. Records when the stop
 * came, when the tool ended, and the events of the journal.
 */
import { Attempt, CallError, Contract, Fanout, Journal, Plan, Quarantine, type Report, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import { Steps } from "../simulation/steps.ts"
import { inOrder } from "../simulation/strategy.ts"
import type { Running, World } from "../simulation/world.ts"
import { ContractTestError } from "./error.ts"

/** The point at which to stop a tool. */
export type Stop = { readonly type: "step"; readonly step: number } | { readonly type: "time"; readonly millis: number }

/** The moment at which a tool was stopped. */
export interface Moment {
  /** Counted from 1. Missing if the tool was stopped at a time. */
  readonly step?: number
  readonly where: "operation" | "wait" | "time"
  /** Milliseconds after the start of the tool. */
  readonly millis: number
}

export interface How {
  /** Default: no stop. */
  readonly stop?: Stop
  /** Undoes the effects once the tool has ended. */
  readonly undo?: boolean
  readonly key?: string
  /** Runs the tool as the second attempt of its call. */
  readonly isRetry?: boolean
  readonly params?: unknown
  /** Looks at the world before and after each effect at the gate. */
  readonly watchGate?: boolean
}

/** The state of the world when an effect reached the gate or had passed it. `alone` means that no other effect was at the gate. */
export interface GateLook {
  readonly at: "intended" | "committed"
  readonly key: string
  readonly alone: boolean
  readonly held: unknown
  /** The number of events in the journal at that moment. */
  readonly events: number
}

export interface Played {
  readonly call: Report.CallReport
  /** When the tool was stopped. `undefined` if it was not, or had already ended. */
  readonly moment: Moment | undefined
  /** Milliseconds from the stop to the end. `undefined` if it was not stopped, or was left behind. */
  readonly took: number | undefined
  /** Milliseconds from the start to the end. */
  readonly lasted: number
  readonly steps: number
  /** The steps and times at which an effect reached the gate or had passed it. */
  readonly gate: ReadonlyArray<{ readonly step: number; readonly millis: number }>
  /** True if an effect passed the gate and was not found to have failed. */
  readonly passed: boolean
  /** True if the runtime called the probe. */
  readonly probed: boolean
  /** The keys of the effects that did not happen, according to a probe. */
  readonly denied: ReadonlyArray<string>
  /** When the stop came: before the gate, during an effect, or afterwards. */
  readonly phase: "before" | "inside" | "after"
  readonly looks: ReadonlyArray<GateLook>
  /** The looks divide the run into intervals. An entry is true if a child run could act without a gate in that interval. */
  readonly excused: ReadonlyArray<boolean>
}

export interface Scene {
  readonly world: World
  readonly context: Context.Context<any>
  /** The services that the tool requires. */
  readonly services: Context.Context<any>
  readonly tool: Tool.Any
  readonly params: unknown
  readonly look: Effect.Effect<unknown, ContractTestError, any>
  readonly within: number
  readonly key: string
  /** The time in milliseconds, on the tool's clock. */
  readonly now: () => number
}

/** The journal also has the events of the tool's child runs, under other ids. */
const runId = "contract-test"

/** Keeps an `atomic` undecided until the run is stopped. */
const holds = Plan.effect(Effect.never, Contract.readOnly)

const skipFirstAttempt: Tool.Guard = (reach) =>
  Effect.gen(function* () {
    const { attempt } = yield* Attempt.current
    return yield* attempt === 1 ? Effect.fail(new CallError.NotReached({ why: "only its retry runs" })) : reach
  })

/** The events that say how an effect at the gate ended. */
const isFate = (type: Journal.Event["type"]): boolean =>
  type === "effect.committed" || type === "effect.unknown" || type === "effect.refused"

/** A child run changes the world without a gate while it undoes an effect, and while it calls a tool that has no gate. */
const excusedOf = (events: ReadonlyArray<Journal.Event>, looks: ReadonlyArray<GateLook>): Played["excused"] => {
  const keysOf = (...types: ReadonlyArray<Journal.Event["type"]>) =>
    new Set(events.flatMap((event) => (types.includes(event.type) && "key" in event ? event.key : [])))
  const [acted, gated] = [keysOf("effect.committed", "effect.unknown"), keysOf("effect.intended")]
  const open = new Set<string>()
  const isOpen = events.map((event) => {
    if (event.type === "effect.compensating") open.add(event.key)
    if (event.type === "effect.compensated" || event.type === "effect.compensationFailed") open.delete(event.key)
    if (event.type === "attempt.started" && acted.has(event.key) && !gated.has(event.key))
      open.add(`${event.run} ${event.call}`)
    if (event.type === "attempt.ended") open.delete(`${event.run} ${event.call}`)
    return open.size > 0
  })
  const ends = looks.map((look) => look.events)
  return [1, ...ends].map((from, i) => isOpen.slice(from - 1, ends[i]).includes(true))
}

export class Player {
  readonly quarantine = Quarantine.make()
  private readonly scene: Scene
  private take: Take | undefined

  constructor(scene: Scene) {
    this.scene = scene
  }

  /** Counts only steps of the tool's own fibers, not those of the fan-out. */
  shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    const steps = this.take?.steps
    if (steps?.armed !== true) return inOrder.shouldYield(fiber)
    const call = Context.get(fiber.context, Attempt.Current)?.call
    return (call === undefined || call === "/holds" ? inOrder : steps.strategy).shouldYield(fiber)
  }

  onTurn(): void {
    this.take?.steps.onTurn()
  }

  readonly play = (how: How): Effect.Effect<Played, ContractTestError, any> =>
    Effect.suspend(() => {
      const take = new Take(this.scene, how)
      this.take = take
      return take.run(this.quarantine)
    })
}

/** One run of the tool. */
class Take {
  readonly steps: Steps
  private readonly scene: Scene
  private readonly how: How
  private readonly events: Array<Journal.Event> = []
  private readonly gate: Array<{ readonly step: number; readonly millis: number }> = []
  private readonly looks: Array<GateLook> = []
  private handle: Fanout.Handle<unknown, unknown> | undefined
  private alarm: Running<void, never> | undefined
  private beganAt = 0
  private endedAt: number | undefined
  private stoppedAt: number | undefined
  private moment: Moment | undefined
  private phase: Played["phase"] = "before"

  constructor(scene: Scene, how: How) {
    this.scene = scene
    this.how = how
    const { stop } = how
    this.steps = new Steps(inOrder, {
      target: stop?.type === "step" ? stop.step : 0,
      reached: (where) => {
        // make the fiber wait until the stop has been requested
        if (where === "wait") this.stop("wait")
        else {
          scene.world.first(() => {
            this.stop("operation")
          })
        }
      }
    })
  }

  run(quarantine: Quarantine.Quarantine): Effect.Effect<Played, ContractTestError, any> {
    const { how, scene } = this
    const { key = scene.key, params = scene.params } = how
    const tool = how.isRetry === true ? Tool.guarded(scene.tool, skipFirstAttempt) : scene.tool
    const call = Plan.call(tool as Tool.Tool<string, unknown, unknown, unknown, any>, params, {
      idempotencyKey: key,
      retry: how.isRetry === true ? Schedule.recurs(1) : 0
    })
    const plan: Plan.Plan<unknown, unknown, any> =
      how.undo === true ? Plan.atomic(Plan.all({ tool: call, holds })) : call
    const limits = { drain: scene.within, runId }
    const fanout = Effect.flatMap(Fanout.start(plan, limits), (handle) => {
      this.handle = handle
      if (this.stoppedAt !== undefined) this.deliver()
      return handle.report
    })
    return Effect.scoped(fanout).pipe(
      Effect.provideService(Journal.Current, Journal.make({ write: this.write, flush: this.flush })),
      Effect.provideService(Quarantine.Current, quarantine),
      Effect.provideContext(scene.services),
      Effect.catchTag("PlanError", ({ faults }) =>
        Effect.fail(
          new ContractTestError({
            reason: {
              _tag: "Refused",
              faults: faults.map(({ _tag, message, pointer }) => `${pointer}: ${_tag}: ${message}`)
            }
          })
        )
      ),
      Effect.map((report) => this.played(report))
    )
  }

  private played(report: Report.Report): Played {
    const call = report.calls[0]!
    const { beganAt, endedAt = this.scene.now(), moment, stoppedAt } = this
    return {
      call,
      moment,
      took: moment === undefined || call.leftBehind ? undefined : endedAt - stoppedAt!,
      lasted: endedAt - beganAt,
      steps: this.steps.count,
      gate: this.gate,
      passed: this.events.some(({ type }) => type === "effect.committed" || type === "effect.unknown"),
      probed: this.events.some(({ type }) => type === "effect.probed"),
      denied: this.events.flatMap((event) =>
        event.type === "effect.probed" && event.happened === "no" ? event.key : []
      ),
      phase: this.phase,
      looks: this.looks,
      excused: excusedOf(this.events, this.looks)
    }
  }

  private readonly write = (event: Journal.Event): void => {
    this.events.push(event)
    if (!("call" in event) || event.call === "/holds") return
    const { how, scene, steps } = this
    const isOwn = event.run === runId
    if (isOwn && event.type === "attempt.started") {
      this.beganAt = scene.now()
      steps.armed = true
      if (how.stop?.type === "time") this.setAlarm(how.stop.millis)
    } else if (isOwn && (event.type === "attempt.ended" || event.type === "attempt.leftBehind")) {
      this.endedAt = scene.now()
      steps.armed = false
      this.alarm?.fiber?.interruptUnsafe()
      // only a stop ends the call that keeps the atomic undecided
      if (how.undo === true && this.stoppedAt === undefined) {
        scene.world.first(() => {
          this.deliver()
        })
      }
    } else if (event.type === "effect.intended" || (isFate(event.type) && this.endedAt === undefined)) {
      this.gate.push({ step: steps.count, millis: scene.now() - this.beganAt })
    }
  }

  /** The number of effects that have reached the gate and not yet ended. */
  private get underWay(): number {
    const keys = new Set<string>()
    for (const event of this.events) {
      if (event.type === "effect.intended") keys.add(event.key)
      else if (isFate(event.type) && "key" in event) keys.delete(event.key)
    }
    return keys.size
  }

  /** The runtime waits for this before and after an effect passes the gate, so we can look at the world here. */
  private readonly flush = Effect.suspend(() => {
    const { looks, scene } = this
    const last = this.events.at(-1)
    if (this.how.watchGate !== true || this.endedAt !== undefined) return Effect.void
    if (last?.type !== "effect.intended" && last?.type !== "effect.committed") return Effect.void
    const { key, type: at } = last
    const events = this.events.length
    const alone = this.underWay === (at === "effect.intended" ? 1 : 0)
    return Effect.orDie(
      Effect.map(scene.look, (held) => {
        looks.push({ at: at === "effect.intended" ? "intended" : "committed", key, alone, held, events })
      })
    ) as Effect.Effect<void>
  })

  private setAlarm(millis: number): void {
    const { context, world } = this.scene
    const ring = Effect.sync(() => {
      this.stop("time")
    })
    this.alarm = world.spawn(Effect.andThen(Effect.sleep(millis), ring), context as Context.Context<never>)
  }

  private stop(where: Moment["where"]): void {
    // the tool may have ended while the stop was on its way
    if (this.stoppedAt !== undefined || this.endedAt !== undefined) return
    const { how, scene } = this
    this.stoppedAt = scene.now()
    this.moment = {
      ...(how.stop?.type === "step" ? { step: how.stop.step } : {}),
      where,
      millis: this.stoppedAt - this.beganAt
    }
    const came = this.events.some(({ type }) => type === "effect.intended")
    this.phase = this.underWay > 0 ? "inside" : came ? "after" : "before"
    if (this.handle !== undefined) this.deliver()
  }

  private deliver(): void {
    const { context, world } = this.scene
    Effect.runForkWith(world.context(context as Context.Context<never>))(
      this.handle!.stop("its contract is being tested")
    )
  }
}
