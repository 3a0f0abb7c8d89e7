/**
 * The error with which a handler says that nothing has happened.
 *
 * - **Only for its own attempt.** A refusal leaves its attempt as a copy that is marked as passed on. A caller may have
 *   acted before it lets that copy through.
 */
import * as Data from "effect/Data"

const TypeId = "~@toolscope/core/Refusal"

/**
 * Says that a call has changed nothing, under any contract. Throw it, or fail with it: it needs no declaration in
 * `failure`. A model reads just its message, and may call again. Nobody is paged.
 *
 * It speaks only for its own attempt: not for an earlier commit, a child call, or a caller that lets it through. The
 * call fails with a `CallError` (`Rejected`), whose `cause` is a `Refusal` with this message and stack.
 *
 * A refusal is no declared error, so `Effect.catchTag("Refusal", …)` never sees it. Catch the `FanoutError`, and look at the
 * `cause` of `reason.calls[0].error`.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan, Refusal, Tool } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const Mail = Tool.make("mail", {
 *   contract: Contract.irreversible,
 *   handler: () => Effect.fail(new Refusal("No such address"))
 * })
 * const error = await Effect.runPromise(Effect.flip(Fanout.run(Plan.call(Mail))))
 * if (error._tag === "FanoutError") console.log(error.report.calls[0]!.effects) // => []
 * ```
 *
 * @category Define tools
 * @since 0.5.0
 */
export class Refusal extends Data.TaggedError("Refusal")<{ readonly message: string; readonly cause?: unknown }> {
  constructor(message: string, options?: { readonly cause?: unknown }) {
    super({ ...options, message })
  }
  /** Applications have errors of this name, and two copies of this package have two classes. */
  get [TypeId](): string {
    return "own"
  }
}

const readBrand = (u: unknown): unknown => {
  try {
    return (Object(u) as Partial<Refusal>)[TypeId]
  } catch {
    // a foreign error may trap every access
    return undefined
  }
}

export const isOwnRefusal = (u: unknown): boolean => readBrand(u) === "own"

export const isRefusal = (u: unknown): u is Refusal => isOwnRefusal(u) || readBrand(u) === "passedOn"

/**
 * Marks a refusal that leaves its attempt, so that it no longer proves that nothing happened ("Only for its own
 * attempt"). Makes a copy, because many calls may share one refusal.
 */
export const copyAsPassedOn = (refusal: Refusal): Refusal => {
  const copy = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(refusal) as object) as Refusal
  return Object.defineProperties(copy, {
    ...Object.getOwnPropertyDescriptors<Error>(refusal),
    message: { value: refusal.message, configurable: true, writable: true },
    stack: { value: refusal.stack, configurable: true, writable: true },
    [TypeId]: { value: "passedOn" }
  })
}
