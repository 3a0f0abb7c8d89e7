/**
 * Turns a tool of the AI SDK into one that plans can call. A stop aborts the signal of its `execute`, and its `outputSchema` checks the
 * answer.
 */
import {
  composite,
  contract,
  tool,
  type Contract,
  type ExecuteContext,
  type StandardIssue,
  type StandardResult,
  type StandardSchema,
  type StopReason,
  type Tool,
  type ToolOptions
} from "@toolscope/promise"
import { asSchema, type FlexibleSchema, type ToolExecutionOptions } from "ai"
import type { Arrival, Inside } from "./arrival.ts"
import type { MadeOfTools, Preset, Settings } from "./types.ts"

/** The parts of an AI SDK tool that we read. */
export interface Definition {
  readonly description?: unknown
  readonly outputSchema?: FlexibleSchema
  readonly execute: (input: any, options: ToolExecutionOptions<any>) => unknown
}

/** The contract of a tool that has none: we assume the worst. */
const careful: Contract = { effect: "destructive", openWorld: true, asserted: "default" }
/** A tool that only calls others changes nothing itself. */
const calling: Contract = { ...careful, commit: "marked" }

export const contractOf = (
  said: Preset | Contract | MadeOfTools | undefined,
  isCaller: boolean
): Contract | MadeOfTools =>
  said === undefined ? (isCaller ? calling : careful) : typeof said === "string" ? contract[said] : said

/** The contract that a tool made of tools gets from the core. The type of a promise tool hides it. */
export const derivedContract = (made: Tool): Contract => (made as Tool & { readonly contract: Contract }).contract

const key = Symbol("@toolscope/ai-sdk/context")

/**
 * Inside `execute`: what Toolscope adds to the options of the AI SDK, such as `commit`, the idempotency key, the number of the attempt,
 * `ask` and `fanout`. Returns `undefined` if the tool was not called through Toolscope.
 *
 * @example
 * ```ts
 * import { contextOf } from "@toolscope/ai-sdk"
 * import { tool } from "ai"
 * import * as z from "zod"
 *
 * const pay = tool({
 *   inputSchema: z.object({ cents: z.number() }),
 *   execute: async ({ cents }, options) => `paid ${cents}, key ${contextOf(options)?.idempotencyKey}`
 * })
 * console.log(await pay.execute({ cents: 5 }, { toolCallId: "c", messages: [], context: {} })) // => paid 5, key undefined
 * ```
 *
 * @since 0.1.0
 */
export const contextOf = (options: ToolExecutionOptions<any>): ExecuteContext | undefined =>
  (options as { readonly [key]?: ExecuteContext })[key]

class Answer {
  readonly arrival: Arrival
  readonly value: unknown

  constructor(arrival: Arrival, value: unknown) {
    this.arrival = arrival
    this.value = value
  }
}

/** The AI SDK's own handling of a direct call, and the JSON Schema from which a model learns the type of the result. */
interface InProgram extends Pick<ToolOptions<string, StandardSchema>, "approval" | "approvalExpires" | "parameters"> {
  readonly output: object
}

export const toTool = (
  name: string,
  definition: Definition,
  options: {
    readonly contract: Contract | MadeOfTools
    readonly settings: Settings
    readonly arrivalOf: (key: string, params: unknown) => Arrival
    readonly inProgram?: InProgram
    readonly around: <A>(inside: Inside, run: () => A) => A
  }
): Tool => {
  const { cost, retry, timeout, totalTimeout } = options.settings
  const { output, ...checks } = options.inProgram ?? {}
  const common = {
    name,
    ...(typeof definition.description === "string" ? { description: definition.description } : {}),
    parameters: anything,
    ...checks,
    result: outputOf(definition.outputSchema, output),
    ...(timeout === undefined ? {} : { timeout }),
    ...(totalTimeout === undefined ? {} : { totalTimeout }),
    ...(retry === undefined ? {} : { retry }),
    ...(cost === undefined ? {} : { cost }),
    execute: (params: unknown, context: ExecuteContext) => {
      const arrival = options.arrivalOf(context.idempotencyKey, params)
      return options.around({ arrival, context }, () => attempt(arrival, context))
    }
  }
  const said = options.contract
  return "tools" in said ? composite({ ...common, tools: said.tools } as never) : tool({ ...common, contract: said })
}

/** The AI SDK has checked the input. */
const anything: StandardSchema<any> = {
  "~standard": { version: 1, vendor: "toolscope", validate: (value) => ({ value }) }
}

const attempt = async (arrival: Arrival, context: ExecuteContext): Promise<Answer> => {
  const { options } = arrival
  const stopped = new AbortController()
  const onStop = () => {
    // The reason that the AI SDK itself would give, or an AbortError, which libraries recognise.
    stopped.abort(options.abortSignal?.aborted === true ? options.abortSignal.reason : asError(context.signal.reason))
  }
  const onAlone = () => {
    stopped.abort(arrival.alone.signal.reason)
  }
  // only a call with a signal can be given up alone, and making a signal takes microseconds
  const alone = options.abortSignal === undefined ? undefined : arrival.alone.signal
  if (context.signal.aborted) onStop()
  else if (alone?.aborted === true) onAlone()
  context.signal.addEventListener("abort", onStop, { once: true })
  alone?.addEventListener("abort", onAlone, { once: true })
  try {
    const given = { ...options, abortSignal: stopped.signal, [key]: context }
    const answer = arrival.execute(arrival.input, given)
    return new Answer(
      arrival,
      isIterable(answer) ? await lastOf(answer, arrival, stopped.signal, context) : await answer
    )
  } catch (error) {
    // The tool has stopped because of the signal. That is not an error.
    if (context.signal.aborted && error === stopped.signal.reason) throw context.signal.reason
    throw error
  } finally {
    context.signal.removeEventListener("abort", onStop)
    alone?.removeEventListener("abort", onAlone)
  }
}

const asError = (reason: StopReason): Error =>
  Object.assign(new Error(reason.reason, { cause: reason }), { name: "AbortError" })

const isIterable = (u: unknown): u is AsyncIterable<unknown> =>
  typeof u === "object" &&
  u !== null &&
  typeof (u as Partial<AsyncIterable<unknown>>)[Symbol.asyncIterator] === "function"

/**
 * Passes on every value, which counts as progress, and returns the last one. After a stop it leaves the loop, so that the tool can release its
 * resources.
 */
const lastOf = async (
  values: AsyncIterable<unknown>,
  arrival: Arrival,
  signal: AbortSignal,
  { progress }: ExecuteContext
): Promise<unknown> => {
  let last: unknown
  let done = 0
  for await (const value of values) {
    if (signal.aborted) throw signal.reason
    last = value
    progress({ done: ++done })
    arrival.onPreliminary(value)
  }
  return last
}

/** True for an `async function*`. */
export const isStreaming = (execute: Definition["execute"]): boolean => {
  const prototype: unknown = execute.prototype
  return typeof prototype === "object" && prototype !== null && Symbol.asyncIterator in prototype
}

/** Checks the value inside an {@link Answer}. */
const outputOf = (output: FlexibleSchema | undefined, json: object | undefined): StandardSchema => ({
  "~standard": {
    ...(json === undefined ? {} : { jsonSchema: { input: () => json, output: () => json } }),
    version: 1,
    vendor: "toolscope",
    validate: async (u): Promise<StandardResult<unknown>> => {
      const { arrival, value } = u as Answer
      const checked = output === undefined ? { value } : await checkedBy(output, value)
      if (checked.issues === undefined) arrival.value = checked.value
      return checked
    }
  }
})

const checkedBy = async (output: FlexibleSchema, value: unknown): Promise<StandardResult<unknown>> => {
  const { validate } = asSchema(output)
  if (validate === undefined) return { value }
  const result = await validate(value)
  return result.success ? { value: result.value } : { issues: issuesOf(result.error) }
}

/** Zod's errors have their issues. For other libraries the AI SDK puts them into the cause. */
export const issuesOf = (error: Error): ReadonlyArray<StandardIssue> => {
  for (const issues of [(error as { readonly issues?: unknown }).issues, error.cause]) {
    if (Array.isArray(issues) && issues.length > 0 && issues.every(isIssue)) return issues
  }
  return [{ message: error.message }]
}

const isIssue = (u: unknown): u is StandardIssue =>
  typeof u === "object" && u !== null && typeof (u as Partial<StandardIssue>).message === "string"
