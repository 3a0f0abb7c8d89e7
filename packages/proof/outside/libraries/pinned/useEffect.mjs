// Gives the whole process, the sweep included, the pinned version of Effect.
import { registerHooks } from "node:module"

registerHooks({
  resolve: (specifier, context, next) =>
    /^effect(\/|$)/.test(specifier)
      ? next(specifier.replace("effect", "effect-4.2.3"), { ...context, parentURL: import.meta.url })
      : next(specifier, context)
})
