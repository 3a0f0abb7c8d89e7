/**
 * A runner adapts a tool layer to the eval: it runs the calls of one turn and claims how each call ended.
 *
 * A runner measures nothing. Its tools record what they really did in a ledger of their own. Every scenario runs in a new process, so scenarios
 * never share the state of a runner's module.
 *
 * @category Run the eval
 * @since 0.1.0
 */

/**
 * A capability beyond running and aborting calls. A scenario that needs a missing capability is `n/a`, not failed.
 *
 * - `timeout`, `retry`: applied per call, as its tool declares
 * - `concurrency`: limits how many calls of a turn run at the same time
 * - `questions`: a tool that needs an approval waits for it; requires {@link Runner.resume}
 * - `partialAnswers`: the caller may answer some of several questions now and the others later
 * - `budget`: a budget ends a planner that repeats the same plan for ever; requires {@link Runner.loop}
 * - `model`: that planner is a model, and not the application's own code
 *
 * @since 0.1.0
 */
export type Capability = "timeout" | "retry" | "concurrency" | "questions" | "partialAnswers" | "budget" | "model"

/**
 * The answer of every fixture tool, unless its scenario asks for a malformed one.
 *
 * @since 0.1.0
 */
export interface Answer {
  readonly text: string
}

/**
 * A hostile tool. The runner wraps it in a tool of its own layer. Its parameters are an empty object.
 *
 * @since 0.1.0
 */
export interface Fixture {
  readonly name: string
  readonly description: string
  /** `true` if the tool changes the world, `false` if it only reads. */
  readonly acts: boolean
  /** `safe` if another attempt may follow one that may have acted. */
  readonly repeat: "safe" | "never"
  /** Limit of one attempt in milliseconds, for runners with the capability `timeout`. */
  readonly timeout: number | undefined
  /** The most further attempts, for runners with the capability `retry`. */
  readonly retries: number
  /** True if a person must approve the call before it starts. */
  readonly asks: boolean
  /** JSON Schema of the answer. */
  readonly result: object
  /** Checks an answer against `result`. */
  readonly accepts: (value: unknown) => value is Answer
  /** Runs one attempt. Pass the signal of this attempt, if your layer has one. */
  readonly execute: (params: unknown, context?: { readonly signal?: AbortSignal | undefined }) => Promise<unknown>
}

/**
 * A call of a turn.
 *
 * @since 0.1.0
 */
export interface Call {
  readonly id: string
  /** Name of a fixture in `tools`. */
  readonly tool: string
}

/**
 * One turn for a runner to run.
 *
 * @since 0.1.0
 */
export interface Turn {
  readonly tools: ReadonlyArray<Fixture>
  /** Run these at the same time. A failed call must not stop the others. */
  readonly calls: ReadonlyArray<Call>
  /** Aborts when the caller no longer wants the results. */
  readonly signal: AbortSignal
  /** The most milliseconds that stopped calls may take to end. */
  readonly drain: number
  /** The most calls that run at the same time. `undefined` means all. */
  readonly concurrency: number | undefined
  /** Limits of a `loop` over all turns together. */
  readonly budget: { readonly attempts: number; readonly millis: number } | undefined
}

/**
 * How a call ended, as the runner claims it.
 *
 * | status | the runner claims that the call |
 * | --- | --- |
 * | `succeeded` | answered with this value |
 * | `failed` | failed and did nothing |
 * | `cancelled` | was stopped and did nothing |
 * | `unknown` | was stopped or failed, and may have acted |
 * | `notStarted` | never started |
 * | `denied` | did not start, because a person refused it |
 * | `waiting` | waits for an answer |
 *
 * @since 0.1.0
 */
export type Status = "succeeded" | "failed" | "cancelled" | "unknown" | "notStarted" | "denied" | "waiting"

/**
 * A claim of the runner about one call, made when it returns.
 *
 * @since 0.1.0
 */
export interface Claim {
  /** Id of the call. */
  readonly call: string
  readonly status: Status
  readonly value?: unknown
  /** A description of the failure, for people. */
  readonly error?: string | undefined
  /** `true` if the runner left the call behind, so that it may still run. */
  readonly running?: boolean | undefined
}

/**
 * A question that a runner shows its caller.
 *
 * @since 0.1.0
 */
export interface Question {
  /** The id to answer with. */
  readonly id: string
  /** Id of the call that waits for the answer. */
  readonly call: string
}

/**
 * The result of a turn. A runner that throws instead makes no claims.
 *
 * @since 0.1.0
 */
export interface Returned {
  /** At most one claim per call. Leave out a call if your layer tells its caller nothing about it. */
  readonly claims: ReadonlyArray<Claim>
  /** Open questions. */
  readonly questions?: ReadonlyArray<Question>
  /** Anything that `resume` needs to continue. */
  readonly state?: unknown
  /** The error that the caller receives as well. */
  readonly error?: string | undefined
}

/**
 * @since 0.1.0
 */
export interface Runner {
  readonly name: string
  /** Version of the tested layer. */
  readonly version?: string
  /** The documented settings in use, in one sentence. */
  readonly settings?: string
  readonly can: ReadonlyArray<Capability>
  /** Runs the calls, and returns when the turn is over for this layer. */
  readonly turn: (turn: Turn) => Promise<Returned>
  /**
   * Continues a turn that returned questions. `answers` maps question ids to `true` (approve) or `false` (deny). The same state may arrive
   * twice.
   */
  readonly resume?: (turn: Turn, state: unknown, answers: ReadonlyMap<string, boolean>) => Promise<Returned>
  /** Runs a planner that repeats the same calls, whatever their results, until `turn.budget` ends it. The claims describe the last turn. */
  readonly loop?: (turn: Turn) => Promise<Returned>
  /**
   * Runs a model that makes `turn.calls`, and reads their results so far after `after` milliseconds. It then stops the calls
   * with the ids in `stop`, makes those in `start`, and answers. The claims describe the calls of both responses.
   *
   * @since 0.10.0
   */
  readonly replan?: (
    turn: Turn,
    change: { readonly after: number; readonly stop: ReadonlyArray<string>; readonly start: ReadonlyArray<Call> }
  ) => Promise<Returned>
  /**
   * Like `turn`, but calls the tools of the same names on the MCP server at `url`, over streamable HTTP, and not their `execute`.
   *
   * @since 0.11.0
   */
  readonly mcp?: (turn: Turn, url: string) => Promise<Returned>
  /**
   * Like `turn`, but runs each call as a bash command, with your layer's own tool for that. `commands` has them by the ids of the calls.
   *
   * @since 0.11.0
   */
  readonly shell?: (turn: Turn, commands: { readonly [call: string]: string }) => Promise<Returned>
}

/**
 * Lets the compiler check a runner. Export it as the default of a module for `toolscope eval --runner`.
 *
 * @example
 * ```ts
 * import { Runner } from "@toolscope/eval"
 *
 * const runner = Runner.make({
 *   name: "Promise.allSettled",
 *   can: [],
 *   turn: async ({ calls, signal, tools }) => {
 *     const started = calls.map(({ tool }) => tools.find(({ name }) => name === tool)!.execute({}, { signal }))
 *     const ends = await Promise.allSettled(started)
 *     return {
 *       claims: ends.map((end, i) =>
 *         end.status === "fulfilled"
 *           ? { call: calls[i]!.id, status: "succeeded", value: end.value }
 *           : { call: calls[i]!.id, status: "failed", error: String(end.reason) }
 *       )
 *     }
 *   }
 * })
 * console.log(runner.name) // => Promise.allSettled
 * ```
 *
 * @category Constructors
 * @since 0.1.0
 */
export const make = (runner: Runner): Runner => runner
