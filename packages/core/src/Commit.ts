/**
 * A **commit** is a request that a handler wraps in {@link run}. A tool with `commit: "marked"` in its contract may
 * change the world only inside its commits.
 *
 * If the call is stopped before its first commit, nothing has happened, and the outcome is `Cancelled`. Once a commit
 * has begun, the report says whether its write happened, was undone, or is unknown.
 *
 * ## How a stopped call ends
 *
 * Choose the row by what the call was doing, and the column by the kind of tool. Each cell gives the outcome, then the
 * state of the effect. "Unmarked" and "marked" say whether the contract has `commit: "marked"`. "Undone" means that the
 * tool has a `compensate` and the call is in an `atomic`. A test checks every cell, for every source of a stop.
 *
 * The call is **stopped** while it …
 *
 * <!-- stopped -->
 *
 * | | reads only | unmarked | unmarked, undone | marked | marked, undone | marked, `anywhere` |
 * | --- | --- | --- | --- | --- | --- | --- |
 * | waits for a permit | Skipped | Skipped | Skipped | Skipped | Skipped | Skipped |
 * | runs, before any commit | Cancelled | Unknown, unknown | Succeeded, compensated | Cancelled | Cancelled | Cancelled |
 * | runs, inside its commit | – | – | – | Succeeded, committed | Succeeded, compensated | Unknown, committed |
 * | runs, after its commit | – | – | – | Succeeded, committed | Succeeded, compensated | Unknown, committed |
 * | waits between two attempts | Cancelled | Unknown, unknown | Cancelled, compensated | Unknown, committed | Cancelled, compensated | Unknown, committed |
 * | ignores the stop, before any commit | Cancelled, left behind | Unknown, unknown, left behind | Unknown, unknown, left behind | Cancelled, left behind | Cancelled, left behind | Cancelled, left behind |
 * | ignores the stop, inside its commit | – | – | – | Unknown, unknown, left behind | Unknown, unknown, left behind | Unknown, unknown, left behind |
 *
 * An attempt **times out** while it …
 *
 * <!-- timed out -->
 *
 * | | reads only | unmarked | unmarked, undone | marked | marked, undone | marked, `anywhere` |
 * | --- | --- | --- | --- | --- | --- | --- |
 * | runs, before any commit | Failed | Unknown, unknown | Failed, compensated | Failed | Failed | Failed |
 * | runs, inside its commit | – | – | – | Succeeded, committed | Succeeded, compensated | Unknown, committed |
 * | runs, after its commit | – | – | – | Succeeded, committed | Succeeded, compensated | Unknown, committed |
 * | ignores the stop, before any commit | Failed, left behind | Unknown, unknown, left behind | Unknown, unknown, left behind | Failed, left behind | Failed, left behind | Failed, left behind |
 * | ignores the stop, inside its commit | – | – | – | Unknown, unknown, left behind | Unknown, unknown, left behind | Unknown, unknown, left behind |
 *
 * - A `Succeeded` call in these tables returned its result after the stop, so its `used` is `false`.
 * - A stopped, unmarked write that will be undone gets nine tenths of `drain` to return. After that, it is `Cancelled`.
 * - A promise that rejects because its signal was aborted counts as a call without a result, not as a failure of the
 *   tool.
 * - An error after the stop is reported as `afterStop`. If that error means "nothing", an unmarked tool is
 *   `Cancelled`.
 *
 * ## How a failed call ends
 *
 * | the tool | reads only | unmarked | marked |
 * | --- | --- | --- | --- |
 * | fails with a typed error, or is a promise tool that throws | `Failed` | `Failed`; the side effect is `unknown`, unless the error is a `Refusal`, or `failure` says "nothing" for it | `Failed` |
 * | returns a malformed value, or its `success` schema throws | `Failed` | `Failed`; the side effect is `unknown` | `Failed` |
 * | is an Effect that throws, dies or interrupts itself | `Failed` | `Unknown`; the side effect is `unknown` | `Unknown` if a write happened or may have happened, else `Failed` |
 *
 * @category Define tools
 * @since 0.1.0
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { CallError, MalformedResult } from "./CallError.ts"
import type { Done } from "./Contract.ts"
import * as codec from "./internal/data/json/codec.ts"
import * as RequestId from "./internal/data/requestId.ts"
import { type CommitOptions, type CommitEffect, type Running, currentRunningAttempt } from "./internal/tool/running.ts"

export type { CommitOptions as Options } from "./internal/tool/running.ts"

/**
 * Runs the effect that changes the world, unless the call has been stopped.
 *
 * - After a stop, `effect` never starts. The handler is interrupted here instead.
 * - Once `effect` has started, nothing interrupts it except its own `timeout`.
 * - The report lists it: `committed` if it succeeded, otherwise `unknown`, unless a `probe` or the `failure` of the
 *   contract says that nothing happened.
 *
 * `effect` gets an idempotency key, made of the run id, the id of the call, and a number that counts the commits of the
 * attempt from 0. All attempts get the same keys, so a handler must commit in the same order each time.
 * If the call may be retried, do not commit from parallel branches whose order depends on timing.
 *
 * A job adds a random part to the key. If the call sets `idempotencyKey`, the first commit uses that key,
 * and further ones add their number. Send {@link requestIdOf} of the key to the service.
 *
 * A transaction belongs inside one handler, and inside its commit:
 * `Commit.run((key) => sql.withTransaction(…), { compensate })`. Otherwise an undo may fail with
 * `the transaction has already ended`.
 *
 * | a transaction around | gives |
 * | --- | --- |
 * | `Session.run` with a log | a `LogError`, before anything starts |
 * | a write, in the code of a job or its composite tools | a `PlanError` |
 * | a commit, a question or a child run, on the log's SQLite file | an error at once, because the transaction would block the log |
 * | a commit, a question or a child run, on another database | no error. The commit's write counts as `committed` only once the transaction commits; after a rollback, it is reported as a write that may have happened. In a child run's report, `committed` means "written in your transaction" |
 * | a fan-out without a log | a report in which `committed` means "written in your transaction". Discard it if you roll back |
 *
 * Fails as `effect` fails. Dies with a `CallError` if the handler breaks its contract (`ContractViolation`), if the
 * journal refuses (`JournalRefused`), if `effect` exceeds its `timeout` (`TimedOut`), or if its value does not fit
 * `success` (`MalformedResult`). Dies outside of a handler.
 *
 * The `rule` of a `ContractViolation` says what the handler did. With `hasEnded`, the outcome of the call is already
 * final. A violation in a finalizer appears as `cleanup` in the report, and one in a detached fiber only in the
 * journal.
 *
 * In a `Program`, a handler whose last commit has failed in an outage runs again later, as after a crash, and sends that commit again once that is safe.
 * The job waits only if that handler has made no further commit or call after the failure. A probe supplies no value, so give a commit
 * without one `success: Schema.Void`. Otherwise an operator must supply it.
 *
 * A probe passed to `Commit.run` is not called after a crash. An undo passed there is recovered only if the handler
 * runs again and reaches that commit before a stop; otherwise the report says `compensationFailed`.
 *
 * A handler that runs again must make the same commits in the same order. Toolscope notices only some mistakes. If a
 * handler omits a stored commit or question, later results wait as long as the first run took to get there, plus up to
 * ten seconds; that counts towards `totalTimeout`, but not `timeout`. Another commit in its place is refused as
 * `anotherPath`, and another step or child run fails with `Diverged`.
 *
 * @example
 * ```ts
 * import { Commit, Contract, Fanout, Plan } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const bookings = new Map<string, string>()
 * const book = (room: string) =>
 *   Commit.run((key) => Effect.sync(() => bookings.set(key, room)), {
 *     compensate: ({ key }) => Effect.sync(() => bookings.delete(key))
 *   })
 * const contract = Contract.compensable({ compensate: "atCommit" })
 * const plan = Plan.effect(Effect.andThen(book("101"), book("102")), contract)
 * await Effect.runPromise(Fanout.run(plan, { runId: "r" }))
 * console.log([...bookings.keys()]) // => [ 'r/#0', 'r/#1' ]
 * ```
 *
 * @category In a handler
 * @since 0.1.0
 */
export const run = <A, E, R, RUndo = never, RProbe = never>(
  effect: Effect.Effect<A, E, R> | ((key: string) => Effect.Effect<A, E, R>),
  options: CommitOptions<A, RUndo, RProbe> = {}
): Effect.Effect<A, E, R | NoInfer<RUndo> | NoInfer<RProbe>> =>
  Effect.flatMap(currentRunningAttempt, (attempt) => {
    const write: CommitEffect = (key) => (Effect.isEffect(effect) ? effect : effect(key)) as never
    return options.success === undefined
      ? attempt.commit(write, options)
      : commitEncoded(attempt, write, options, codec.compileOrThrow(options.success))
  })

/**
 * The `requestId` of an idempotency key: a UUID that follows from the key alone. Use it for the key that {@link run} passes to its effect.
 *
 * @example
 * ```ts
 * import { Commit } from "@toolscope/core"
 *
 * console.log(Commit.requestIdOf("abc")) // => ba7816bf-8f01-4fea-8141-40de5dae2223
 * ```
 *
 * @category In a handler
 * @since 0.4.0
 */
export const requestIdOf = (key: string): string => RequestId.requestIdOf(key)

/** Passes only the encoded value through the commit, so that the first run and a replay decode the same JSON. */
const commitEncoded = (
  attempt: Running,
  write: CommitEffect,
  { compensate, ...options }: CommitOptions<any, any, any>,
  { decode, encode }: codec.Codec
): Effect.Effect<any, any> => {
  // stays `undefined` if the write does not run, as when a replay returns its stored value
  let encoded: codec.Checked<unknown> | undefined
  // the write has happened even if its value is malformed, so the effect must still succeed
  const writeAndEncode: CommitEffect = (...args) =>
    Effect.map(write(...args), (value) => Result.getOrUndefined((encoded = encode(value))))
  const withDecodedValue = (done: Done) => ({
    ...done,
    value: Option.flatMap(done.value, (json) => Result.getSuccess(decode(json)))
  })
  const undoOption = compensate && { compensate: (done: Done) => compensate(withDecodedValue(done)) }
  return Effect.flatMap(attempt.commit(writeAndEncode, { ...options, ...undoOption }), (json) =>
    Result.match(Result.flatMap(encoded ?? Result.succeed(json), decode), {
      onSuccess: Effect.succeed,
      onFailure: (issues) => Effect.die(new CallError({ reason: new MalformedResult({ issues }) }))
    })
  )
}

export type {
  /**
   * The facts about an effect that its undo and its probe receive.
   *
   * @since 0.1.0
   */
  Done
}
