/**
 * One decision before every call: allow it, deny it, or ask a person. A rule covers the calls at every depth, and of several
 * rules the strictest wins. Pass one as the option `authorize`, or provide it to a whole service with {@link layer}.
 *
 * @since 0.4.0
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { type Rule, withRule } from "./internal/tool/rules.ts"
import { answerOf } from "./internal/tool/verdicts.ts"

export type { Authorization, CallToAuthorize as Call } from "./Format.ts"
export type { Rule } from "./internal/tool/rules.ts"

/**
 * Adds a rule to those that apply already. The rule gets the services of this layer, unless the call has nearer ones.
 *
 * @example
 * ```ts
 * import { Authorize, Contract, Fanout, Plan, Tool } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const Wipe = Tool.make("wipe", { contract: Contract.irreversible, handler: () => Effect.void })
 * const OnlyReads = Authorize.layer(({ contract }) => (contract.effect === "none" ? "allow" : "deny"))
 *
 * const outcome = await Fanout.run(Plan.settled(Plan.call(Wipe))).pipe(Effect.provide(OnlyReads), Effect.runPromise)
 * console.log(outcome._tag) // => Denied
 * ```
 *
 * @since 0.4.0
 */
export const layer = <R = never>(rule: Rule<R>): Layer.Layer<never, never, R> => {
  if (typeof rule !== "function")
    throw new TypeError(`Authorize.layer: the rule must be a function, got ${typeof rule}`)
  return Layer.effectContext(
    Effect.map(Effect.context<R>(), (own) =>
      withRule(Context.empty(), (call) =>
        Effect.updateContext(answerOf(rule, call), (nearer: Context.Context<never>) => Context.merge(own, nearer))
      )
    )
  )
}
