/**
 * **Code mode** lets a model write a small TypeScript program instead of a list of tool calls. The program runs in a sandbox, and
 * each of its calls is a Toolscope call. Its `Promise.all` and `Promise.race` stop their losers and wait for them.
 *
 * The sandbox is QuickJS in a worker thread, so your event loop never waits for it. An agent takes {@link tool} as its option
 * `code`, and no flag, so that an application without code mode neither loads nor bundles this package.
 *
 * A program may use the names of the built-in helpers for its own variables. It has no imports, files, network or
 * environment, and cannot turn text into code. Its result is what it returns, or the value of its last expression. A
 * syntax error, an unknown tool, `for await`, an async generator, an `enum`, or work in a function that is never called
 * is refused with its line before anything runs. A promise that is turned into text or JSON throws. The sandbox has no
 * `Intl` or `URL`: a format with options, or for another locale than `en-US`, throws, and `localeCompare` is exact only
 * for Latin letters and digits.
 *
 * Bytes in a result arrive as a `Uint8Array`, and reach a tool as a list of numbers. The text of an MCP tool stays
 * text, even if it is JSON.
 *
 * ## What a program can use
 *
 * | name | does |
 * | --- | --- |
 * | `tools.NAME(params)` | starts a call. Resolves to its result as JSON. Otherwise it throws an error named after the call's outcome, such as `Failed`, or `Refused` if the call did not start |
 * | `quorum(n, [...], { atLeast })` | gives the first `n` successes, in the order of their arrival. With `atLeast`, that many are enough once all have settled. For a deadline, put a `timeout` around each call |
 * | `advisory(p, grace)` | gives `undefined` if `p` fails. Inside `Promise.all`, `p` gets the time `grace` (250 ms) once the others have finished, and is then stopped |
 * | `atomic(async () => ...)` | undoes the side effects of its calls, last first, if it throws or is stopped. Refuses tools without an undo |
 * | `timeout(ms, p)` | stops `p` after `ms`, and throws a `TimeoutError` |
 * | `retry(tries, () => ...)` | tries again after 100 ms, 200 ms, …, but not after `Denied` or `Refused` |
 * | `mapLimit(items, n, each)` | is `Promise.all` with at most `n` items at once |
 * | `sleep`, `setTimeout`, `console`, `TextEncoder`, `TextDecoder`, `structuredClone` | as usual |
 *
 * A call belongs to the `atomic` block whose code makes it. So two blocks must not share a job queue. If a job of block A
 * finishes and starts a waiting job of block B, that job's calls belong to A, and are undone with A.
 *
 * ## Rules
 *
 * A **combinator** is `Promise.all`, `allSettled`, `race` or `any`, `quorum` or `timeout`.
 *
 * 1. **A call starts when it is made**, whether or not the program awaits it. Calls start in the order in which they are made.
 * 2. **A combinator owns what starts between its parentheses**: calls, `.then` chains and async functions. That includes
 *    the callbacks in `Promise.all(items.map(async …))`.
 * 3. **Once a combinator knows its result, it stops the work that it no longer needs**, such as the losers of a race. It
 *    waits for that work to end, and only then settles. If it fails, it stops everything that it owns.
 * 4. **Promises that began before the combinator keep running**, as in plain JavaScript. Otherwise a pool built on
 *    `Promise.race(pool)` would lose its work.
 * 5. **A promise is not stopped while other running code still awaits it.** Code that awaits a stopped promise later gets
 *    an error.
 * 6. **Stopped code skips its `catch` blocks and runs its `finally` blocks.** It may call tools only in `finally`, and
 *    must await those calls. If the whole program is stopped from outside or exceeds a limit, not even `finally` runs.
 * 7. **A stop undoes nothing.** Two writers in `Promise.any` may both write. Wrap each in `atomic` to keep only the winner.
 * 8. **After `return`, un-awaited work runs to its end**, and fails the program if it fails. Losers that nobody awaits are
 *    stopped. An uncaught error stops everything.
 * 9. **No write starts while an earlier write is left behind**, which means that it was stopped but still runs.
 * 10. **A write that may have happened is not repeated**, even if the program catches its error, unless its contract, a probe or an
 *     approval allows that. A `keyed` call keeps its key.
 * 11. **The clock advances only when a result arrives**, and its time zone is UTC. `Math.random` has a stored seed. So a
 *     replay sees the same times and numbers.
 * 12. **A secret never enters the program.** A `Redacted` value in a result becomes a token, which only a `Redacted`
 *     parameter accepts, and only as a whole.
 *
 * ## Reports and restarts
 *
 * In reports, traces and questions, the id of a call is its line, such as `line3`. The model reads each call that failed or had a side
 * effect once, as in `line 3, mail({"to":"ada"}): succeeded; its change remains`. If the program was stopped or undone from outside,
 * those lines have no parameters.
 *
 * Toolscope asks for the approvals of parallel calls together, and a job is suspended once only those decisions remain. Another
 * process replays the program from the stored results, which are the sandbox's only input. So each race has the same winner.
 *
 * The log stores the version of the sandbox with each program. A process that lacks that version, or a tool that the program has
 * called, ends with `Diverged` and leaves the session as it is.
 *
 * @category Define tools
 * @since 0.2.0
 */
import { Fanout, type FanoutError, type PlanError, Tool } from "@toolscope/core"
import { asRuntimeOwned } from "@toolscope/core/internal/shared/authorize"
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Call, CodeError } from "./CodeError.ts"
import { descriptionOf } from "./internal/declarations.ts"
import { check as checkProgram, execute, type Setup } from "./internal/host.ts"
import { limitsOf } from "./internal/limits.ts"

/**
 * The limits of one program. Past a limit the program ends with a `CodeError`, apart from `logs`. A stored program keeps the
 * limits with which it started.
 *
 * @since 0.2.0
 */
export interface Limits {
  /** How long the program may compute in total. Waiting for calls, sleeps and people does not count. Default 5 seconds. */
  readonly time?: Duration.Input
  /** The most bytes that the sandbox may allocate, and the most characters of all parameters together. Default 64 MiB. */
  readonly memory?: number
  /**
   * The most bytes of stack, up to 512 KiB. A deeper recursion throws a `RangeError` in the program. Default 512 KiB.
   *
   * That is enough for some hundreds of nested async calls.
   */
  readonly stack?: number
  /** The most characters of the source. Default 100,000. */
  readonly source?: number
  /**
   * The most characters of the returned value, as JSON. Default 1,000,000.
   *
   * Levels below the 200th are replaced by a note.
   */
  readonly output?: number
  /** The most characters that `console` keeps. A note marks where the rest was dropped. Default 50,000. */
  readonly logs?: number
  /** The most calls. The program may also have three times as many sleeps and `atomic` blocks. Default 10,000. */
  readonly calls?: number
}

/**
 * @since 0.2.0
 */
export interface Options {
  /** The limits of each program. */
  readonly sandbox?: Limits
  /**
   * The most characters that the types of the tools may take in the description. Above that, the description only names the
   * tools, and a program looks their types up with `describeTools`. Default 12,000.
   */
  readonly declarations?: number
  /** How long a program may take, with its calls and sleeps but without waiting for people. Default: no limit. */
  readonly totalTimeout?: Duration.Input
  /**
   * In a model's program, a tool that has a `toModelOutput` gives that output as text, and a loop on a failing call is ended. Default: `"model"` if
   * an agent, an adapter or the gateway calls the tool. Pass `"model"` if a loop of your own does so for a model.
   *
   * MCP tools, and tools with `wholeInPrograms`, always give their whole value.
   *
   * @since 0.3.0
   */
  readonly author?: "model" | "application"
}

/**
 * The value, the logs and the calls of a program. Empty fields are absent.
 *
 * @category Schemas
 * @since 0.2.0
 */
export const Result = Schema.Struct({
  /** The returned value as JSON. A `Map` becomes an object, a `Set` an array, and a bigint or an error becomes text. */
  value: Schema.optionalKey(Schema.Json),
  logs: Schema.optionalKey(Schema.Array(Schema.String)),
  /** Every call that failed, was stopped or changed something. */
  calls: Schema.optionalKey(Schema.Array(Call))
})

/**
 * @since 0.2.0
 */
export type Result = typeof Result.Type

/**
 * The services that the handlers of these tools need.
 *
 * @since 0.2.0
 */
export type Services<T> = T extends Tool.Tool<any, any, any, any, infer R> ? R : never

const setupOf = (tools: ReadonlyArray<Tool.Any>, { author, sandbox }: Options): Setup => {
  // JavaScript itself calls these methods of any object
  const reserved = tools.find(({ name }) => name === "then" || name === "toJSON")
  if (reserved !== undefined) throw new TypeError(`a program cannot call a tool named "${reserved.name}": rename it`)
  return { tools: new Map(tools.map((one) => [one.name, one])), limits: limitsOf(sandbox), author }
}

const Parameters = Schema.Struct({ code: Schema.String.annotate({ description: "The program" }) })

/**
 * Makes the tool `run_code`, which runs the program in its parameter `code`. Its description tells a model the rules of a
 * program and the types of `tools`.
 *
 * `run_code` is a composite tool. So each call of a program has its own schema, contract, timeout and approval, and counts
 * against the budgets and limits around it. Under `Session.run`, a program continues in another process with the same results,
 * times and random numbers. A call is refused after it has failed 36 times in the same way without a pause.
 *
 * To let the model choose between programs and direct calls, leave the agent's option `code` out, and pass
 * `tools: [...tools, CodeMode.tool(tools)]`. Do that for tools that return images, because a model reads the value of a program only as JSON.
 *
 * Throws a `RangeError` if a limit is invalid, and a `TypeError` if two tools have the same name, or one is named `then` or `toJSON`.
 *
 * @example
 * ```ts
 * import { CodeMode } from "@toolscope/code"
 * import { Contract, Tool } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 * import * as Schema from "effect/Schema"
 *
 * const Rate = Tool.make("rate", { success: Schema.Finite, contract: Contract.readOnly, handler: () => Effect.succeed(1.1) })
 * console.log(CodeMode.tool([Rate]).description.includes("rate(): Promise<number>")) // => true
 * ```
 *
 * @category Define tools
 * @since 0.2.0
 */
export const tool = <T extends Tool.Base>(
  tools: ReadonlyArray<T>,
  options: Options = {}
): Tool.Tool<"run_code", { readonly code: string }, Result, CodeError, Services<T>> => {
  const { declarations = 12_000, totalTimeout } = options
  const all = tools as unknown as ReadonlyArray<Tool.Any>
  const setup = setupOf(all, options)
  return Tool.composite("run_code", {
    tools: all,
    description: descriptionOf(all, declarations),
    parameters: Parameters,
    success: Result,
    failure: CodeError,
    ...(totalTimeout === undefined ? {} : { totalTimeout }),
    handler: ({ code }) => execute(code, setup)
  }).pipe(asRuntimeOwned)
}

/**
 * Runs a program as one fan-out, with the options of {@link tool} and of `Fanout.run`.
 *
 * Fails with a `CodeError` if the program ends without a value, with a `FanoutError` if it is stopped from outside, and with
 * a `PlanError` if a setting of the fan-out is invalid. Throws as {@link tool} does.
 *
 * @example
 * ```ts
 * import { CodeMode } from "@toolscope/code"
 * import { Contract, Tool } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const Cache = Tool.make("cache", { contract: Contract.readOnly, handler: () => Effect.never })
 * const Database = Tool.make("database", { contract: Contract.readOnly, handler: () => Effect.succeed(42) })
 * const code = "return Promise.race([tools.cache(), tools.database()])"
 * const { calls, value } = await Effect.runPromise(CodeMode.run(code, [Cache, Database]))
 * console.log(value, calls?.[0]?.tool, calls?.[0]?.outcome) // => 42 cache Cancelled
 * ```
 *
 * @category Run programs
 * @since 0.2.0
 */
export const run = <T extends Tool.Base>(
  code: string,
  tools: ReadonlyArray<T>,
  { author = "application", sandbox = {}, ...options }: Omit<Options, "declarations"> & Fanout.Options = {}
): Effect.Effect<Result, CodeError | FanoutError.FanoutError<CodeError> | PlanError.PlanError, Services<T>> =>
  Fanout.call(tool(tools, { author, sandbox, declarations: 0 }), { code }, options)

/**
 * Fails with the `CodeError` with which a program would be refused before it runs. Calls no tool.
 *
 * @example
 * ```ts
 * import { CodeMode } from "@toolscope/code"
 * import * as Effect from "effect/Effect"
 *
 * const { reason } = await Effect.runPromise(Effect.flip(CodeMode.check("await tools.pay()", [])))
 * console.log(reason._tag) // => UnknownTool
 * ```
 *
 * @category Run programs
 * @since 0.2.0
 */
export const check = (
  code: string,
  tools: ReadonlyArray<Tool.Base>,
  options: Pick<Options, "sandbox"> = {}
): Effect.Effect<void, CodeError> => checkProgram(code, setupOf(tools as ReadonlyArray<Tool.Any>, options))
