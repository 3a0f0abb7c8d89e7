/**
 * A **question** to a person. A handler asks it with {@link ask}; an approval rule asks before a call starts.
 *
 * A call that waits for an answer holds no permit, and no timeout runs for it. Its siblings continue. If the call is
 * stopped, its question is withdrawn.
 *
 * @since 0.1.0
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { CallError, Denied } from "./CallError.ts"
import type { Question } from "./Format.ts"
import { type QuestionOptions, running } from "./internal/tool/running.ts"
import type { AnySchema, Value } from "./internal/data/codec.ts"

export type { Question } from "./Format.ts"
export type { QuestionOptions as Options } from "./internal/tool/running.ts"

/**
 * @since 0.1.0
 */
export const Json = Schema.Struct({
  id: Schema.String,
  runId: Schema.String,
  call: Schema.String,
  tool: Schema.String,
  kind: Schema.Literals(["question", "approval"]),
  prompt: Schema.String,
  schema: Schema.Json,
  params: Schema.optionalKey(Schema.Json),
  state: Schema.Literals(["open", "answered", "denied", "expired", "withdrawn"]),
  askedAt: Schema.Number,
  expiresAt: Schema.optionalKey(Schema.Number),
  by: Schema.optionalKey(Schema.String),
  answer: Schema.optionalKey(Schema.Json),
  reason: Schema.optionalKey(Schema.String)
}) satisfies Schema.Codec<Question>

/**
 * Asks a person and waits for the answer. If they refuse, or the question expires, the call ends here and its outcome
 * is `Denied`.
 *
 * Toolscope numbers the questions of a handler in the order in which it asks them. A further attempt, or a resume, gets
 * the earlier answers without asking again, so ask in the same order each time.
 *
 * After a stop, nothing is asked: the handler is interrupted here. Dies with a `CallError` (`ContractViolation`) if the
 * tool commits at start, because such a tool might act twice after a resume; see `mayHaveActed`. Dies outside of a handler.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan, Question } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 * import * as Schema from "effect/Schema"
 *
 * const room = Question.ask({ prompt: "Which room?", schema: Schema.Number })
 * const program = Effect.gen(function* () {
 *   const handle = yield* Fanout.start(Plan.effect(room, Contract.readOnly), { runId: "r" })
 *   yield* handle.onQuestion(({ id, prompt }) => {
 *     console.log(prompt) // => Which room?
 *     return handle.answer(id, 101)
 *   })
 *   return yield* handle.result
 * })
 * console.log(await Effect.runPromise(Effect.scoped(program))) // => 101
 * ```
 *
 * @since 0.1.0
 */
export const ask = <S extends AnySchema>(options: QuestionOptions<S>): Effect.Effect<Value<S>> =>
  Effect.flatMap(askResult(options), (answer) =>
    Result.isSuccess(answer) ? Effect.succeed(answer.success) : Effect.die(new CallError({ reason: answer.failure }))
  )

/**
 * Asks as {@link ask} does, but returns a refusal as a value, so that the handler can continue without an answer.
 *
 * @since 0.1.0
 */
export const askResult = <S extends AnySchema>(
  options: QuestionOptions<S>
): Effect.Effect<Result.Result<Value<S>, Denied>> => Effect.flatMap(running, (attempt) => attempt.ask(options)) as never
