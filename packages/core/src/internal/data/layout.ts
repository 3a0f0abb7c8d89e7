/**
 * Keeps two versions of this package in one process away from each other's private state. Both use the same context keys, so
 * each finds the attempts, jobs and scopes of the other.
 *
 * A **layout** is the shape of that state in one version. A **mark** is a service that tells which layout has made the
 * state around a fiber.
 *
 * - **Equal layouts share.** Two copies of one version read each other's state. So keys are strings or registered symbols.
 * - **Other layouts are refused.** A fan-out, session or job never begins inside the state of another layout. Ignoring that state
 *   would lose its approvals, budgets and undos. `engine/steps/otherVersion.ts` finds it. No plan runs the tool of another layout.
 * - **Older releases trip.** Releases up to 0.11 check no layout. Where they expect private state, they find `throwsOnAccess`.
 */
import * as Context from "effect/Context"
import type * as Fiber from "effect/Fiber"

/** Names the shape of `LiveRun`, `Job` and all that they hold. Every minor release may change that shape, so it changes this name. */
export const layout: string = "0.15"

/** The key under which an `AttemptView` holds its private state. */
export const callerKey: unique symbol = Symbol.for(`@toolscope/core/Attempt/${layout}`)

export const twoCopiesAdvice =
  "two copies of @toolscope/core: install one version (see npm ls @toolscope/core), and bundle all @toolscope packages or none"

export const twoCopiesMessage: string = `this plan and the call around it use ${twoCopiesAdvice}`

export const refuseOtherVersion = (): never => {
  throw new Error(twoCopiesMessage)
}

/** Throws when any member is read, which stops a release that checks no layout ("Older releases trip"). */
export const throwsOnAccess: object = new Proxy({}, { get: refuseOtherVersion })

/** An older release takes this for a job, whose members it reads before it begins any fan-out, session or job. */
class Mark {
  readonly layout = layout

  get engine(): object {
    return throwsOnAccess
  }
  get places(): object {
    return throwsOnAccess
  }
  get session(): object {
    return throwsOnAccess
  }
}

/** Releases up to 0.11 keep their job under this key, and that job has no `layout`. */
const CurrentMark = Context.Reference<{ readonly layout?: string } | undefined>("@toolscope/core/Program", {
  defaultValue: () => undefined
})

const mark = new Mark()

/** Tells other versions that these services hold private state: a job, an atomic scope, or the turn or limits of an agent. */
export const withLayoutMark = <R>(services: Context.Context<R>): Context.Context<R> =>
  Context.add(services, CurrentMark, mark)

export const hasOtherLayout = (state: { readonly layout?: string } | undefined): boolean =>
  state !== undefined && state.layout !== layout

/** Whether another version has marked the services of this fiber. The job of an older release counts as its mark. */
export const isMarkedByOtherVersion = (fiber: Fiber.Fiber<unknown, unknown>): boolean =>
  hasOtherLayout(fiber.getRef(CurrentMark))
