/**
 * The object that a handler finds in `Attempt.Current`. The handler may call into another version of this package, so the view
 * hides the private state under the key of its layout. `data/layout.ts` has the rules.
 */
import type { Attempt as PublicAttempt } from "../../../Attempt.ts"
import type { Running } from "../../tool/running.ts"
import { callerKey, throwsOnAccess } from "../../data/layout.ts"

/** The members of the engine's attempt that tools use. */
export interface StableAttempt {
  readonly spec: {
    readonly idempotencyKey?: string | undefined
    readonly tool: { readonly contract: { readonly effect: string } }
  }
  unseenEnd: unknown
}

/** Passes each member on to the private state of the attempt. */
export class AttemptView<Caller extends Running & { readonly callingAttempt: StableAttempt }> implements Running {
  readonly [callerKey]: Caller

  constructor(caller: Caller) {
    this[callerKey] = caller
  }

  /** Every version recognises the attempt of an engine by this name. Older releases also read through it ("Older releases trip"). */
  get live(): object {
    return throwsOnAccess
  }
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
  get onBound(): Running["onBound"] {
    return this[callerKey].onBound
  }
  get spend(): Running["spend"] {
    return this[callerKey].spend
  }
  get progress(): Running["progress"] {
    return this[callerKey].progress
  }
  get guards(): number {
    return this[callerKey].guards
  }
  set guards(count: number) {
    this[callerKey].guards = count
  }
  get mayHoldGuard(): boolean {
    return this[callerKey].mayHoldGuard === true
  }
  set mayHoldGuard(mayHold: boolean) {
    this[callerKey].mayHoldGuard = mayHold
  }

  reach(): void {
    this[callerKey].reach()
  }
  refuseOldKey(): ReturnType<Running["refuseOldKey"]> {
    return this[callerKey].refuseOldKey()
  }
  isFenceOpen(): boolean {
    return this[callerKey].isFenceOpen()
  }
  parking(keepsPermits: boolean): ReturnType<Running["parking"]> {
    return this[callerKey].parking(keepsPermits)
  }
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
