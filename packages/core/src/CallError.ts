/**
 * Errors of a call that its tool does not declare. Toolscope makes them, not the tool.
 *
 * @category Errors
 * @since 0.1.0
 */
import * as Data from "effect/Data"
import { isFailureOfShellRun } from "./internal/data/commandOutput.ts"
import { isRefusal } from "./internal/data/refusal.ts"
import { findRequestedPause } from "./internal/data/clients/retryAfter.ts"
import { withoutUrlSecrets } from "./internal/data/secrets/urlSecrets.ts"

const TypeId = "~@toolscope/core/CallError"

/**
 * The attempt, or a commit that has its own `timeout`, did not answer in time.
 *
 * @category Errors
 * @since 0.1.0
 */
export class TimedOut extends Data.TaggedClass("TimedOut")<{ readonly millis: number }> {
  get message(): string {
    return `no answer within ${this.millis} ms`
  }
}

/**
 * The answer does not fit the `success` schema of the tool, commit or part, or that schema threw. Toolscope does not
 * use the answer. The tool may have done its work all the same.
 *
 * @category Errors
 * @since 0.1.0
 */
export class MalformedResult extends Data.TaggedClass("MalformedResult")<{
  readonly issues: ReadonlyArray<{ readonly pointer: string; readonly message: string }>
}> {
  get message(): string {
    return `malformed result: ${this.issues.map((i) => (i.pointer === "" ? i.message : `${i.pointer}: ${i.message}`)).join("; ")}`
  }
}

/**
 * The handler threw before it returned an Effect.
 *
 * @category Errors
 * @since 0.1.0
 */
export class Threw extends Data.TaggedClass("Threw")<{ readonly defect: unknown }> {
  get message(): string {
    return `the handler threw: ${describe(this.defect)}`
  }
}

/**
 * The handler died with an error that it does not declare.
 *
 * @category Errors
 * @since 0.1.0
 */
export class Defect extends Data.TaggedClass("Defect")<{ readonly defect: unknown }> {
  get message(): string {
    return `the handler died: ${describe(this.defect)}`
  }
}

/**
 * The promise of a `Tool.fromPromise` without `catch` was rejected, its `execute` threw, or a handler failed with a
 * `Refusal`.
 *
 * @category Errors
 * @since 0.1.0
 */
export class Rejected extends Data.TaggedClass("Rejected")<{ readonly error: unknown }> {
  get message(): string {
    if (isFailureOfShellRun(this.error) && this.error.message !== undefined) return this.error.message
    return isRefusal(this.error) ? this.error.message : `rejected: ${describe(this.error)}`
  }
}

/**
 * The handler interrupted itself. Nobody had stopped the call.
 *
 * @category Errors
 * @since 0.1.0
 */
export class Interrupted extends Data.TaggedClass("Interrupted") {
  get message(): string {
    return "the handler interrupted itself"
  }
}

/**
 * The schedule given to `retry` died, so no further attempt follows. `error` is the error of the last attempt.
 *
 * @category Errors
 * @since 0.1.0
 */
export class RetryDied extends Data.TaggedClass("RetryDied")<{ readonly defect: unknown; readonly error: unknown }> {
  get message(): string {
    return `the retry schedule died: ${describe(this.defect)} (the attempt had failed with: ${describe(this.error)})`
  }
}

/**
 * The journal refused the record that must precede an attempt or an effect, so neither started.
 *
 * @category Errors
 * @since 0.1.0
 */
export class JournalRefused extends Data.TaggedClass("JournalRefused")<{ readonly cause: string }> {
  get message(): string {
    return `not started, because the journal refused the record: ${this.cause}`
  }
}

/**
 * The handler did something that its contract rules out. Toolscope prevented it.
 *
 * - `readsOnly`: used `Commit.run`, but the contract says `effect: "none"`
 * - `commitsAtStart`: used `Commit.run`, but the contract does not say `commit: "marked"`
 * - `undoIsMissing`: passed no `compensate` to `Commit.run`, but the contract says `compensate: "atCommit"`
 * - `hasEnded`: used `Commit.run` or asked after its attempt had ended, in a detached fiber or a finalizer
 * - `asks`: asked a person, but the tool commits at start
 * - `asksAtGate`: asked a person inside `Commit.run`
 * - `commitsAtGate`: used `Commit.run` inside `Commit.run`
 * - `commitsInComposite`: used `Commit.run` in a composite tool
 * - `commitsInAtomic`: used `Commit.run` inside `Fanout.atomic`, which undoes only the calls of fan-outs
 * - `anotherPath`: ran again in a stored session, left out a stored commit, and then made another commit in its place
 *
 * @category Errors
 * @since 0.1.0
 */
export class ContractViolation extends Data.TaggedClass("ContractViolation")<{
  readonly rule: keyof typeof violations
}> {
  get message(): string {
    return `the handler broke its contract: ${violations[this.rule]}`
  }
}

const violations = {
  readsOnly: 'it committed an effect, but the contract says effect "none": correct the contract',
  commitsAtStart: 'it committed an effect at the gate, but the contract says commit "atStart": set commit to "marked"',
  undoIsMissing: 'the contract says compensate "atCommit", but this commit has no compensate: add one',
  hasEnded:
    "it committed or asked after its attempt had ended: wait for everything that the handler starts, and do neither in a finalizer",
  asks: 'it asked a question, but may already have acted: set commit to "marked", or ask before the call',
  asksAtGate: "it asked a question inside the gate: ask before it commits",
  commitsAtGate: "it nested one commit inside another: finish the first commit before starting the second",
  commitsInComposite:
    "it committed an effect, but a tool made of tools acts only through its tools: make the effect a tool, and list it",
  commitsInAtomic:
    "it committed an effect inside an atomic scope, which undoes only calls: make the effect a tool, or commit outside the scope",
  anotherPath:
    "it took a different path on replay, so this commit would get another commit's result: if a lookup decides which commits run, wrap it in a step or a commit"
} as const

/**
 * Too many attempts wait for a permit of the session, the tool or the resource. The call did not start. The option
 * `limits.waiting` of the session limits the queue.
 *
 * @category Errors
 * @since 0.1.0
 */
export class Overloaded extends Data.TaggedClass("Overloaded")<{ readonly waiting: number }> {
  get message(): string {
    return `permit queue is full (${this.waiting} attempts waiting): start fewer calls, or raise limits.waiting`
  }
}

/**
 * The call did not start, because a model may be repeating a write, and nobody could be asked. A warning tells the
 * developer what would let it run.
 *
 * - A composite tool is held back as a whole if running it again would repeat its other writes.
 * - A tool without a contract or an approval is held back only after a call that gave no answer at all.
 * - `holdRepeats: false`, or `toolscope mcp --allow-repeats`, switches the rule off, except within one program.
 * - A tool with `once` has a rule of its own: see `Contract.once`. Nobody is asked about it.
 *
 * In these cases, a person is asked instead:
 *
 * | in | a person is asked |
 * | --- | --- |
 * | the `Chat` service, `createChats` | always, unless a callback answers the chat's questions. The browser also gets the warning as text |
 * | an agent | on the terminal, with `holdRepeats: "ask"`, or if its `Questions.Policy` has `asksRepeats: true` |
 * | `AiTools.conversation` | with `holdRepeats: "ask"` |
 * | the AI SDK adapter | with `holdRepeats: "ask"`, in an approval of the AI SDK |
 * | any adapter | through `onRepeat: (question) => …`. Show `question.warning`, and return `true` to approve |
 * | the gateway | if the host can ask its user. Otherwise it refuses only the first duplicate, and tells the model to ask |
 *
 * One approval allows one call, and a chat message such as "yes, try again" is no approval. After the approval,
 * Toolscope checks once more, and refuses the call if another such write may have happened meanwhile. If an agent's
 * tool needs an approval anyway, that question gets the `warning`. An approval of the AI SDK gets it only with
 * `holdRepeats: "ask"`.
 *
 * If you find out in your own way whether the write happened, record that with `Inbox.close`. Without a log, call
 * `Agent.closeDoubt(session, key, "notHappened")`, or an adapter's `closeDoubt(key, "notHappened")`. The key is in the
 * `effects` of the call's report.
 *
 * Nobody can be asked in an `Effect.retry` around a call, or in a promise session whose plans have `author: "model"`.
 * So there, only a write that may have happened counts, and the first row that fits decides. Other plans of your own
 * code are never held back.
 *
 * | the next call | |
 * | --- | --- |
 * | has the same `idempotencyKey` | runs |
 * | is `final`, with any parameters | is blocked, because the earlier scope has kept its bookings |
 * | is keyed and equal, and the write was not undone | runs under the earlier key |
 * | repeats that write in any other way | is blocked until a probe or the inbox clears it |
 *
 * A tool that is idempotent or has `holdRepeats: false` is never blocked. Once a person has decided, run the plan outside the retry, or without `author`.
 *
 * A retry finds the write through the last error and its causes, and in a job also by its `identity`. If `Effect.timeout`
 * or `mapError` has replaced that error, it looks at the calls that ended in the last second of the try. Those lend their key only to a
 * call with an `identity`. A retry can still pay twice if its error is no `Error`, or if the try went on after the write.
 *
 * @category Errors
 * @since 0.3.0
 */
export class RepeatRefused extends Data.TaggedClass("RepeatRefused")<{
  /** The idempotency key of the earlier write, and when its call began, in milliseconds since 1970. For another owner: `""` and 0. */
  readonly key: string
  readonly at: number
  /** Whether the earlier write is known to be in effect. */
  readonly hasHappened: boolean
  /**
   * The message. Absent in the refusals that release 0.3 has stored.
   *
   * @since 0.4.0
   */
  readonly why?: string
}> {
  get message(): string {
    if (this.why !== undefined) return this.why
    const fate = this.hasHappened ? "has already happened" : "may already have happened"
    return `an equal call ${fate}: tell the person, and ask whether to make it a second time`
  }
}

/**
 * The call has side effects and did not start, because another child run of its caller, or an earlier turn of its
 * agent, has left a write behind that may still act.
 *
 * @category Errors
 * @since 0.2.0
 */
export class WriteBlocked extends Data.TaggedClass("WriteBlocked")<{
  /** The path of the call that was left behind, and its tool. */
  readonly call: string
  readonly tool: string
  /**
   * Only if an earlier turn has left that call behind: its id in the quarantine.
   *
   * @since 0.5.0
   */
  readonly leftBehind?: string
}> {
  get message(): string {
    return `the earlier call ${this.call} (${this.tool}) was left behind and may still have side effects: try again once it has ended`
  }
}

/**
 * A person or a rule of `authorize` refused, or nobody answered before the question expired.
 *
 * @category Errors
 * @since 0.1.0
 */
export class Denied extends Data.TaggedClass("Denied")<{
  /** Whether nobody answered in time. */
  readonly expired: boolean
  /** The person who refused, if they gave a name. */
  readonly by?: string
  readonly why?: string
}> {
  get message(): string {
    const by = this.by === undefined ? "" : ` by ${this.by}`
    return `denied${by}${this.why === undefined ? "" : `: ${this.why}`}`
  }
}

/**
 * After a resume, the handler came to an effect that may already have happened, and its contract forbids repeating it.
 * Look the effect up by its key.
 *
 * If the call can be undone, Toolscope then stops its child runs and undoes it. Further commits die with this error. The
 * call fails even if the handler catches that, and is not retried.
 *
 * @category Errors
 * @since 0.1.0
 */
export class NotRepeated extends Data.TaggedClass("NotRepeated")<{
  readonly key: string
  /**
   * Present if a keyed contract would allow the duplicate, but the key is older than its `keyLasts`. This also ends a retry.
   *
   * @since 0.8.0
   */
  readonly isKeyTooOld?: true
}> {
  get message(): string {
    if (this.isKeyTooOld === true)
      return `effect ${this.key} may already have happened, and its key is older than the contract's keyLasts, so it was not sent again: look it up by its key`
    return `effect ${this.key} may already have happened, and the contract forbids repeating it: look it up by its key`
  }
}

/**
 * The process of the call ended before the tool answered, and the contract forbids running the tool again. The call has failed if nothing remains of
 * what it did, and is `Unknown` otherwise.
 *
 * @category Errors
 * @since 0.1.0
 */
export class ProcessEnded extends Data.TaggedClass("ProcessEnded") {
  get message(): string {
    return "the process ended before the tool answered, and the contract forbids running it again: look at its effects"
  }
}

/**
 * The attempt ended before it reached the tool: a guard, such as a rate limit or an open circuit, held it back. Nothing
 * happened, whatever the contract says.
 *
 * `why` must read the same each time. `retryAfterMillis` says how long a retry is pointless, if that is known. `error`
 * can hold the original error.
 *
 * A guard fails with this reason. A handler may also use it, if it vouches that nothing happened: wrap it in a
 * `CallError`, and use `Effect.die`, or `throw` in a promise tool.
 *
 * For an attempt that a guard has held back:
 *
 * - It counts in a budget's `attempts`, costs nothing else, and does not count towards a loop.
 * - A retry may follow if the contract allows retries at all. The retry waits for `retryAfterMillis`, unless that is
 *   too long.
 * - A handover leaves a waiting attempt to the next owner. After a crash, an attempt that waited for a rate limit has
 *   done nothing. One in a guard of your own counts as running, because the log does not record that wait.
 * - A handler that runs again must pass its guards again. If one refuses, the call fails, or is `Unknown` if it had
 *   committed. So do not use `onExceeded: "fail"` for a tool that asks questions.
 *
 * @category Errors
 * @since 0.1.0
 */
export class NotReached extends Data.TaggedClass("NotReached")<{
  readonly why: string
  readonly retryAfterMillis?: number
  readonly error?: unknown
}> {
  get message(): string {
    return `not reached, nothing happened: ${this.why}`
  }
}

/**
 * The handler of a composite tool let the failure of one of its fan-outs through. The `calls` in the report of the
 * call say what happened before.
 *
 * @category Errors
 * @since 0.2.0
 */
export class InnerFailed extends Data.TaggedClass("InnerFailed")<{
  readonly why: string
  /** Present if the plan of that fan-out was refused. */
  readonly faults?: ReadonlyArray<{ readonly _tag: string; readonly pointer: string; readonly message: string }>
}> {
  get message(): string {
    return `a call inside it failed: ${this.why}`
  }
}

/**
 * @since 0.1.0
 */
export type Reason =
  | TimedOut
  | MalformedResult
  | Threw
  | Defect
  | Rejected
  | Interrupted
  | RetryDied
  | JournalRefused
  | ContractViolation
  | Overloaded
  | WriteBlocked
  | RepeatRefused
  | Denied
  | NotRepeated
  | ProcessEnded
  | NotReached
  | InnerFailed

/**
 * A call failed for another reason than an error that its tool declares. Match on `reason._tag`. If the handler, or
 * another function of yours, threw or rejected, `cause` is the original error with its stack.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const slow = Plan.settled(Plan.effect(Effect.never, Contract.readOnly, { timeout: "20 millis" }))
 * const outcome = await Effect.runPromise(Fanout.run(slow))
 * if (outcome._tag === "Failed") console.log(outcome.error.reason._tag, "-", outcome.error.message)
 * // => TimedOut - no answer within 20 ms
 * ```
 *
 * @category Errors
 * @since 0.1.0
 */
export class CallError extends Data.TaggedError("CallError")<{ readonly reason: Reason }> {
  constructor(fields: { readonly reason: Reason }) {
    super(fields)
    setCause(this, originalErrorOf(fields.reason))
  }
  /** Recognises errors that another copy of this package made. */
  get [TypeId](): typeof TypeId {
    return TypeId
  }
  override get message(): string {
    return withoutUrlSecrets(this.reason.message)
  }
}

/**
 * Whether a value is a {@link CallError}, also one from another copy of this package.
 *
 * @category Guards
 * @since 0.1.0
 */
export const isCallError = (u: unknown): u is CallError => {
  try {
    return typeof u === "object" && u !== null && TypeId in u && u[TypeId] === TypeId
  } catch {
    // a foreign error may trap every access
    return false
  }
}

/**
 * Did a guard of this process, such as an open circuit, hold the attempt back? Then the service was not asked.
 *
 * @category Guards
 * @since 0.1.0
 */
export const isHeldBack = (error: unknown): boolean =>
  isCallError(error) && error.reason._tag === "NotReached" && error.reason.error === undefined

/**
 * How many milliseconds an error asks to wait before the next attempt, or 0. Reads `retryAfterMillis`, or a duration
 * `retryAfter`, of the error, of its `reason`, or of what a promise was rejected with. Otherwise reads the header
 * `Retry-After` in a client's error or its causes, and then a plain `retryAfter`, which has seconds as that header does.
 *
 * @example
 * ```ts
 * import { CallError } from "@toolscope/core"
 *
 * const busy = Object.assign(new Error("busy"), { retryAfterMillis: 3_000 })
 * console.log(CallError.retryAfterMillis(busy)) // => 3000
 * ```
 *
 * @category Getters
 * @since 0.1.0
 */
export const retryAfterMillis = (error: unknown): number => findRequestedPause(error, Date.now())

const originalErrorOf = (reason: Reason): unknown =>
  "defect" in reason ? reason.defect : "error" in reason ? reason.error : undefined

/**
 * Sets the `cause` of an error as JavaScript does: not enumerable, and absent if there is none.
 *
 * @internal
 */
export const setCause = (error: Error, cause: unknown): void => {
  if (cause !== undefined) Object.defineProperty(error, "cause", { value: cause, configurable: true, writable: true })
}

/**
 * Shows a thrown value on one line.
 *
 * @internal
 */
export const describe = (u: unknown): string => withoutUrlSecrets(describeUnmasked(u))

const describeUnmasked = (u: unknown): string => {
  try {
    if (u instanceof Error) return `${u.name}: ${u.message}`
    // some clients reject with plain objects, which `String` shows as [object Object]
    const { message } = Object(u) as { readonly message?: unknown }
    const text = String(u)
    return text === "[object Object]" && typeof message === "string" && message !== "" ? message : text
  } catch {
    return "something that cannot be shown"
  }
}
