/**
 * The program of one attempt: its handler, and everything that has to end before the attempt has. And the attempt as its handler sees it.
 *
 * The exit of the handler is fixed first. Then come effects that are still passing the gate, child runs that the handler did not wait for,
 * its finalizers, and a probe if the end leaves an effect in doubt. A failure there is reported beside the exit and changes nothing else.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import { type Attempt as AttemptInfo, Current } from "../../Attempt.ts"
import { CallError, Threw } from "../../CallError.ts"
import * as Contract from "../../Contract.ts"
import type { StopReason } from "../../Report.ts"
import { mustBe, wrongAmounts } from "../limits.ts"
import { keyOf } from "../node.ts"
import { mayHaveActed, ofExit } from "../run/ending.ts"
import { type Attempt, isInterruptible } from "./attempt.ts"
import { asks, commit } from "./gate.ts"
import type { Caller, LiveRun } from "./live.ts"
import { ask } from "./questions.ts"
import { showLife } from "./waiting.ts"

/** Told when a handler has ended. `isLast`: nothing else has to be waited for. */
type OnAnswer = (live: LiveRun, attempt: Attempt, isLast: boolean) => void

/** Starts an attempt: it waits for the store, looks at the fence, and runs the handler. */
export const fork = (live: LiveRun, attempt: Attempt, onAnswer: OnAnswer): Fiber.Fiber<unknown, unknown> => {
  const { context, recorder, telemetry } = live
  const { kept } = recorder
  const { spec } = attempt
  // a finalizer of the handler must not land in the scope of whoever runs the plan
  const scope = Scope.makeUnsafe()
  const started = Effect.withFiber((fiber) => {
    attempt.fiber = fiber
    return !live.isPutOff(attempt) && live.mayPass(attempt) ? begin(live, attempt, scope, onAnswer) : Effect.interrupt
  })
  // nothing has begun while it waits: a stop ends that wait whatever the contract says
  const program = kept === Effect.void ? started : Effect.flatMap(Effect.interruptible(kept), () => started)
  const traced = telemetry?.within(spec.id, context.services) ?? context.services
  const own = Context.add(Context.add(traced, Scope.Scope, scope), Current, new InHandler(live, attempt))
  return Effect.runForkWith(own)(program, isInterruptible(spec) ? undefined : uninterruptible)
}

const uninterruptible = { uninterruptible: true }

const begin = (
  live: LiveRun,
  attempt: Attempt,
  scope: Scope.Closeable,
  onAnswer: OnAnswer
): Effect.Effect<unknown, unknown> => {
  attempt.phase = "running"
  const handler = attempt.spec.tool.handler as Effect.Effect<Handler>
  const isKnown = Exit.isExit(handler) && handler._tag === "Success"
  const handled = isKnown
    ? call(attempt, handler.value as Handler)
    : Effect.flatMap(handler, (handler) => call(attempt, handler))
  return Effect.onExit(handled, (ended) => {
    const { kept } = attempt
    const exit = kept !== undefined && Exit.isFailure(ended) && Cause.hasInterruptsOnly(ended.cause) ? kept : ended
    attempt.answer ??= { exit }
    const isLast = attempt.passing === 0 && isAlone(live, attempt)
    onAnswer(live, attempt, isLast)
    if (isLast) return closeScope(live, attempt, scope, exit, onAnswer)
    const close = Effect.suspend(() => closeScope(live, attempt, scope, exit, onAnswer))
    return Effect.andThen(quiet(live, attempt), close)
  })
}

type Handler = (params: unknown) => Effect.Effect<unknown, unknown>

const call = (attempt: Attempt, handler: Handler): Effect.Effect<unknown, unknown> => {
  try {
    return handler(attempt.spec.params)
  } catch (defect) {
    const exit = Exit.fail(new CallError({ reason: new Threw({ defect }) }))
    // the handler has ended, also if a stop comes before its fiber has
    attempt.answer = { exit }
    return exit
  }
}

const isAlone = (live: LiveRun, attempt: Attempt): boolean => live.childrenOf(attempt).size === 0

/** Waits until nothing passes the gate any more and every child run has closed; those that the handler did not wait for are stopped. */
const quiet = (live: LiveRun, attempt: Attempt): Effect.Effect<void> =>
  Effect.callback<void>((resume) => {
    const look = () => {
      if (attempt.passing > 0) return
      stopChildren(live, attempt)
      if (!isAlone(live, attempt)) return
      attempt.onLess = undefined
      resume(Effect.void)
    }
    attempt.onLess = look
    look()
  })

/** Why a child run stops that its handler did not wait for. */
export const outlived: StopReason = { source: "parent", reason: "the handler that started it has ended" }

export const stopChildren = (live: LiveRun, attempt: Attempt): void => {
  for (const child of [...live.childrenOf(attempt)]) child.requestStop(attempt.signal.reason ?? outlived)
}

/** Also waits for child runs that a finalizer has begun. */
const finish = (live: LiveRun, attempt: Attempt): Effect.Effect<void> =>
  Effect.suspend(() =>
    isAlone(live, attempt) ? finished(attempt) : Effect.andThen(quiet(live, attempt), finish(live, attempt))
  )

const finished = (attempt: Attempt): Effect.Effect<void> => {
  // what was left behind stays so
  if (attempt.phase === "running") attempt.phase = "finished"
  return Effect.void
}

const closeScope = (
  live: LiveRun,
  attempt: Attempt,
  scope: Scope.Closeable,
  exit: Exit.Exit<unknown, unknown>,
  onAnswer: OnAnswer
): Effect.Effect<void> => {
  const cleanup = Scope.closeUnsafe(scope, exit)
  const probe = probeOf(live, attempt)
  if (cleanup === undefined && probe === undefined && isAlone(live, attempt)) return finished(attempt)
  onAnswer(live, attempt, false)
  // nobody waits any more for an attempt that was left behind
  if (!attempt.isOver && live.callOf(attempt).stop !== undefined)
    live.note({ type: "stopObserved", node: attempt.spec.index, attempt: attempt.number })
  const cleaned =
    cleanup === undefined
      ? Effect.void
      : Effect.catchCause(cleanup, (cause) =>
          Effect.sync(() => {
            attempt.answer!.cleanup = Cause.pretty(cause)
          })
        )
  return Effect.andThen(probe ?? Effect.void, Effect.andThen(cleaned, finish(live, attempt)))
}

/** Asks the probe of a tool that commits at start, if the end of the attempt leaves its effect in doubt. */
const probeOf = (live: LiveRun, { answer, spec }: Attempt): Effect.Effect<void> | undefined => {
  const { contract, params, tool } = spec
  if (contract.effect === "none" || contract.probe === undefined || !Contract.actsAtStart(contract)) return undefined
  const end = ofExit(tool, answer!.exit)
  if (end._tag === "success" || !mayHaveActed(contract, end)) return undefined
  const done = { key: keyOf(live.run.opening, spec, 0), params, value: Option.none() }
  return Effect.map(asks(contract.probe, done), (probed) => {
    answer!.probed = probed
  })
}

/** Kills workers and processes shortly before the bound, so that we see their end within it. */
export const armKill = ({ bounds, engine }: LiveRun, attempt: Attempt): void => {
  const margin = Math.min(bounds.drain / 4, 1000)
  const kill = () => {
    if (!attempt.isOver) attempt.bound?.kill?.()
  }
  engine.limit(attempt, attempt.boundAt - margin, kill)
}

/** An attempt, as its handler sees it. Functions that the handler may take out of it are made when it does. */
class InHandler implements Caller {
  readonly live: LiveRun
  readonly own: Attempt
  runs = 0
  sessions = 0
  questions = 0

  constructor(live: LiveRun, own: Attempt) {
    this.live = live
    this.own = own
  }

  get runId(): string {
    return this.live.run.id
  }
  get epoch(): number {
    return this.live.context.epoch
  }
  get call(): string {
    return this.own.spec.id
  }
  get attempt(): number {
    return this.own.number
  }
  get idempotencyKey(): string {
    return keyOf(this.live.run.opening, this.own.spec, 0)
  }
  get signal(): Caller["signal"] {
    return this.own.signal
  }
  get guards(): number {
    return this.own.guards
  }
  set guards(value: number) {
    this.own.guards = value
  }

  get reached(): AttemptInfo["reached"] {
    return () => this.own.guards === 0
  }
  get timedOut(): AttemptInfo["timedOut"] {
    return () => this.own.signal.isTimeout
  }
  get stopping(): AttemptInfo["stopping"] {
    return () => this.own.signal.reason
  }
  get onStop(): AttemptInfo["onStop"] {
    return (listener) => this.own.signal.onStop(listener)
  }

  get spend(): AttemptInfo["spend"] {
    return (amounts) => {
      const wrong = wrongAmounts(amounts)
      if (wrong !== undefined) throw new Error(`Attempt.spend: ${wrong}`)
      const said = (this.own.said ??= new Map())
      for (const [name, amount] of Object.entries(amounts)) said.set(name, (said.get(name) ?? 0) + amount)
    }
  }

  get progress(): AttemptInfo["progress"] {
    return ({ done, message, total }) => {
      if (!Number.isFinite(done)) throw new Error(`Attempt.progress: ${mustBe("done", "a finite number", done)}`)
      if (total !== undefined && !Number.isFinite(total))
        throw new Error(`Attempt.progress: ${mustBe("total", "a finite number", total)}`)
      const { live, own } = this
      if (own.isOver) return
      showLife(live, own)
      const rest = { ...(total === undefined ? {} : { total }), ...(message === undefined ? {} : { message }) }
      live.recorder.progress(own.spec.id, own.number, { done, ...rest })
    }
  }

  get onBound(): AttemptInfo["onBound"] {
    return (kill) => {
      const { live, own } = this
      let isKilled = false
      const bound = (own.bound ??= { at: Infinity, kill: undefined })
      // its bound may come nearer when it has been killed already
      bound.kill = () => {
        if (!isKilled) kill()
        isKilled = true
      }
      if (bound.at !== Infinity) armKill(live, own)
    }
  }

  mayPass(): boolean {
    return this.live.mayPass(this.own)
  }

  commit(...[forward, options]: Parameters<Caller["commit"]>): ReturnType<Caller["commit"]> {
    return commit(this, forward, options)
  }

  ask(options: Parameters<Caller["ask"]>[0]): ReturnType<Caller["ask"]> {
    return ask(this, options)
  }
}
