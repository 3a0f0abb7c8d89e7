/**
 * Runs a tool once through a fan-out, and stops it at the given point: before an operation, while it waits, or at a time. Records when the stop
 * came, when the tool ended, and the events of the journal.
 *
 * `setup.world` is the simulated scheduler and clock, whose `scheduleFirst` runs a task ahead of all others. The user's
 * world is the state that the tool changes. A `StepCounter` counts the tool's operations and waits while an attempt runs.
 */
import { Attempt, CallError, Contract, Fanout, Journal, Plan, Quarantine, type Report, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import { StepCounter } from "../simulation/steps.ts"
import { inOrderStrategy } from "../simulation/strategy.ts"
import type { SpawnedEffect, World } from "../simulation/world.ts"
import { ContractTestError } from "./error.ts"

/** The point at which to stop a tool. */
export type Stop = { readonly type: "step"; readonly step: number } | { readonly type: "time"; readonly millis: number }

/** The moment at which a tool was stopped. */
export interface StopMoment {
  /** Counted from 1. Missing if the tool was stopped at a time. */
  readonly step?: number
  readonly where: "operation" | "wait" | "time"
  /** Milliseconds after the start of the tool. */
  readonly millis: number
}

export interface RunOptions {
  /** Default: no stop. */
  readonly stop?: Stop
  /** Undoes the effects once the tool has ended. */
  readonly undo?: boolean
  readonly key?: string
  /** Runs the tool as the second attempt of its call. */
  readonly isRetry?: boolean
  readonly params?: unknown
  /** Takes a snapshot of the world before and after each effect at the gate. */
  readonly snapshotAtGate?: boolean
}

/**
 * The state of the world when an effect reached the gate or had passed it. `isAloneAtGate` means that no other
 * effect was at the gate.
 */
export interface GateSnapshot {
  readonly at: "intended" | "committed"
  readonly key: string
  readonly isAloneAtGate: boolean
  readonly worldState: unknown
  /** The number of events in the journal at that moment. */
  readonly events: number
}

export interface RunResult {
  readonly call: Report.CallReport
  /** When the tool was stopped. `undefined` if it was not, or had already ended. */
  readonly moment: StopMoment | undefined
  /** Milliseconds from the stop to the end. `undefined` if it was not stopped, or was left behind. */
  readonly millisFromStopToEnd: number | undefined
  /** Milliseconds from the start to the end. */
  readonly durationMillis: number
  readonly steps: number
  /** The steps and times at which an effect reached the gate or had passed it. */
  readonly gateEvents: ReadonlyArray<{ readonly step: number; readonly millis: number }>
  /** True if an effect passed the gate and was not found to have failed. */
  readonly hasPassedGate: boolean
  /** True if the runtime called the probe. */
  readonly wasProbed: boolean
  /** The keys of the effects that did not happen, according to a probe. */
  readonly deniedKeys: ReadonlyArray<string>
  /** When the stop came: before the gate, during an effect, or afterwards. */
  readonly phase: "before" | "inside" | "after"
  readonly snapshots: ReadonlyArray<GateSnapshot>
  /**
   * The snapshots divide the run into intervals. An entry is true if a child run could act without a gate in that
   * interval.
   */
  readonly excusedIntervals: ReadonlyArray<boolean>
}

export interface ToolSetup {
  readonly world: World
  readonly context: Context.Context<any>
  /** The services that the tool requires. */
  readonly services: Context.Context<any>
  readonly tool: Tool.Any
  readonly params: unknown
  readonly takeSnapshot: Effect.Effect<unknown, ContractTestError, any>
  readonly within: number
  readonly key: string
  /** The time in milliseconds, on the tool's clock. */
  readonly now: () => number
}

/** The journal also has the events of the tool's child runs, under other ids. */
const runId = "contract-test"

/** Keeps an `atomic` undecided until the run is stopped. */
const neverEndingCall = Plan.effect(Effect.never, Contract.readOnly)

/** The plan gives that call the id `holds`. */
const neverEndingCallPath = "/holds"

const skipFirstAttempt: Tool.Guard = (callTool) =>
  Effect.gen(function* () {
    const { attempt } = yield* Attempt.current
    return yield* attempt === 1 ? Effect.fail(new CallError.NotReached({ why: "only its retry runs" })) : callTool
  })

/** The events that say how an effect at the gate ended. */
const isGateResult = (type: Journal.Event["type"]): boolean =>
  type === "effect.committed" || type === "effect.unknown" || type === "effect.refused"

/** A child run changes the world without a gate while it undoes an effect, and while it calls a tool that has no gate. */
const findExcusedIntervals = (
  events: ReadonlyArray<Journal.Event>,
  snapshots: ReadonlyArray<GateSnapshot>
): RunResult["excusedIntervals"] => {
  const keysOf = (...types: ReadonlyArray<Journal.Event["type"]>) =>
    new Set(events.flatMap((event) => (types.includes(event.type) && "key" in event ? event.key : [])))
  const actedKeys = keysOf("effect.committed", "effect.unknown")
  const gatedKeys = keysOf("effect.intended")
  const ungatedWork = new Set<string>()
  const hasUngatedWorkAt = events.map((event) => {
    if (event.type === "effect.compensating") ungatedWork.add(event.key)
    if (event.type === "effect.compensated" || event.type === "effect.compensationFailed") ungatedWork.delete(event.key)
    if (event.type === "attempt.started" && actedKeys.has(event.key) && !gatedKeys.has(event.key))
      ungatedWork.add(`${event.run} ${event.call}`)
    if (event.type === "attempt.ended") ungatedWork.delete(`${event.run} ${event.call}`)
    return ungatedWork.size > 0
  })
  const intervalEnds = snapshots.map((snapshot) => snapshot.events)
  return [1, ...intervalEnds].map((from, i) => hasUngatedWorkAt.slice(from - 1, intervalEnds[i]).includes(true))
}

export class ToolRunner {
  readonly quarantine = Quarantine.make()
  private readonly setup: ToolSetup
  private currentRun: ToolRun | undefined

  constructor(setup: ToolSetup) {
    this.setup = setup
  }

  /** Counts only steps of the tool's own fibers, not those of the fan-out. */
  shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    const steps = this.currentRun?.steps
    if (steps?.isCounting !== true) return inOrderStrategy.shouldYield(fiber)
    const call = Context.get(fiber.context, Attempt.Current)?.call
    return (call === undefined || call === neverEndingCallPath ? inOrderStrategy : steps.strategy).shouldYield(fiber)
  }

  onTurn(): void {
    this.currentRun?.steps.onTurn()
  }

  readonly runTool = (options: RunOptions): Effect.Effect<RunResult, ContractTestError, any> =>
    Effect.suspend(() => {
      const toolRun = new ToolRun(this.setup, options)
      this.currentRun = toolRun
      return toolRun.run(this.quarantine)
    })
}

/** One run of the tool. */
class ToolRun {
  readonly steps: StepCounter
  private readonly setup: ToolSetup
  private readonly options: RunOptions
  private readonly events: Array<Journal.Event> = []
  private readonly gateEvents: Array<{ readonly step: number; readonly millis: number }> = []
  private readonly snapshots: Array<GateSnapshot> = []
  private handle: Fanout.Handle<unknown, unknown> | undefined
  private alarm: SpawnedEffect<void, never> | undefined
  private beganAt = 0
  private endedAt: number | undefined
  private stoppedAt: number | undefined
  private moment: StopMoment | undefined
  private phase: RunResult["phase"] = "before"

  constructor(setup: ToolSetup, options: RunOptions) {
    this.setup = setup
    this.options = options
    const { stop } = options
    this.steps = new StepCounter(inOrderStrategy, {
      target: stop?.type === "step" ? stop.step : 0,
      onReached: (where) => {
        // make the fiber wait until the stop has been requested
        if (where === "wait") this.stop("wait")
        else {
          setup.world.scheduleFirst(() => {
            this.stop("operation")
          })
        }
      }
    })
  }

  run(quarantine: Quarantine.Quarantine): Effect.Effect<RunResult, ContractTestError, any> {
    const { options, setup } = this
    const { key = setup.key, params = setup.params } = options
    const tool = options.isRetry === true ? Tool.guarded(setup.tool, skipFirstAttempt) : setup.tool
    const call = Plan.call(tool as Tool.Tool<string, unknown, unknown, unknown, any>, params, {
      idempotencyKey: key,
      retry: options.isRetry === true ? Schedule.recurs(1) : 0
    })
    const plan: Plan.Plan<unknown, unknown, any> =
      options.undo === true ? Plan.atomic(Plan.all({ tool: call, holds: neverEndingCall })) : call
    const limits = { drain: setup.within, runId }
    const fanout = Effect.flatMap(Fanout.start(plan, limits), (handle) => {
      this.handle = handle
      if (this.stoppedAt !== undefined) this.requestStop()
      return handle.report
    })
    return Effect.scoped(fanout).pipe(
      Effect.provideService(Journal.Current, Journal.make({ write: this.recordEvent, flush: this.snapshotAtGate })),
      Effect.provideService(Quarantine.Current, quarantine),
      Effect.provideContext(setup.services),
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
      Effect.map((report) => this.toResult(report))
    )
  }

  private toResult(report: Report.Report): RunResult {
    const call = report.calls[0]!
    const { beganAt, endedAt = this.setup.now(), moment, stoppedAt } = this
    return {
      call,
      moment,
      millisFromStopToEnd: moment === undefined || call.leftBehind ? undefined : endedAt - stoppedAt!,
      durationMillis: endedAt - beganAt,
      steps: this.steps.count,
      gateEvents: this.gateEvents,
      hasPassedGate: this.events.some(({ type }) => type === "effect.committed" || type === "effect.unknown"),
      wasProbed: this.events.some(({ type }) => type === "effect.probed"),
      deniedKeys: this.events.flatMap((event) =>
        event.type === "effect.probed" && event.happened === "no" ? event.key : []
      ),
      phase: this.phase,
      snapshots: this.snapshots,
      excusedIntervals: findExcusedIntervals(this.events, this.snapshots)
    }
  }

  private readonly recordEvent = (event: Journal.Event): void => {
    this.events.push(event)
    if (!("call" in event) || event.call === neverEndingCallPath) return
    const { options, setup, steps } = this
    const isOfTestedCall = event.run === runId
    if (isOfTestedCall && event.type === "attempt.started") {
      this.beganAt = setup.now()
      steps.isCounting = true
      if (options.stop?.type === "time") this.setAlarm(options.stop.millis)
    } else if (isOfTestedCall && (event.type === "attempt.ended" || event.type === "attempt.leftBehind")) {
      this.endedAt = setup.now()
      steps.isCounting = false
      this.alarm?.fiber?.interruptUnsafe()
      // only a stop ends the call that keeps the atomic undecided
      if (options.undo === true && this.stoppedAt === undefined) {
        setup.world.scheduleFirst(() => {
          this.requestStop()
        })
      }
    } else if (event.type === "effect.intended" || (isGateResult(event.type) && this.endedAt === undefined)) {
      this.gateEvents.push({ step: steps.count, millis: setup.now() - this.beganAt })
    }
  }

  /** The number of effects that have reached the gate and not yet ended. */
  private get effectsInGateCount(): number {
    const keys = new Set<string>()
    for (const event of this.events) {
      if (event.type === "effect.intended") keys.add(event.key)
      else if (isGateResult(event.type) && "key" in event) keys.delete(event.key)
    }
    return keys.size
  }

  /**
   * The journal's `flush`. The runtime waits for it before and after an effect passes the gate, so the snapshot is
   * taken here.
   */
  private readonly snapshotAtGate = Effect.suspend(() => {
    const { snapshots, setup } = this
    const last = this.events.at(-1)
    if (this.options.snapshotAtGate !== true || this.endedAt !== undefined) return Effect.void
    if (last?.type !== "effect.intended" && last?.type !== "effect.committed") return Effect.void
    const { key, type: at } = last
    const events = this.events.length
    const isAloneAtGate = this.effectsInGateCount === (at === "effect.intended" ? 1 : 0)
    return Effect.orDie(
      Effect.map(setup.takeSnapshot, (worldState) => {
        snapshots.push({
          at: at === "effect.intended" ? "intended" : "committed",
          key,
          isAloneAtGate,
          worldState,
          events
        })
      })
    ) as Effect.Effect<void>
  })

  private setAlarm(millis: number): void {
    const { context, world } = this.setup
    const stopByTime = Effect.sync(() => {
      this.stop("time")
    })
    this.alarm = world.spawn(Effect.andThen(Effect.sleep(millis), stopByTime), context as Context.Context<never>)
  }

  private stop(where: StopMoment["where"]): void {
    // the tool may have ended while the stop was on its way
    if (this.stoppedAt !== undefined || this.endedAt !== undefined) return
    const { options, setup } = this
    this.stoppedAt = setup.now()
    this.moment = {
      ...(options.stop?.type === "step" ? { step: options.stop.step } : {}),
      where,
      millis: this.stoppedAt - this.beganAt
    }
    const hasReachedGate = this.events.some(({ type }) => type === "effect.intended")
    this.phase = this.effectsInGateCount > 0 ? "inside" : hasReachedGate ? "after" : "before"
    if (this.handle !== undefined) this.requestStop()
  }

  private requestStop(): void {
    const { context, world } = this.setup
    Effect.runForkWith(world.context(context as Context.Context<never>))(
      this.handle!.stop("its contract is being tested")
    )
  }
}
