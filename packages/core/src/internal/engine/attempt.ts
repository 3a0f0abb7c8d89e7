/**
 * An attempt that this process runs. It owns its fiber, its stop signal, its timeouts and its effects at the gate. It does not know its run: the
 * run knows it (`live.ts`).
 *
 * ```text
 *   starting ──▶ running ──▶ finished ──▶ ended
 *       │           └──────────┴───▶ leftBehind
 *       └──▶ ended, and its handler never begins
 * ```
 *
 * - **V1 The first reason stays.** A stop is asked for once. Later reasons change nothing.
 * - **V4 One end.** An attempt ends, or is left behind, once. A later answer is only recorded as late.
 */
import type * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import type { StopReason } from "../../Report.ts"
import type { CallSpec } from "../plan/node.ts"
import { keepValue } from "../tool/regions.ts"
import type { EffectRefusal, ProbeAnswer } from "../run/event.ts"

/** Why a handler that waits for people ends when its run is suspended. No call is stopped by it. */
export const suspension: StopReason = { source: "suspend", reason: "the fan-out is suspended" }

/**
 * Tells one attempt to stop, in two steps. `close` shuts the fence: from then on nothing that the attempt asks for is let through. `tell` informs
 * the handler. Between the two, all attempts that stop in the same instant are fenced, so none of them can act on what another one gives back.
 */
class StopSignal {
  reason: StopReason | undefined
  /** Was it the timeout of this very attempt? */
  isTimeout = false
  /** Has a stop held the attempt back that no tick has applied yet (V3)? */
  isAhead = false
  private isTold = false
  private controller: AbortController | undefined
  private listeners: Set<(reason: StopReason) => void> | undefined

  close(reason: StopReason, isTimeout = false): void {
    if (this.reason !== undefined) return
    this.reason = reason
    this.isTimeout = isTimeout
  }

  /** Returns whether the handler hears of it only now. */
  tell(): boolean {
    const { listeners, reason } = this
    if (reason === undefined || this.isTold) return false
    this.isTold = true
    this.controller?.abort(reason)
    this.listeners = undefined
    if (listeners !== undefined) for (const listener of listeners) listener(reason)
    return true
  }

  /** Calls `listener` once, at once if the fence is shut. Returns what forgets the listener. */
  onStop(listener: (reason: StopReason) => void): () => void {
    if (this.reason !== undefined) {
      listener(this.reason)
      return () => {}
    }
    const listeners = (this.listeners ??= new Set())
    listeners.add(listener)
    return () => listeners.delete(listener)
  }

  get abort(): AbortSignal {
    this.controller ??= new AbortController()
    if (this.reason !== undefined) this.controller.abort(this.reason)
    return this.controller.signal
  }
}

/** The effects of an attempt at the gate. */
interface AtGate {
  /** How many commits it has asked for. */
  commits: number
  /** How many effects are passing now. */
  passing: number
  hasPassed: boolean
  /** How to refuse each effect that waits until its intent is stored, by its order. */
  readonly pending: Map<number, (why: EffectRefusal) => void>
}

/** When the `timeout` and the `totalTimeout` of an attempt elapse, in the time of `Engine.running`. A pause moves both by its length. */
export class Timeouts {
  /** Each sign of life moves this. */
  silentAt: number
  readonly totalAt: number
  /** Set while the attempt waits only for people. */
  pausedAt: number | undefined

  constructor(silentAt: number, totalAt: number) {
    this.silentAt = silentAt
    this.totalAt = totalAt
  }
}

/** How a handler ended, fixed before its cleanup runs; and what was found out after that. */
export interface Answer {
  readonly exit: Exit.Exit<unknown, unknown>
  /** How its cleanup failed. */
  cleanup?: string
  /** Whether it has acted. */
  probed?: ProbeAnswer
}

/** A call waits for people, or for child runs that are idle. Replies are held back until the call has its permits again. */
export interface Waits {
  state: "no" | "waiting" | "returning"
  readonly open: Set<string>
  held: Array<() => void>
}

/** Most attempts neither act nor ask: what only some of them need is made when it is needed. */
export class Attempt {
  readonly spec: CallSpec
  /** Counted from 1. */
  readonly number: number
  readonly signal = new StopSignal()
  /** `finished`: its handler has ended, and everything that was waited for. Whatever begins inside now is no part of it. */
  phase: "starting" | "running" | "finished" | "ended" | "leftBehind" = "starting"
  fiber: Fiber.Fiber<unknown, unknown> | undefined
  answer: Answer | undefined
  /** The value of its handler, if that is uninterruptible and was stopped before it answered. */
  kept: Exit.Exit<unknown> | undefined
  /** How many guards in front of the tool hold it back: while there is one, nothing has happened. */
  guards = 0
  /** Once it was told to stop or has answered: when it has to be over, and what ends it for sure. */
  bound: { at: number; kill: (() => void) | undefined } | undefined
  /** Absent until the handler first waits, and after a timeout has elapsed. */
  timeouts: Timeouts | undefined
  gate: AtGate | undefined
  /** The cost that the handler has reported. */
  said: Map<string, number> | undefined
  /** The place of its implicit effect among all effects, once that is known. */
  order: number | undefined
  /** Called when an effect has passed the gate, or a child run has closed. */
  onLess: (() => void) | undefined

  constructor(spec: CallSpec, number: number) {
    this.spec = spec
    this.number = number
  }

  /** When it has to be over. */
  get boundAt(): number {
    return this.bound?.at ?? Infinity
  }

  /** How many effects are passing the gate. */
  get passing(): number {
    return this.gate?.passing ?? 0
  }

  /** Nobody waits for it any more (V4). */
  get isOver(): boolean {
    return this.phase === "ended" || this.phase === "leftBehind"
  }

  /** Then whatever begins inside of it is no part of it. */
  get isDone(): boolean {
    return this.isOver || this.phase === "finished"
  }

  /** Has its handler ended, or is nobody waiting for it? Then it may ask for nothing more. */
  get hasEnded(): boolean {
    return this.answer !== undefined || this.phase === "ended"
  }

  /** Does a stop interrupt it now? */
  get canInterruptNow(): boolean {
    const { contract } = this.spec
    const hasCommitted =
      this.gate?.hasPassed === true && contract.effect !== "none" && contract.interruption === "beforeCommit"
    return isInterruptible(this.spec) && !hasCommitted
  }

  /** Informs the handler of its stop, and interrupts it where its contract allows. */
  tellToStop(reason: StopReason): void {
    this.signal.close(reason)
    if (this.phase === "ended" || !this.signal.tell()) return
    if (this.fiber !== undefined) keepValue(this.fiber, (exit) => (this.kept = exit))
    if (this.phase === "starting" || this.canInterruptNow) this.fiber?.interruptUnsafe()
  }
}

/** A promise is never interrupted, only signalled; a contract can say the same of an Effect. */
export const isInterruptible = ({ contract, tool }: CallSpec): boolean =>
  tool.drives === "effect" && (contract.effect === "none" || contract.interruption !== "never")
