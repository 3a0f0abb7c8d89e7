/**
 * The object that a handler finds in `Attempt.Current`. It only forwards to the engine's own object
 * (`steps/handlerApi.ts`).
 *
 * Why forward? An application may have installed two versions of this package, so a handler of ours may run a fan-out
 * of the other version. That version would misread our private state. So the state lies under `callerKey`, a symbol
 * that differs between versions. `data/layout.ts` has the details.
 *
 * Tools of other versions use these members, so none may be renamed. `Attempt.ts` and `tool/running.ts` document them
 * in full. A *guard* is code in front of a tool, such as a rate limit or a lock.
 */
import type { Attempt as PublicAttempt } from "../../../Attempt.ts"
import type { Running } from "../../tool/running.ts"
import { callerKey, throwsOnAccess } from "../../data/layout.ts"

/** The members of the engine's attempt that a tool of any version may use. Their names must never change. */
export interface StableAttempt {
  readonly spec: {
    readonly idempotencyKey?: string | undefined
    readonly tool: { readonly contract: { readonly effect: string } }
  }
  /** A tool sets this if its server may still run a request after the handler has ended. */
  unseenEnd: unknown
}

/** Passes each member on to the private state of the attempt. */
export class AttemptView<Caller extends Running & { readonly callingAttempt: StableAttempt }> implements Running {
  readonly [callerKey]: Caller

  constructor(caller: Caller) {
    this[callerKey] = caller
  }

  /**
   * Every version recognises an attempt of an engine by this member. Releases up to 0.11 also expect their private
   * state in it, so reading anything from it throws an error that names the two versions.
   */
  get live(): object {
    return throwsOnAccess
  }
  /** The stable part of the engine's attempt. Read it through {@link stablePartOf}. */
  get own(): StableAttempt {
    return this[callerKey].callingAttempt
  }

  get runId(): Running["runId"] {
    return this[callerKey].runId
  }
  get epoch(): Running["epoch"] {
    return this[callerKey].epoch
  }
  get call(): Running["call"] {
    return this[callerKey].call
  }
  get attempt(): Running["attempt"] {
    return this[callerKey].attempt
  }
  get idempotencyKey(): Running["idempotencyKey"] {
    return this[callerKey].idempotencyKey
  }
  get requestId(): Running["requestId"] {
    return this[callerKey].requestId
  }
  get signal(): Running["signal"] {
    return this[callerKey].signal
  }
  get owner(): Running["owner"] {
    return this[callerKey].owner
  }
  get isStored(): Running["isStored"] {
    return this[callerKey].isStored
  }
  get services(): Running["services"] {
    return this[callerKey].services
  }
  /** A function that says whether no guard holds the attempt back now. */
  get reached(): Running["reached"] {
    return this[callerKey].reached
  }
  get timedOut(): Running["timedOut"] {
    return this[callerKey].timedOut
  }
  get stopping(): Running["stopping"] {
    return this[callerKey].stopping
  }
  get onStop(): Running["onStop"] {
    return this[callerKey].onStop
  }
  /** Registers how to kill the handler's worker or process, shortly before the drain after a stop runs out. */
  get onBound(): Running["onBound"] {
    return this[callerKey].onBound
  }
  get spend(): Running["spend"] {
    return this[callerKey].spend
  }
  get progress(): Running["progress"] {
    return this[callerKey].progress
  }
  /** How many guards are holding the attempt back. */
  get guards(): number {
    return this[callerKey].guards
  }
  set guards(count: number) {
    this[callerKey].guards = count
  }
  /**
   * Set by a guard that has let the attempt through, and may have given it a lock. A later guard then lets the attempt
   * keep its permits while it waits, because the attempts that wait for that lock could otherwise take them all.
   */
  get mayHoldGuard(): boolean {
    return this[callerKey].mayHoldGuard === true
  }
  set mayHoldGuard(mayHold: boolean) {
    this[callerKey].mayHoldGuard = mayHold
  }

  /** Records that the attempt has passed all guards, and the tool's own code begins. */
  reach(): void {
    this[callerKey].reach()
  }
  /** Returns an error if the service may have forgotten the idempotency key of an earlier attempt, else `undefined`. */
  refuseOldKey(): ReturnType<Running["refuseOldKey"]> {
    return this[callerKey].refuseOldKey()
  }
  isFenceOpen(): boolean {
    return this[callerKey].isFenceOpen()
  }
  /** Returns the functions with which a guard makes the attempt wait, and continue. Absent after `reach`. */
  parking(keepsPermits: boolean): ReturnType<Running["parking"]> {
    return this[callerKey].parking(keepsPermits)
  }
  /** Returns the services of the run after `change`, with those of the attempt added on top. */
  servicesOver(...[change]: Parameters<Running["servicesOver"]>): ReturnType<Running["servicesOver"]> {
    return this[callerKey].servicesOver(change)
  }
  commit(...[forward, options]: Parameters<Running["commit"]>): ReturnType<Running["commit"]> {
    return this[callerKey].commit(forward, options)
  }
  ask(...[options]: Parameters<Running["ask"]>): ReturnType<Running["ask"]> {
    return this[callerKey].ask(options)
  }
}

/** The part of an attempt that tools use. Returns `undefined` for an attempt that no engine has made, as in a test. */
export const stablePartOf = (attempt: PublicAttempt | undefined): StableAttempt | undefined =>
  (attempt as { readonly own?: StableAttempt } | undefined)?.own
