/**
 * `composite`: a tool whose function calls other tools.
 *
 * The function gets a `RunError` from `unwrap` if one of its plans fails, and an `AtomicError` if an atomic scope has
 * undone its writes. A plan's `faults` are the mistakes for which it was refused.
 */
import { CallError, Denied, InnerFailed } from "@toolscope/core/CallError"
import * as Core from "@toolscope/core/Tool"
import { resolveGeneratorResult } from "@toolscope/core/internal/shared/generators"
import * as Context from "effect/Context"
import { checkOptions, mustBe, usageError } from "../arguments.ts"
import { inComposite } from "../asyncContext.ts"
import { AtomicError } from "../run/atomicTypes.ts"
import { checkTools, coreTools, Tools } from "../run/fanout.ts"
import type { Report } from "../run/report.ts"
import { RunError } from "../run/runError.ts"
import type { CheckedAgainst, Steps } from "./resultType.ts"
import type { AnySchema, InputOf, OutputOf, StandardSchema } from "./schema.ts"
import { type ExecuteContext, toolOptionNames, toCoreToolOptions, type Tool, type ToolOptions } from "./tool.ts"

/**
 * The second argument of a composite's `execute`. It has no `commit`, because only the tools inside change the world.
 *
 * @since 0.2.0
 */
export type CompositeContext = Omit<ExecuteContext, "commit">

const contractOptionNames = ["contract", "compensate", "probe"] as const

/**
 * @since 0.2.0
 */
export interface CompositeOptions<Name extends string, P extends AnySchema> extends Omit<
  ToolOptions<Name, P>,
  (typeof contractOptionNames)[number] | "timeout"
> {
  /** The tools that `execute` may call with the `fanout` of its context. */
  readonly tools: ReadonlyArray<Tool>
  /** How long an attempt may take while nothing happens in its fan-outs. Default: no limit. */
  readonly timeout?: NonNullable<ToolOptions<Name, P>["timeout"]>
}

const compositeOptionNames = [
  ...toolOptionNames.filter((name) => !contractOptionNames.some((excludedName) => excludedName === name)),
  "tools"
]

/**
 * Makes a tool that calls other tools, in fan-outs with ordinary code between them.
 *
 * Its contract follows from those of its `tools`. It has no timeout and needs no approval, unless you give it one: the settings of the run
 * apply to the calls inside. Its report lists those `calls`. In a stored session, `execute` runs again after a suspension or a crash, so it
 * must run the same plans in the same order.
 *
 * A plan that calls any other tool is refused. So are `run`, `runCall`, `runAtomic`, `openSession` and `runSession`, whose calls would not belong to this tool.
 *
 * `execute` need not catch what `unwrap` throws. If a person has refused the call that decided
 * the plan, the outcome is `Denied`. Otherwise the call fails.
 *
 * Throws a `TypeError` if an option is missing, misspelt or wrong.
 *
 * @example
 * ```ts
 * import { call, composite, contract, runCall, tool, unwrap } from "@toolscope/promise"
 *
 * const print = tool({ name: "print", contract: contract.irreversible, execute: () => "printed" })
 * const mail = tool({ name: "mail", contract: contract.irreversible, execute: () => "sent" })
 * const invite = composite({
 *   name: "invite",
 *   tools: [print, mail],
 *   execute: async (_, { fanout }) => [unwrap(await fanout(call(print))), unwrap(await fanout(call(mail)))]
 * })
 * console.log(await runCall(invite)) // => [ 'printed', 'sent' ]
 * ```
 *
 * @category Define tools
 * @since 0.2.0
 */
export const composite: {
  <const Name extends string, A, P extends AnySchema = StandardSchema<{}>>(
    options: CompositeOptions<Name, P> & {
      readonly result?: undefined
      readonly execute: (params: OutputOf<P>, context: CompositeContext) => A | PromiseLike<A> | Steps<A>
    }
  ): Tool<Name, InputOf<P>, A>
  <const Name extends string, S extends AnySchema, P extends AnySchema = StandardSchema<{}>, Answer = unknown>(
    options: CompositeOptions<Name, P> & {
      /** Checks what the tool answers. */
      readonly result: S
      readonly execute: (params: OutputOf<P>, context: CompositeContext) => Answer
    } & CheckedAgainst<Answer, S>
  ): Tool<Name, InputOf<P>, OutputOf<S>>
} = (options: CompositeOptions<string, any> & { readonly result?: unknown; readonly execute: unknown }): any => {
  checkOptions("composite()", options, compositeOptionNames)
  const { name, tools } = options
  if (typeof name !== "string" || name === "") throw mustBe("composite()", "name", "a non-empty string", name)
  const apiName = `composite(${JSON.stringify(name)})`
  checkTools(apiName, tools)
  const duplicateTool = tools.find((tool) => tools.find(({ name }) => name === tool.name) !== tool)
  if (duplicateTool !== undefined)
    throw usageError(apiName, `two tools are named ${JSON.stringify(duplicateTool.name)}: rename one`)
  const userExecute = options.execute
  if (typeof userExecute !== "function") throw mustBe(apiName, "execute", "a function", userExecute)
  const { execute, ...settings } = toCoreToolOptions(apiName, {
    ...options,
    execute: (params: unknown, context: ExecuteContext) =>
      inComposite(name, () => resolveGeneratorResult(userExecute(params, context), context))
  })
  return Core.composite(name, {
    ...settings,
    tools: coreTools(tools),
    execute: (params, context) =>
      execute(params, { ...context, services: Context.add(context.services, Tools, tools) }).catch(rethrowForCore)
  })
}

/**
 * Converts a `RunError` into a `CallError` of the core. Unwraps an `AtomicError` first: the call's report already says
 * what the scope has undone.
 */
const rethrowForCore = (rejection: unknown): never => {
  const error = rejection instanceof AtomicError ? rejection.reason : rejection
  throw error instanceof RunError ? new CallError({ reason: toCallErrorReason(error) }) : error
}

const toCallErrorReason = ({ message, report }: RunError): Denied | InnerFailed => {
  if (report.status === "refused") return new InnerFailed({ why: message, faults: report.faults })
  const causingCallIds = new Set(report.reason?.calls)
  const calls = report.calls.filter(({ id }) => causingCallIds.has(id))
  if (calls.length > 0 && calls.every(({ outcome }) => outcome === "Denied")) return new Denied({ expired: false })
  const failureSummary = calls.map(describeFailedCall).join("; ")
  const faults = calls.length === 1 ? innerFaultsOf(calls[0]!) : undefined
  return new InnerFailed({ why: failureSummary === "" ? message : failureSummary, ...(faults && { faults }) })
}

const innerFaultsOf = ({ error }: Report["calls"][number]): InnerFailed["faults"] =>
  error?._tag === "InnerFailed" ? (Object(error.details) as Partial<InnerFailed>).faults : undefined

const describeFailedCall = ({ error, outcome, tool }: Report["calls"][number]): string =>
  `${tool}: ${error?.message ?? outcome}`
