/**
 * Converts tools between Toolscope and `effect/ai`.
 */
import { Attempt, Contract, Tool } from "@toolscope/core"
import { warnOfThrow } from "@toolscope/core/internal/shared/mistakes"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { StandardSchemaV1 } from "effect/StandardSchema"
import * as Stream from "effect/Stream"
import { AiError, AiTool, type AiTools, type AnyToolkit, Prompt, type Toolkit } from "../effectAi.ts"
import { modelOutput } from "./modelOutput.ts"

/** Annotates a tool of `effect/ai` with a contract. */
export const ContractOf: Context.Reference<Contract.Contract | undefined> = Context.Reference<
  Contract.Contract | undefined
>("@toolscope/agent/Contract", { defaultValue: () => undefined })

/** The information that an approval rule may read besides the parameters. */
export interface ApprovalContext {
  messages: ReadonlyArray<Prompt.Message> | undefined
}

/** The provider's ids of the calls of a plan, by their paths. */
export const CallIds: Context.Reference<ReadonlyMap<string, string>> = Context.Reference<ReadonlyMap<string, string>>(
  "@toolscope/agent/CallIds",
  { defaultValue: () => new Map() }
)

const isAnnotated = (tool: AiTool.Any, key: { readonly key: string }): boolean =>
  tool.annotations.mapUnsafe.has(key.key)

/** The annotated contract; without one, a contract made of the hints; without hints, the most careful one. */
export const contractOf = (tool: AiTool.Any): Contract.Contract => {
  const own = Context.get(tool.annotations, ContractOf)
  if (own !== undefined) return own
  const hints = [AiTool.Readonly, AiTool.Destructive, AiTool.Idempotent, AiTool.OpenWorld]
  if (!hints.some((hint) => isAnnotated(tool, hint))) return Contract.unknown
  const openWorld = Context.get(tool.annotations, AiTool.OpenWorld)
  const asserted = "hint"
  if (Context.get(tool.annotations, AiTool.Readonly)) return Contract.make({ effect: "none", openWorld, asserted })
  return Contract.make({
    effect: Context.get(tool.annotations, AiTool.Destructive) ? "destructive" : "additive",
    repeat: Context.get(tool.annotations, AiTool.Idempotent) ? "natural" : "never",
    openWorld,
    asserted
  })
}

const annotated = (tool: AiTool.Any, contract: Contract.Contract): AiTool.Any =>
  tool
    .annotate(ContractOf, contract)
    .annotate(AiTool.Readonly, contract.effect === "none")
    .annotate(AiTool.Destructive, contract.effect === "destructive" || contract.effect === "mutating")
    .annotate(AiTool.Idempotent, contract.effect === "none" || contract.repeat === "natural")
    .annotate(AiTool.OpenWorld, contract.openWorld ?? true) as AiTool.Any

/** A JSON Schema that does not validate. `effect/ai` does not check the parameters of such tools either. */
const unchecked = (schema: object): StandardSchemaV1<unknown, unknown> =>
  ({
    "~standard": {
      version: 1,
      vendor: "effect/ai",
      validate: (value: unknown) => ({ value }),
      jsonSchema: { input: () => schema, output: () => schema }
    }
  }) as never

/**
 * Toolscope evaluates approval rules before a call is part of a plan. A rule that has to wait, or needs the id of the
 * call, asks.
 */
const approvalOf = ({ needsApproval }: AiTool.Any, context: ApprovalContext): Tool.Approval<never> | undefined => {
  if (needsApproval === undefined || needsApproval === false) return undefined
  if (needsApproval === true) return "always"
  const unknowable = (what: string): never => {
    throw new Error(`${what} is not known before the call is part of a plan`)
  }
  const options = {
    get toolCallId() {
      return unknowable("the id of the call")
    },
    get messages() {
      return context.messages ?? unknowable("the conversation")
    }
  }
  return (params) => {
    const answer = needsApproval(params, options)
    if (typeof answer === "boolean") return answer
    const exit = Effect.runSyncExit(answer)
    return exit._tag === "Success" ? exit.value : true
  }
}

const hasHandler = (tool: AiTool.Any): boolean =>
  !AiTool.isProviderDefined(tool) || (tool as AiTool.AnyProviderDefined).requiresHandler

/** Converts a tool of a toolkit. Each attempt runs the handler through `handle`. */
const fromAiTool = (kit: Toolkit.WithHandler<AiTools>, tool: AiTool.Any, context: ApprovalContext): Tool.Any => {
  const raw = AiTool.isDynamic(tool) ? (tool as AiTool.AnyDynamic).jsonSchema : undefined
  const isUnchecked = raw !== undefined
  const approval = approvalOf(tool, context)
  const encode = Schema.encodeUnknownEffect(Schema.toCodecJson(tool.parametersSchema as Schema.Codec<unknown>))
  const isValidResult = Schema.is(tool.successSchema as Schema.Codec<unknown>)
  return Tool.make(tool.name as string, {
    description: AiTool.getDescription(tool) ?? "",
    ...(tool.toModelOutput === undefined ? {} : { toModelOutput: tool.toModelOutput }),
    parameters: (isUnchecked ? unchecked(raw) : tool.parametersSchema) as Schema.Codec<unknown>,
    success: tool.successSchema as Schema.Codec<unknown>,
    failure: Schema.Union([tool.failureSchema as Schema.Codec<unknown>, AiError.AiError]),
    contract: contractOf(tool),
    ...(approval === undefined ? {} : { approval: approval as Tool.Approval<unknown> }),
    handler: (params: unknown) =>
      Effect.gen(function* () {
        const { call, progress } = yield* Attempt.current
        const id = (yield* CallIds).get(call) ?? call
        const encoded = isUnchecked ? (params as Schema.Json) : yield* Effect.orDie(encode(params))
        const results = yield* kit.handle(tool.name, encoded, id)
        let done = 0
        const final = Stream.filter(results, ({ preliminary }) => {
          if (preliminary) progress({ done: ++done })
          return !preliminary
        })
        const last = yield* Stream.runLast(final)
        if (Option.isNone(last)) return yield* Effect.die(new Error(`the toolkit returned no result for ${tool.name}`))
        const { isFailure, result } = last.value
        return isFailure ? yield* Effect.fail(result) : result
      }).pipe(
        Effect.catch((error: unknown) => {
          // The result does not fit the schema. Toolscope checks it again, and reports where it is wrong.
          const reason = AiError.isAiError(error) ? error.reason : undefined
          return reason?._tag === "ToolResultEncodingError" && !isValidResult(reason.toolResult)
            ? Effect.succeed(reason.toolResult)
            : Effect.fail(error)
        })
      ) as Effect.Effect<unknown, unknown>
  })
}

/** Converts the tools that have handlers. Returns those that only the provider can run as `provided`. */
export const fromToolkit = (
  toolkit: AnyToolkit<any>,
  context: ApprovalContext = { messages: undefined }
): Effect.Effect<
  { readonly tools: ReadonlyArray<Tool.Any>; readonly provided: ReadonlyArray<AiTool.Any> },
  never,
  any
> =>
  Effect.map(
    Effect.isEffect(toolkit) ? (toolkit as Effect.Effect<Toolkit.WithHandler<AiTools>>) : Effect.succeed(toolkit),
    (kit) => {
      const all = Object.values(kit.tools as AiTools)
      return {
        tools: all.filter(hasHandler).map((tool) => fromAiTool(kit as Toolkit.WithHandler<AiTools>, tool, context)),
        provided: all.filter((tool) => !hasHandler(tool))
      }
    }
  )

/** Converts a tool of Toolscope, without its handler. */
export const toAiTool = (tool: Tool.Any): AiTool.Any => {
  const { approval, contract } = tool
  const needsApproval =
    typeof approval === "function"
      ? (params: never) => {
          try {
            return approval(params, contract)
          } catch (error) {
            warnOfThrow(`the approval rule for "${tool.name}"`, "a person is asked", error)
            return true
          }
        }
      : approval === "always" || (approval === "byContract" && !Contract.canUndo(contract))
  const options = {
    description: tool.description,
    success: Schema.isSchema(tool.success) ? tool.success : Schema.Unknown,
    failure: tool.failure,
    failureMode: "return",
    needsApproval: needsApproval as AiTool.NeedsApproval<any>,
    ...(tool.toModelOutput === undefined ? {} : { toModelOutput: (value: unknown) => modelOutput(tool, value) ?? [] })
  } as const
  const made = Schema.isSchema(tool.parameters)
    ? AiTool.make(tool.name, { ...options, parameters: tool.parameters as Schema.Codec<unknown> })
    : AiTool.dynamic(tool.name, { ...options, parameters: { ...Tool.parametersJsonSchema(tool) } })
  return annotated(made as unknown as AiTool.Any, contract)
}
