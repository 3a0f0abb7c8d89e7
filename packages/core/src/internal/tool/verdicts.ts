/**
 * Runs the rules of `authorize` for one call.
 *
 * - **Fail closed.** A rule that fails, takes too long or returns anything else denies the call.
 * - **The strictest wins.** From strictest to mildest: deny, ask a reviewer, ask the user, allow.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import type { Authorization, CallToAuthorize } from "../../Format.ts"
import { describeError } from "../data/json/json.ts"
import { warnOnce } from "../data/mistakes.ts"
import { exemptFromRules, type Rule } from "./rules.ts"

/** The answer of a *rule*: the application's function that allows a call, denies it, or asks for an approval. */
export type Verdict = Exclude<Authorization, string>

export const allowVerdict: Verdict = { decision: "allow" }

const Decision = Schema.Literals(["allow", "deny", "ask"])

// Refuse unknown keys: a misspelt `approver` would let users approve their own calls.
const decodeVerdict = Schema.decodeUnknownEffect(
  Schema.Struct({
    decision: Decision,
    reason: Schema.optional(Schema.String),
    approver: Schema.optional(Schema.Literal("reviewer"))
  }),
  { onExcessProperty: "error" }
)

const toVerdict = (answer: unknown): Effect.Effect<Verdict, TypeError> =>
  Effect.mapError(
    decodeVerdict(typeof answer === "string" ? { decision: answer } : answer),
    ({ message }) =>
      new TypeError(`return "allow", "deny", "ask" or { decision, reason, approver } from authorize: ${message}`)
  )

/** Calls a rule, which may return a value, a promise or an Effect. */
export const invokeRule = <R>(rule: Rule<R>, call: CallToAuthorize): Effect.Effect<Authorization, unknown, R> =>
  Effect.suspend(() => {
    const answer = rule(call)
    if (Effect.isEffect(answer)) return answer
    return Predicate.isPromiseLike(answer) ? Effect.promise(() => answer) : Effect.succeed(answer)
  })

/**
 * Fails after 30 seconds. The Effect runs in a detached fiber, so that a rule that ignores its interruption cannot hold
 * up its plan for ever.
 */
export const withRuleTimeout = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E | Error> =>
  Effect.acquireUseRelease(
    Effect.forkDetach(effect, { startImmediately: true }),
    (fiber): Effect.Effect<A, E | Error> =>
      fiber.pollUnsafe() ??
      Effect.timeoutOrElse(Fiber.join(fiber), {
        duration: "30 seconds",
        orElse: () => Effect.fail(new Error("no answer within 30 seconds"))
      }),
    (fiber) => Effect.sync(() => fiber.interruptUnsafe())
  )

/**
 * Denies a call whose rule has failed. The error may hold anything, so it goes only into a warning for the developer.
 */
export const denyAfterRuleFailure = (tool: string, cause: Cause.Cause<unknown>): Effect.Effect<Verdict> =>
  Effect.sync(() => {
    warnOnce(`authorize has failed for "${tool}", so the call is denied`, { cause })
    return { decision: "deny", reason: "the application could not decide whether this call may run" }
  })

const runRule = (rule: Rule, call: CallToAuthorize): Effect.Effect<Verdict, unknown> =>
  Effect.flatMap(withRuleTimeout(exemptFromRules(invokeRule(rule, call))), toVerdict)

const strictnessOf = ({ approver, decision }: Verdict): number =>
  ({ allow: 0, ask: approver === undefined ? 1 : 2, deny: 3 })[decision]

export const stricterVerdict = (a: Verdict, b: Verdict): Verdict => {
  if (strictnessOf(a) === strictnessOf(b)) return a.reason === undefined ? b : a
  return strictnessOf(a) > strictnessOf(b) ? a : b
}

export const evaluateRules = Effect.fnUntraced(function* (
  rules: ReadonlyArray<Rule>,
  call: CallToAuthorize
): Effect.fn.Return<Verdict> {
  let verdict = allowVerdict
  for (const rule of rules) {
    verdict = stricterVerdict(
      verdict,
      yield* Effect.catchCause(runRule(rule, call), (cause) => denyAfterRuleFailure(call.tool, cause))
    )
    if (verdict.decision === "deny") break
  }
  return verdict
})

/** The `needsApproval` of a tool can only ask, so its failure asks too. */
export const evaluateApprovalRule = (rule: Rule, call: CallToAuthorize): Effect.Effect<Verdict> =>
  Effect.catchCause(runRule(rule, call), (cause) =>
    Effect.sync(() => {
      warnOnce(`the approval rule for "${call.tool}" threw, so a person is asked`, { cause })
      return { decision: "ask", reason: `The approval rule failed: ${describeError(Cause.squash(cause))}` }
    })
  )
