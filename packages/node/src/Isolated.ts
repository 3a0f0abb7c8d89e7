/**
 * **Isolated** tools run a function of a module in its own child process or worker thread. So they can always be stopped,
 * even in an endless loop.
 *
 * A stop aborts the signal of the function. If the function still runs shortly before the bound, we kill it, with everything
 * that it has started. Its call is then `Unknown`, or `Cancelled` if it only reads.
 *
 * Each attempt has its own process or worker, which ends with our process at the latest. It receives only a few safe
 * environment variables, and cannot write to our standard output.
 *
 * @category Define tools
 * @since 0.1.0
 */
import { CallError, Refusal, Tool } from "@toolscope/core"
import * as ContractRules from "@toolscope/core/internal/shared/contractRules"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { existsSync } from "node:fs"
import { isAbsolute } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { Answered, callIsolated, type Spec, type Where } from "./internal/isolated/call.ts"
import { isBundled } from "./internal/isolated/entry.ts"
import type { Identity } from "./internal/isolated/messages.ts"
import * as Remote from "./internal/isolated/remoteError.ts"
import { NoJson, stringify } from "./internal/isolated/strictJson.ts"
import { redact } from "./internal/isolated/tail.ts"
import { withMeaning } from "./internal/contract.ts"
import { BadOptions, NotStarted } from "./IsolatedError.ts"

/**
 * The second argument of an isolated function.
 *
 * @since 0.1.0
 */
export interface Context extends Identity {
  /** Aborts when the attempt must stop. Its `reason` is the reason of the stop. */
  readonly signal: AbortSignal
}

/**
 * The type of an isolated function: `export const resize: Isolated.Handler<Params, Size> = async (params) => …`. Parameters
 * and result are JSON, as the schemas of the tool encode them.
 *
 * @since 0.1.0
 */
export type Handler<Params, Result> = (
  params: Params,
  context: Context
) => Result | PromiseLike<Result> | Effect.Effect<Result, unknown>

/**
 * @since 0.1.0
 */
export interface Options<
  P extends Tool.AnySchema,
  S extends Tool.AnySchema,
  F extends Schema.ConstraintCodec<any, any>
> extends Tool.Options<P, S, F> {
  /** The file of the module: `new URL("./resize.ts", import.meta.url)`, or an absolute path. */
  readonly module: URL | string
  /** The name of the exported function. Default `"default"`. */
  readonly export?: string
  /**
   * `"process"` (default) can always be killed, with everything that it starts. `"worker"` starts faster. Use it only for
   * pure computation, because it can crash our process.
   */
  readonly in?: Where
  /** Additional environment variables. By default, there are only a few, such as `PATH` and `HOME`. Errors do not show the values. */
  readonly env?: { readonly [name: string]: string }
  /** The size of the heap in megabytes. Default: that of Node. */
  readonly memory?: number
}

/**
 * Makes a tool from a function of a module. The function runs in its own process or worker.
 *
 * If the function throws, `failure` decodes the error. If it cannot, the call fails with `CallError` (`Rejected`). If the
 * function was never called, the call fails with `IsolatedNotStarted`. If the process ends without an answer, the call fails
 * with `CallError` (`Rejected`), which contains `IsolatedNoAnswer`.
 *
 * `compensate` and `probe` may stand beside `module`, with typed parameters, as in `Tool.make`. They run in this process.
 *
 * A stop aborts the function's signal, or interrupts its Effect. If it still returns a result, the call is `Succeeded`
 * with `used: false`. Otherwise Toolscope kills it a quarter of `drain`, and at most one second, before `drain` runs
 * out: by default 1.5 seconds after the stop. `afterStop` then says that it was killed. Once the function has returned,
 * its process has half a second to exit. Then Toolscope kills the process group, and only a process detached on purpose
 * survives.
 *
 * | | process | worker |
 * | --- | --- | --- |
 * | starts | for each attempt | for each attempt, but faster |
 * | can be killed in an endless loop | yes | yes, but not in a blocking system call or a native addon |
 * | its child processes are killed too | yes | after a stop or a crash, except on Windows |
 * | can crash your process, or write to its output | no | yes |
 *
 * - A result may be at most 64 MiB, so write larger ones to a file. One that is not JSON, or does not fit `success`, is
 *   a `MalformedResult`.
 * - The function's output appears only in errors.
 * - A TypeScript module starts faster with `env: { NODE_COMPILE_CACHE: "…" }`.
 * - In a container, use an init process (`docker run --init`), so that killed processes are cleaned up.
 *
 * Throws `IsolatedBadOptions` if options are invalid or the file does not exist. Also throws if a bundler has merged this
 * package into your program: mark `@toolscope/node` as external.
 *
 * The function receives its parameters as JSON, and a second argument with `signal`, `idempotencyKey`, `requestId` and
 * `attempt`. It returns JSON: directly, as a promise, or as an Effect without services. A write that is killed may have
 * happened, so its outcome is `Unknown`.
 *
 * Keep side effects out of the module's top-level code, which runs before every call. The function gets only a few of your
 * environment variables, plus those in `env`, and it cannot use `Commit.run`.
 *
 * For pure computation, `in: "worker"` uses a worker thread, which starts faster but can crash your process. Neither a process
 * nor a worker is a sandbox.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Plan } from "@toolscope/core"
 * import { Isolated } from "@toolscope/node"
 * import * as Effect from "effect/Effect"
 * import * as Schema from "effect/Schema"
 * import { writeFileSync } from "node:fs"
 * import { tmpdir } from "node:os"
 * import { join } from "node:path"
 *
 * const module = join(tmpdir(), "toolscope-sum.mjs")
 * writeFileSync(module, "export const sum = ({ numbers }) => numbers.reduce((a, b) => a + b, 0)")
 *
 * const Sum = Isolated.tool("sum", {
 *   module,
 *   export: "sum",
 *   parameters: Schema.Struct({ numbers: Schema.Array(Schema.Number) }),
 *   success: Schema.Number,
 *   contract: Contract.readOnly
 * })
 * console.log(await Effect.runPromise(Fanout.run(Plan.call(Sum, { numbers: [1, 2, 3] })))) // => 6
 * ```
 *
 * @category Define tools
 * @since 0.1.0
 */
export const tool = <
  const Name extends string,
  P extends Tool.AnySchema = Schema.Struct<{}>,
  S extends Tool.AnySchema = typeof Schema.Unknown,
  F extends Schema.ConstraintCodec<any, any> = typeof Schema.Never,
  RCompensate = never,
  RProbe = never
>(
  name: Name,
  options: Options<P, S, F> & Tool.UndoOptions<Tool.Value<P>, RCompensate, RProbe, NoInfer<Tool.Input<S>>>
): Tool.Tool<Name, Tool.Input<P>, Tool.Value<S>, F["Type"] | NotStarted, Tool.UndoServices<RCompensate, RProbe>> => {
  const { env = {}, export: exported = "default", in: where = "process", memory, module, ...rest } = options
  const { failure, parameters } = rest
  const href = hrefOf(module)
  const faults = [
    ...(isBundled() ? [bundled] : []),
    ...faultsOf(module, href),
    ...(exported === "" ? [`export: expected a name, got ""`] : []),
    ...(["process", "worker"].includes(where) ? [] : [`in: expected "process" or "worker", got ${show(where)}`]),
    ...(memory === undefined || (Number.isInteger(memory) && memory >= 8)
      ? []
      : [`memory: expected megabytes, at least 8, got ${show(memory)}`]),
    ...(rest.contract.effect !== "none" && rest.contract.commit === "marked"
      ? ['contract: expected commit "atStart", got "marked": an isolated function cannot use Commit.run']
      : []),
    ...Object.entries(env).flatMap(([name, value]) =>
      typeof (value as unknown) === "string" ? [] : [`env: expected text for ${show(name)}, got ${typeof value}`]
    )
  ]
  if (faults.length > 0) throw new BadOptions({ tool: name, faults })

  const acts = rest.contract.effect !== "none"
  const saysNothing = rest.contract.effect !== "none" && rest.contract.failure === "nothing"
  const contract = saysNothing ? rest.contract : withMeaning(rest.contract, { IsolatedNotStarted: "nothing" })
  const encode = encoderOf(parameters)
  const typedOf = failure === undefined ? () => Result.fail(undefined) : decoderOf(failure)
  const mayHaveActed: Spec["mayHaveActed"] = (error) => {
    if (error.isRefusal) return false
    const typed = typedOf(error.json)
    return ContractRules.mayHaveActed(contract, Result.isSuccess(typed) ? typed.success : Remote.decode(error, []))
  }
  const spec: Spec = { module: href!, name: exported, in: where, env, memory, acts, mayHaveActed }

  const malformed = (message: string): CallError.CallError => {
    const error = new CallError.CallError({
      reason: new CallError.MalformedResult({ issues: [{ pointer: "", message }] })
    })
    // the contract says that a failure means "nothing happened": a malformed answer does not prove that, so it is a defect
    if (saysNothing) throw error
    return error
  }
  const fail = (rejection: unknown): unknown => {
    if (rejection instanceof NotStarted) return rejection
    if (rejection instanceof Answered) {
      if (rejection.error.isRefusal) return new Refusal(redact(rejection.error.message, Object.values(env)))
      const typed = typedOf(rejection.error.json)
      if (Result.isSuccess(typed)) return typed.success
      const secrets = Object.values(env)
      const error = Remote.decode(rejection.error, secrets)
      if (typed.failure === undefined) return new CallError.CallError({ reason: new CallError.Rejected({ error }) })
      const why = redact(typed.failure, secrets)
      return malformed(`the schema cannot be applied: ${why} (the tool had failed with ${String(error)})`)
    }
    if (rejection instanceof NoJson) return malformed(rejection.message)
    // the process or worker ended without an answer
    throw new CallError.CallError({ reason: new CallError.Rejected({ error: rejection }) })
  }
  const isStandard = rest.success !== undefined && !Schema.isSchema(rest.success)
  return Tool.fromPromise(name, {
    ...(rest as Tool.Options<any, any, any>),
    contract,
    failure: failure === undefined ? NotStarted : Schema.Union([failure, NotStarted]),
    execute: async (params: unknown, context) => {
      const answer = await callIsolated(spec, encode(params), context)
      // a function that returns nothing: our schemas decode JSON, so they expect null; a Standard Schema expects undefined
      return answer === undefined && !isStandard ? null : answer
    },
    catch: fail
  }) as never
}

const bundled =
  "@toolscope/node was bundled, but the files for its processes and workers are missing: " +
  "mark @toolscope/node as external in the bundler, and install it where the program runs"

/** Encodes the parameters as JSON. Throws {@link NotStarted}. */
const encoderOf = (schema: Tool.AnySchema | undefined): ((params: unknown) => Schema.Json) => {
  const refuse = (detail: string): never => {
    throw new NotStarted({ reason: { _tag: "BadParameters", detail } })
  }
  const toJson = (params: unknown): Schema.Json => {
    try {
      return JSON.parse(stringify(params)) as Schema.Json
    } catch (error) {
      return refuse((error as Error).message)
    }
  }
  // a Standard Schema cannot encode: its output must already be JSON
  if (schema === undefined || !Schema.isSchema(schema)) return toJson
  const encode = Schema.encodeUnknownResult(jsonOf(schema as Schema.ConstraintCodec<unknown>))
  return (params) => {
    const encoded = encode(params)
    return Result.isSuccess(encoded) ? toJson(encoded.success) : refuse(encoded.failure.message)
  }
}

/** Decodes errors. Fails with `undefined` if the schema refuses an error, and with a message if the schema throws. */
const decoderOf = (
  schema: Schema.ConstraintCodec<any, any>
): ((json: Schema.Json) => Result.Result<unknown, string | undefined>) => {
  const decode = Schema.decodeUnknownResult(jsonOf(schema))
  return (json) => {
    try {
      return Result.mapError(decode(json), () => undefined)
    } catch (defect) {
      // Effect wraps what the schema threw
      const { cause } = defect as Error
      return Result.fail(Remote.encode(Cause.isCause(cause) ? Cause.squash(cause) : defect).message)
    }
  }
}

const jsonOf = (schema: Schema.ConstraintCodec<any, any>): Schema.Codec<unknown, unknown> =>
  Schema.toCodecJson(schema as Schema.Codec<unknown>)

const hrefOf = (module: unknown): string | undefined => {
  if (typeof module === "string" && isAbsolute(module)) return pathToFileURL(module).href
  try {
    const { href, protocol } = new URL(module as string)
    return protocol === "file:" ? href : undefined
  } catch {
    return undefined
  }
}

const faultsOf = (module: unknown, href: string | undefined): ReadonlyArray<string> => {
  if (href === undefined) {
    return [
      `module: expected the URL of a file, such as new URL("./tool.js", import.meta.url), or an absolute path, got ${show(module)}`
    ]
  }
  return existsSync(fileURLToPath(href)) ? [] : [`module: there is no file ${fileURLToPath(href)}`]
}

const show = (value: unknown): string => {
  if (value instanceof URL) return value.href
  return typeof value === "string" ? JSON.stringify(value) : String(value)
}
