import * as Core from "@toolscope/core/Refusal"

/**
 * @since 0.5.0
 */
export interface Refusal extends Error {
  readonly _tag: "Refusal"
}

/**
 * Says that a call has changed nothing, under any contract. A model reads just its message, and may call again. Nobody
 * is paged. It speaks only for its own attempt: not for an earlier commit, a child call, or a caller that lets it through.
 *
 * @example
 * ```ts
 * import { call, contract, Refusal, run, tool } from "@toolscope/promise"
 *
 * const mail = tool({
 *   name: "mail",
 *   contract: contract.irreversible,
 *   execute: () => Promise.reject(new Refusal("No such address"))
 * })
 * const { effects, error } = (await run(call(mail))).calls[0]!
 * console.log(error?.message, effects) // => No such address []
 * ```
 *
 * @category Define tools
 * @since 0.5.0
 */
export const Refusal: new (message: string, options?: { readonly cause?: unknown }) => Refusal = Core.Refusal
