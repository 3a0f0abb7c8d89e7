/**
 * Code mode: the model gets one tool, `run_code`, whose programs call the application's tools. The AI SDK never sees those calls, so we check their
 * input and ask for their approvals ourselves.
 *
 * An inner tool is one that such a program calls.
 *
 * `createChats` makes its tools in the same way, since the AI SDK does not see their calls either.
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
import { approvalFromRule } from "@toolscope/promise/internal/shared/authorize"
import { asSchema, type FlexibleSchema, jsonSchema, type ToolExecutionOptions } from "ai"
import { Arrival } from "./arrival.ts"
import { withIdentityCheck } from "./checkedIdentity.ts"
import { resolveContract, type ToolDefinition, listIssues, toRuntimeTool } from "./execute.ts"
import { approvalExpiryMillis } from "./expiry.ts"
import {
  type ProgramTool,
  type ProgramTools,
  combineContextSchemas,
  describeRunCode,
  mayHideValue,
  needsPreparing,
  prepareExecute,
  toProgramValue
} from "./inProgram.ts"
import { findNativeTool } from "./nativeTools.ts"
import type { ResultPresenter } from "./resultPresenter.ts"
import type { CallScope } from "./callScope.ts"
import { isCoveredByToolApproval } from "./toolApproval.ts"
import type { Options } from "./types.ts"

export const runCodeName = "run_code"

/** Gives the calls of a program what the AI SDK would give them. */
interface ProgramHost {
  readonly callScope: CallScope
  readonly resultPresenter: ResultPresenter
  /** The options that the AI SDK passed to the programs that run now. They belong to one turn, so they share their messages and context. */
  readonly findOuterOptions: (call?: CallToAuthorize) => ToolExecutionOptions<any>
  /** Makes the value of a call from that of its `execute`. Default: what the model would read. */
  readonly toValue?: typeof toProgramValue
  /** Runs a `needsApproval`. */
  readonly runApprovalRule?: <A>(run: () => A) => A
}

export interface RunCode {
  /** The tool that plans call. */
  readonly tool: Tool
  /** The tool that the AI SDK sees, before it joins its turn. */
  readonly definition: ToolDefinition & { readonly inputSchema: FlexibleSchema }
}

/** Makes `run_code`, whose programs may call these tools. */
export const makeRunCode = async (tools: ProgramTools, options: Options<any>, host: ProgramHost): Promise<RunCode> => {
  for (const [name, definition] of tools)
    await checkIdentityNames("toolscope()", name, options.contracts?.[name], definition)
  const innerTools = await Promise.all(
    tools.map(
      async ([name, definition]) => findNativeTool(definition) ?? makeInnerTool(name, definition, options, host)
    )
  )
  const tool = options.code!(innerTools)
  if ((tool as Partial<Tool> | undefined)?.name !== runCodeName)
    throw new TypeError("toolscope(): code must return the tool run_code: pass codeTool of @toolscope/code/promise")
  const inputSchema = jsonSchema({
    type: "object",
    properties: { code: { type: "string", description: "The program" } },
    required: ["code"],
    additionalProperties: false
  })
  const description = describeRunCode(tool.description, tools)
  const contextSchema = combineContextSchemas(tools)
  // the turn runs `tool` itself, so nothing calls this `execute`
  return {
    tool,
    definition: { description, inputSchema, ...(contextSchema && { contextSchema }), execute: () => undefined }
  }
}

/** A tool whose calls the AI SDK never sees. */
export const makeInnerTool = async (
  name: string,
  definition: ProgramTool,
  options: Options<any>,
  {
    callScope,
    findOuterOptions,
    resultPresenter,
    toValue = toProgramValue,
    runApprovalRule = (run) => run()
  }: ProgramHost,
  extraOptions: Pick<ToolOptions<string, StandardSchema>, "approver" | "toModelOutput" | "wholeInPrograms"> = {}
): Promise<Tool> => {
  const { needsApproval = false } = definition
  const inputSchema = await withIdentityCheck(definition.inputSchema, options.contracts?.[name])
  const outputSchema = mayHideValue(definition) ? undefined : definition.outputSchema
  const [inputJsonSchema, outputJsonSchema] = await Promise.all([toJsonSchema(inputSchema), toJsonSchema(outputSchema)])
  const execute: ToolDefinition["execute"] = (params, options) =>
    params instanceof PendingInput || needsPreparing(definition)
      ? executePrepared(name, definition, params, options)
      : definition.execute(params, options)
  const approvalRule = async (call: CallToAuthorize): Promise<Authorization> => {
    const outerOptions = findOuterOptions(call)
    const { contextSchema } = definition
    const mustAsk = await runApprovalRule(async () => {
      const contextCheck: ReturnType<Validator> =
        contextSchema === undefined
          ? { value: outerOptions.context }
          : makeValidator(contextSchema)(outerOptions.context)
      const checked = "then" in contextCheck ? await contextCheck : contextCheck
      if (checked.issues !== undefined) throw new TypeError("its contextSchema refuses the context")
      const needsApprovalFunction = needsApproval as (...args: Array<unknown>) => unknown
      return withCheckedInput(call.params, (input) =>
        needsApprovalFunction.call(definition, input, { ...outerOptions, context: checked.value })
      )
    })
    return mustAsk ? "ask" : "allow"
  }
  // If `toolApproval` replaces the tool's own rule, keep a rule that never asks, because a tool with a rule counts as
  // a write.
  const isRuleReplaced = isCoveredByToolApproval(options.toolApproval, name)
  const approval =
    typeof needsApproval === "function" && !isRuleReplaced
      ? approvalFromRule(approvalRule)
      : () => needsApproval === true && !isRuleReplaced
  const expiryMillis = approvalExpiryMillis(options, name)
  return toRuntimeTool(name, definition, {
    contract: resolveContract(options.contracts?.[name], { callsOtherTools: false }),
    settings: options.settings?.[name] ?? {},
    runInCall: callScope.run,
    // An inner call gets its idempotency key as its id, and has no parent call.
    findArrival: (toolCallId, params) =>
      new Arrival(
        { tool: name, input: params, execute, options: { ...findOuterOptions(), toolCallId } },
        undefined,
        resultPresenter
      ),
    inProgram: {
      outputJsonSchema,
      mayHideValue: mayHideValue(definition),
      toProgramValue: (arrival, value) => toValue(definition, arrival, value),
      checks: {
        parameters: toParametersSchema(inputSchema, inputJsonSchema),
        ...(needsApproval === false ? {} : { approval }),
        ...extraOptions,
        ...(expiryMillis === Infinity ? {} : { approvalExpires: expiryMillis })
      }
    }
  })
}

/** Returns `{}` for a schema that has no JSON form. A program then sees the type `unknown`. */
export const toJsonSchema = async (schema: FlexibleSchema | undefined): Promise<object> => {
  try {
    return schema === undefined ? {} : await asSchema(schema).jsonSchema
  } catch {
    return {}
  }
}

/** Throws if the `identity` of a contract does not fit the parameters of its tool. */
export const checkIdentityNames = async (
  apiName: string,
  name: string,
  contract: unknown,
  { inputSchema }: Pick<ProgramTool, "inputSchema">
): Promise<void> => {
  if (!("identity" in Object(contract))) return
  const json = await toJsonSchema(inputSchema)
  const zodObject = "shape" in Object(inputSchema) ? inputSchema : undefined
  checkIdentity(apiName, name, contract, () => (Object.keys(json).length > 0 ? json : inputSchema), zodObject)
}

/** Input whose schema is asynchronous. A call is admitted synchronously, so the check ends when the call has started. */
class PendingInput {
  readonly #input: unknown
  readonly #result: PromiseLike<StandardResult<unknown>>

  constructor(input: unknown, result: PromiseLike<StandardResult<unknown>>) {
    this.#input = input
    this.#result = result
    // The call may never start, so keep a rejection from being reported as unhandled.
    result.then(undefined, () => {})
  }

  async awaitChecked(): Promise<unknown> {
    const result = await this.#result
    if (result.issues === undefined) return result.value
    throw new TypeError(`invalid input: ${result.issues.map(({ message }) => message).join("; ")}`)
  }

  toJSON(): unknown {
    return this.#input
  }
}

/**
 * Calls `use` with the checked input. Stays synchronous unless the schema is not, because a rule may call
 * `currentChat`.
 */
export const withCheckedInput = <A>(
  params: unknown,
  use: (input: unknown) => A | PromiseLike<A>
): A | PromiseLike<A> => (params instanceof PendingInput ? params.awaitChecked().then(use) : use(params))

/** The input of a call, once its schema has checked it. */
export const awaitCheckedInput = async (params: unknown): Promise<unknown> =>
  await withCheckedInput(params, (input) => input)

/**
 * Finishes the check of the input, runs the tool's hooks, and then its `execute`. It is a generator, so that it can
 * pass on the values of a streaming tool.
 */
async function* executePrepared(
  name: string,
  definition: ProgramTool,
  params: unknown,
  options: ToolExecutionOptions<any>
): AsyncIterable<unknown> {
  const input = await awaitCheckedInput(params)
  const returned = definition.execute(input, await prepareExecute(name, definition, input, options))
  if (Symbol.asyncIterator in Object(returned)) yield* returned as AsyncIterable<unknown>
  else yield returned
}

const toParametersSchema = (schema: FlexibleSchema | undefined, json: object): StandardSchema => {
  const validateInput = makeValidator(schema)
  const standard = {
    version: 1,
    vendor: "toolscope",
    jsonSchema: { input: () => json, output: () => json },
    validate: (input: unknown): StandardResult<unknown> => {
      const result = validateInput(input)
      return "then" in result ? { value: new PendingInput(input, result) } : result
    }
  } as const
  return { "~standard": standard }
}

type Validator = (input: unknown) => StandardResult<unknown> | PromiseLike<StandardResult<unknown>>

/** The AI SDK would make the check of every Standard Schema asynchronous, so we use that schema itself. */
const makeValidator = (schema: FlexibleSchema | undefined): Validator => {
  if (schema !== undefined && "~standard" in schema)
    return (input) => (schema as StandardSchema)["~standard"].validate(input)
  const { validate } = asSchema(schema)
  if (validate === undefined) return (value) => ({ value })
  const toStandardResult = (result: Awaited<ReturnType<typeof validate>>): StandardResult<unknown> =>
    result.success ? { value: result.value } : { issues: listIssues(result.error) }
  return (input) => {
    const result = validate(input)
    return "then" in result ? result.then(toStandardResult) : toStandardResult(result)
  }
}
