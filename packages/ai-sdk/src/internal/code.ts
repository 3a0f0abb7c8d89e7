/**
 * Code mode: the model gets one tool, `run_code`, whose programs call the application's tools. The AI SDK never sees those calls, so we check their
 * input and ask for their approvals ourselves.
 */
import { checkIdentity } from "@toolscope/adapter/internal/shared/portable"
import type {
  Authorization,
  CallToAuthorize,
  StandardResult,
  StandardSchema,
  Tool,
  ToolOptions
} from "@toolscope/promise"
import { approvalBy } from "@toolscope/promise/internal/shared/authorize"
import { asSchema, type FlexibleSchema, jsonSchema, type ToolExecutionOptions } from "ai"
import { Arrival } from "./arrival.ts"
import { contractOf, type Definition, issuesOf, toTool } from "./execute.ts"
import { limitOf } from "./expiry.ts"
import {
  type Callable,
  type Callables,
  contextSchemaOf,
  descriptionOf,
  hidesValue,
  needsPreparing,
  prepare,
  valueOf
} from "./inProgram.ts"
import { findOwnTool } from "./ownTools.ts"
import type { Reading } from "./reading.ts"
import type { Around } from "./scope.ts"
import { isCovered } from "./toolApproval.ts"
import type { Options } from "./types.ts"

export const runCodeName = "run_code"

interface Conversation {
  readonly around: Around
  readonly reading: Reading
  /** The options that the AI SDK passed to the programs that run now. They belong to one turn, so they share their messages and context. */
  readonly outer: (call?: CallToAuthorize) => ToolExecutionOptions<any>
  /** Makes the value of a call from that of its `execute`. Default: what the model would read. */
  readonly toValue?: typeof valueOf
  /** Runs a `needsApproval`. */
  readonly within?: <A>(run: () => A) => A
}

export interface RunCode {
  /** The tool that plans call. */
  readonly tool: Tool
  /** The tool that the AI SDK sees, before it joins its turn. */
  readonly definition: Definition & { readonly inputSchema: FlexibleSchema }
}

export const runCodeOf = async (
  tools: Callables,
  options: Options<any>,
  conversation: Conversation
): Promise<RunCode> => {
  for (const [name, definition] of tools) await checkNames("toolscope()", name, options.contracts?.[name], definition)
  const inner = await Promise.all(
    tools.map(
      async ([name, definition]) => findOwnTool(definition) ?? innerTool(name, definition, options, conversation)
    )
  )
  const tool = options.code!(inner)
  if ((tool as Partial<Tool> | undefined)?.name !== runCodeName)
    throw new TypeError("toolscope(): code must return the tool run_code: pass codeTool of @toolscope/code/promise")
  const inputSchema = jsonSchema({
    type: "object",
    properties: { code: { type: "string", description: "The program" } },
    required: ["code"],
    additionalProperties: false
  })
  const description = descriptionOf(tool.description, tools)
  const contextSchema = contextSchemaOf(tools)
  // the turn runs `tool` itself, so nothing calls this `execute`
  return {
    tool,
    definition: { description, inputSchema, ...(contextSchema && { contextSchema }), execute: () => undefined }
  }
}

/** A tool whose calls the AI SDK never sees. */
export const innerTool = async (
  name: string,
  definition: Callable,
  options: Options<any>,
  { around, outer, reading, toValue = valueOf, within = (run) => run() }: Conversation,
  more: Pick<ToolOptions<string, StandardSchema>, "approver" | "toModelOutput" | "wholeInPrograms"> = {}
): Promise<Tool> => {
  const { inputSchema, needsApproval = false } = definition
  const outputSchema = hidesValue(definition) ? undefined : definition.outputSchema
  const [input, output] = await Promise.all([jsonSchemaOf(inputSchema), jsonSchemaOf(outputSchema)])
  const execute: Definition["execute"] = (given, options) =>
    given instanceof Unchecked || needsPreparing(definition)
      ? executePrepared(name, definition, given, options)
      : definition.execute(given, options)
  const rule = async (call: CallToAuthorize): Promise<Authorization> => {
    const given = outer(call)
    const { contextSchema } = definition
    const asks = await within(async () => {
      const checking: ReturnType<Check> =
        contextSchema === undefined ? { value: given.context } : checkOf(contextSchema)(given.context)
      const checked = "then" in checking ? await checking : checking
      if (checked.issues !== undefined) throw new TypeError("its contextSchema refuses the context")
      const ask = needsApproval as (...args: Array<unknown>) => unknown
      return withDecoded(call.params, (input) => ask.call(definition, input, { ...given, context: checked.value }))
    })
    return asks ? "ask" : "allow"
  }
  // a tool with a rule counts as a write, even if `toolApproval` replaces that rule
  const isReplaced = isCovered(options.toolApproval, name)
  const approval =
    typeof needsApproval === "function" && !isReplaced ? approvalBy(rule) : () => needsApproval === true && !isReplaced
  const expires = limitOf(options, name)
  return toTool(name, definition, {
    contract: contractOf(options.contracts?.[name], false),
    settings: options.settings?.[name] ?? {},
    around: around.run,
    arrivalOf: (toolCallId, params) =>
      new Arrival({ tool: name, input: params, execute, options: { ...outer(), toolCallId } }, undefined, reading),
    inProgram: {
      output,
      valueOf: (arrival, value) => toValue(definition, arrival, value),
      checks: {
        parameters: parametersOf(inputSchema, input),
        ...(needsApproval === false ? {} : { approval }),
        ...more,
        ...(expires === Infinity ? {} : { approvalExpires: expires })
      }
    }
  })
}

/** Some schemas have no JSON form. Their type is then `unknown`. */
export const jsonSchemaOf = async (schema: FlexibleSchema | undefined): Promise<object> => {
  try {
    return schema === undefined ? {} : await asSchema(schema).jsonSchema
  } catch {
    return {}
  }
}

/** Throws if the `identity` of a contract names no parameter of its tool. */
export const checkNames = async (
  where: string,
  name: string,
  contract: unknown,
  { inputSchema }: Pick<Callable, "inputSchema">
): Promise<void> => {
  if (!("identity" in Object(contract))) return
  const json = await jsonSchemaOf(inputSchema)
  checkIdentity(where, name, contract, () => (Object.keys(json).length > 0 ? json : inputSchema))
}

/** Input whose schema is asynchronous. A call is admitted synchronously, so the check ends when the call has started. */
class Unchecked {
  readonly #input: unknown
  readonly #result: PromiseLike<StandardResult<unknown>>

  constructor(input: unknown, result: PromiseLike<StandardResult<unknown>>) {
    this.#input = input
    this.#result = result
    // the call may never start
    result.then(undefined, () => {})
  }

  async checked(): Promise<unknown> {
    const result = await this.#result
    if (result.issues === undefined) return result.value
    throw new TypeError(`invalid input: ${result.issues.map(({ message }) => message).join("; ")}`)
  }

  toJSON(): unknown {
    return this.#input
  }
}

/** Stays synchronous unless the schema is not, because a rule may call `currentChat`. */
export const withDecoded = <A>(params: unknown, use: (input: unknown) => A | PromiseLike<A>): A | PromiseLike<A> =>
  params instanceof Unchecked ? params.checked().then(use) : use(params)

/** The input of a call, once its schema has checked it. */
export const decoded = async (params: unknown): Promise<unknown> => await withDecoded(params, (input) => input)

/** Yields, so that it can pass on the values of a streaming tool. */
async function* executePrepared(
  name: string,
  definition: Callable,
  given: unknown,
  options: ToolExecutionOptions<any>
): AsyncIterable<unknown> {
  const input = await decoded(given)
  const answer = definition.execute(input, await prepare(name, definition, input, options))
  if (Symbol.asyncIterator in Object(answer)) yield* answer as AsyncIterable<unknown>
  else yield answer
}

const parametersOf = (schema: FlexibleSchema | undefined, json: object): StandardSchema => {
  const check = checkOf(schema)
  const standard = {
    version: 1,
    vendor: "toolscope",
    jsonSchema: { input: () => json, output: () => json },
    validate: (input: unknown): StandardResult<unknown> => {
      const result = check(input)
      return "then" in result ? { value: new Unchecked(input, result) } : result
    }
  } as const
  return { "~standard": standard }
}

type Check = (input: unknown) => StandardResult<unknown> | PromiseLike<StandardResult<unknown>>

/** The AI SDK would make the check of every Standard Schema asynchronous, so we use that schema itself. */
const checkOf = (schema: FlexibleSchema | undefined): Check => {
  if (schema !== undefined && "~standard" in schema)
    return (input) => (schema as StandardSchema)["~standard"].validate(input)
  const { validate } = asSchema(schema)
  if (validate === undefined) return (value) => ({ value })
  const read = (result: Awaited<ReturnType<typeof validate>>): StandardResult<unknown> =>
    result.success ? { value: result.value } : { issues: issuesOf(result.error) }
  return (input) => {
    const result = validate(input)
    return "then" in result ? result.then(read) : read(result)
  }
}
