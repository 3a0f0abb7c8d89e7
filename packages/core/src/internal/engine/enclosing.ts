/**
 * Tells a fiber which `Fanout.atomic` encloses it. This lives apart from `atomic.ts`, because every run must hide the
 * scope from its handlers, undos and probes.
 */
import * as Context from "effect/Context"

export const CurrentAtomic: Context.Reference<object | undefined> = Context.Reference<object | undefined>(
  "@toolscope/core/internal/Atomic",
  { defaultValue: () => undefined }
)

export const outsideAtomic = (services: Context.Context<never>): Context.Context<never> =>
  Context.get(services, CurrentAtomic) === undefined ? services : Context.add(services, CurrentAtomic, undefined)
