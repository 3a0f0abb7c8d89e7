/**
 * Tells a fiber what encloses it: a `Fanout.atomic`, or a stored run. The scope lives apart from `atomic.ts`, because every
 * run must hide it from its handlers, undos and probes.
 */
import * as Context from "effect/Context"

export const CurrentAtomic: Context.Reference<{ readonly layout?: string } | undefined> = Context.Reference<
  { readonly layout?: string } | undefined
>("@toolscope/core/internal/Atomic", { defaultValue: () => undefined })

export const outsideAtomic = (services: Context.Context<never>): Context.Context<never> =>
  Context.get(services, CurrentAtomic) === undefined ? services : Context.add(services, CurrentAtomic, undefined)

/**
 * Set for all code that a stored run calls: handlers, undos, probes and question callbacks. A replay may skip that code,
 * so it must not use up the job's places. This is a service of its own, because such code may bring services that it
 * has captured in the job.
 */
export const IsInRun: Context.Reference<boolean> = Context.Reference<boolean>("@toolscope/core/internal/IsInRun", {
  defaultValue: () => false
})
