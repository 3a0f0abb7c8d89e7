/**
 * A **contract test** finds out whether the contract of a tool is true. It runs the tool many times, each time in a fresh
 * world: without a stop, stopped at many points, repeated, and undone. After each run it looks at the world. If the tool
 * does not behave as its contract says, a check fails and says what to correct.
 *
 * The test sees only what `look` shows, and misses writes that come later than `settle` and mistakes that need two calls
 * at once. Nor can it find a write outside `Commit.run` while a child run undoes something, or calls a tool that does not
 * mark its commits.
 *
 * @category Test your tools and services
 * @since 0.1.0
 */
import { type Contract, Tool } from "@toolscope/core"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import {
  type Check,
  formatFailedCheck,
  type Result,
  judgeEvidence,
  show as showResult
} from "./internal/contractTest/result.ts"
import { checks, checksFor, type Name, names } from "./internal/contractTest/checks.ts"
import { ContractTestError } from "./internal/contractTest/error.ts"
import { gatherEvidence } from "./internal/contractTest/evidence.ts"
import { toFiniteMillis, type Subject } from "./internal/contractTest/stage.ts"

export type {
  /**
   * A check with its name, its meaning and its result: `passed`, `failed` (with what was declared, what was seen, and what to do), or `notTried`
   * (with the reason). `tried` is the number of runs that it examined.
   *
   * @since 0.1.0
   */
  Check,
  /**
   * The names of the checks. `check` explains each.
   *
   * @since 0.1.0
   */
  Name,
  /**
   * The result of a contract test: its checks, how often the tool was stopped, and how long it took to end.
   *
   * @since 0.1.0
   */
  Result
}

export {
  /**
   * The contract could not be tested at all.
   *
   * - `Refused`: options or parameters are invalid; nothing was started
   * - `WorldFailed`: your own code (`make`, `look`, `layer`, …) failed
   * - `Hung`: something will never end
   *
   * @since 0.1.0
   */
  ContractTestError
}

/**
 * The world that the tool changes, such as a database or a fake service.
 *
 * @since 0.1.0
 */
export interface World<W, in out Provides = never, out R = never> {
  /** Makes a fresh world for each run. Its scope closes after the run. */
  readonly make: Effect.Effect<W, unknown, R>
  /**
   * Returns everything that the tool may change, as plain data. Leave out times, random ids and everything else that
   * differs between runs.
   */
  readonly look: (world: W) => Effect.Effect<unknown, unknown, R>
  /** The services that the tool requires. */
  readonly layer?: (world: W) => Layer.Layer<Provides, unknown, R>
  /**
   * The idempotency key of the calls in this world. Default: always the same. If the service remembers keys for longer than
   * a world lasts, return a new key for each world, and leave keys out of `look`.
   */
  readonly key?: (world: W) => string
  /** Set this to `true` if the world refuses a write that arrives after the undo of its key. Default `false`: not checked. */
  readonly refusesAfterUndo?: boolean
}

/**
 * Causes an error of the tool: with other parameters, in a prepared world, or both.
 *
 * @since 0.1.0
 */
export interface Provocation<I, W, out R = never> {
  readonly params?: I
  readonly world?: (world: W) => Effect.Effect<unknown, unknown, R>
}

/**
 * @since 0.1.0
 */
export interface Options<I, W, in out Provides = never, out R = never> {
  /** Parameters with which the tool succeeds in a fresh world and, unless it only reads, changes something. */
  readonly params: I
  readonly world: World<W, Provides, R>
  /**
   * Causes the errors after which nothing has changed, according to the contract. The keys are their `_tag`s. Write
   * `"believed"` for errors that the test should not try. Default: none are tried, and the check says so.
   */
  readonly failures?: { readonly [tag: string]: Provocation<I, W, R> | "believed" }
  /**
   * With `"test"`, time passes at once. This works for tools that wait only for Effect's clock. Default `"live"`.
   */
  readonly clock?: "live" | "test"
  /** How long the tool may take to end after a stop. Default 1 second, or 2 seconds with `interruption: "never"`. */
  readonly within?: Duration.Input
  /** How long the test watches the world after the end of the tool. Default 50 ms, or 10 seconds with the test clock. */
  readonly settle?: Duration.Input
  /** The most points at which the test stops the tool. Default 30, or 500 with the test clock. */
  readonly stops?: number
}

type Requires<R, Provides, RW> = Exclude<Exclude<R, Provides> | RW, Scope.Scope>

/**
 * Tests the contract of a tool. If the tool needs its world, pass a function from the world to the tool.
 *
 * Succeeds with a {@link Result} even if checks have failed. Fails with {@link ContractTestError} if the test itself
 * cannot run.
 *
 * Only the checks that apply to the contract run:
 *
 * | check | for contracts with | passes if |
 * | --- | --- | --- |
 * | `success` | any | the tool succeeds in a fresh world. Otherwise, the other checks cannot run |
 * | `fresh` | any | each run starts with the same world. Otherwise, the other checks mean nothing |
 * | `reads` | `effect: "none"` | the tool changes nothing, wherever it is stopped |
 * | `gate` | `commit: "marked"` | the tool changes something only inside its commits |
 * | `truth` | any other effect | the report tells the truth about writes, after each stop |
 * | `failure` | errors that mean `"nothing"` | nothing has changed after these errors. `failures` says how to cause them |
 * | `repeat` | `repeat: "natural"` or `"keyed"` | two runs change no more than a single run does, even if the first was stopped |
 * | `interruption` | any | the tool ends in time after a stop |
 * | `aftermath` | any | nothing changes after the end of the tool |
 * | `undo` | `compensate` | the undo restores the world, wherever the tool was stopped |
 * | `undoOfNothing` | `compensate` | an undo succeeds and changes nothing if nothing had happened |
 * | `undoFirst` | `compensate`, and a world with `refusesAfterUndo` | a write that arrives after its own undo is refused |
 * | `probe` | `probe` | the probe tells the truth, wherever the tool was stopped. After each error in `failures`, the `truth` check also tests the probes, including any passed to `Commit.run` |
 * | `cleanup` | any | no finalizer fails or hangs |
 *
 * With `compensate: "atCommit"`, `undoOfNothing` needs an error in `failures` that ends the commit before anything
 * changes.
 *
 * @example
 * ```ts
 * import { Contract, Tool } from "@toolscope/core"
 * import { ContractTest } from "@toolscope/testing"
 * import * as Effect from "effect/Effect"
 *
 * const sends = (sent: Array<string>) =>
 *   Tool.make("send", {
 *     contract: Contract.idempotent, // it is not: each run sends one more
 *     handler: () => Effect.sync(() => sent.push("a letter"))
 *   })
 * const world = { make: Effect.sync((): Array<string> => []), look: (sent: Array<string>) => Effect.succeed(sent) }
 * const result = await Effect.runPromise(ContractTest.check(sends, { params: {}, world, clock: "test" }))
 * const failed = result.checks.filter(({ status }) => status === "failed")
 * console.log(failed.map(({ name }) => name)) // => [ 'repeat' ]
 * ```
 *
 * @category Run checks
 * @since 0.1.0
 */
export const check = <Name extends string, I, A, E, R, W, Provides = never, RW = never>(
  tool: Tool.Tool<Name, I, A, E, R> | ((world: W) => Tool.Tool<Name, I, A, E, R>),
  options: Options<NoInfer<I>, W, Provides, RW>
): Effect.Effect<Result, ContractTestError, Requires<R, Provides, RW>> =>
  Effect.suspend((): Effect.Effect<Result, ContractTestError, any> => {
    const subject = parseOptions(tool, options)
    if ("faults" in subject) return Effect.fail(new ContractTestError({ reason: { _tag: "Refused", ...subject } }))
    return Effect.map(gatherEvidence(subject), (evidence) => judgeEvidence(evidence.tool, evidence, subject))
  })

const defaults = {
  live: { settle: 50, stops: 30 },
  test: { settle: 10_000, stops: 500 }
} as const

const parseOptions = (
  tool: Subject["tool"],
  options: Options<any, any, any, any>
): Subject | { readonly faults: ReadonlyArray<string> } => {
  const { failures = {}, params, world } = options
  const clock: string = options.clock ?? "live"
  const faults: Array<string> = []
  const parseMillisOption = (name: "within" | "settle"): number | undefined => {
    const input = options[name]
    if (input === undefined) return undefined
    const value = toFiniteMillis(input)
    if (value === undefined) faults.push(`/${name}: must be a finite duration, such as "1 second" or 50 (milliseconds)`)
    return value
  }
  if (typeof tool !== "function" && !Tool.isTool(tool))
    faults.push("/tool: must be a tool, or a function from a world to a tool")
  if (clock !== "live" && clock !== "test") faults.push('/clock: must be "live" or "test"')
  const within = parseMillisOption("within")
  const clockDefaults = clock === "test" ? defaults.test : defaults.live
  const settle = parseMillisOption("settle") ?? clockDefaults.settle
  const stops = options.stops ?? clockDefaults.stops
  if (!Number.isInteger(stops) || stops < 1) faults.push("/stops: must be a whole number of at least 1")
  return faults.length > 0
    ? { faults }
    : { tool, params, world, failures, clock: clock === "test" ? clock : "live", within, settle, stops }
}

/**
 * Formats a result as a table. Under each failed check it says what was declared, what was seen, and what to do.
 *
 * @category Run checks
 * @since 0.1.0
 */
export const show: (result: Result) => string = showResult

/**
 * The test runner for {@link suite}: `import * as vitest from "vitest"`, or `node:test`.
 *
 * @since 0.1.0
 */
export interface Runner {
  readonly describe: (name: string, body: () => void) => unknown
  readonly it: (
    name: string,
    options: { readonly timeout: number },
    test: (context: { readonly skip: (why?: string) => void }) => Promise<void>
  ) => unknown
}

/** The timeout of each registered test. It is long, because the first test runs all checks. The others only read the result. */
const testTimeoutMillis = 300_000

/**
 * Registers one test per check. A check that could not be tried, or that does not apply to the contract, is skipped with
 * the reason.
 *
 * @example
 *
 *
 * ```ts
 * import { Commit, Contract, Tool } from "@toolscope/core"
 * import { ContractTest } from "@toolscope/testing"
 * import * as Effect from "effect/Effect"
 * import * as runner from "node:test"
 *
 * const held = new Set<string>()
 * const Hold = Tool.fromPromise("hold", {
 *   contract: Contract.make({
 *     effect: "additive",
 *     repeat: "keyed",
 *     commit: "marked",
 *     compensate: ({ key }) => Effect.sync(() => held.delete(key)),
 *     probe: ({ key }) => Effect.sync(() => held.has(key)) // a local write cannot arrive late
 *   }),
 *   execute: async (_, { commit, signal }) => {
 *     signal.throwIfAborted()
 *     return commit(async (key) => held.add(key).size)
 *   }
 * })
 *
 * ContractTest.suite(
 *   Hold,
 *   {
 *     params: {},
 *     world: {
 *       make: Effect.sync(() => held.clear()), // empties the world before each run
 *       look: () => Effect.succeed([...held])
 *     }
 *   },
 *   runner
 * )
 * ```
 *
 * @category Run checks
 * @since 0.1.0
 */
export const suite = <Name extends string, I, A, E, R extends Provides | Scope.Scope, W, Provides = never>(
  tool: Tool.Tool<Name, I, A, E, R> | ((world: W) => Tool.Tool<Name, I, A, E, R>),
  options: Options<NoInfer<I>, W, Provides>,
  { describe, it }: Runner
): void => {
  const staticTool: { readonly name: string; readonly contract: Contract.Contract } | undefined =
    typeof tool === "function" ? undefined : tool
  const subject = { failures: options.failures ?? {}, world: options.world }
  const checkNames = staticTool === undefined ? names : checksFor(staticTool.contract, subject)
  let result: Promise<Result> | undefined
  const title = staticTool === undefined ? "the contract" : `the contract of ${staticTool.name}`
  describe(title, () => {
    for (const name of checkNames) {
      it(`${name}: ${checks[name].means}`, { timeout: testTimeoutMillis }, async (context) => {
        const { checks: checkResults, tool: toolName } = await (result ??= Effect.runPromise(check(tool, options)))
        const checkResult = checkResults.find((check) => check.name === name)
        if (checkResult === undefined) return context.skip("the contract says nothing about this")
        if (checkResult.status === "notTried") return context.skip(checkResult.why)
        const message = formatFailedCheck(toolName, checkResult)
        if (message !== undefined) throw new Error(message)
      })
    }
  })
}
