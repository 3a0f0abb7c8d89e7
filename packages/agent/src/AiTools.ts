/**
 * Converts toolkits of `effect/ai` into tools of Toolscope, and back. Handlers stay as they are.
 *
 * | `effect/ai` | Toolscope |
 * | --- | --- |
 * | the annotation {@link Contract} | the contract |
 * | without it: `Readonly`, `Destructive`, `Idempotent`, `OpenWorld` | a contract with `asserted: "hint"` |
 * | none of these | `Contract.unknown` |
 * | `needsApproval` | the approval rule; inside a plan or a program, it asks if it has to wait |
 * | `modelOutput` of a handler | read by the model of an agent in place of the value, and stored with it |
 * | `failureMode` | ignored: a failure is always the typed error of the call |
 * | `success` | checked: a result that does not fit fails its own call, and no other |
 *
 * @since 0.1.0
 */
import { type Contract as CoreContract, Fanout, Plan, PlanDocument, type Tool } from "@toolscope/core"
import { Guard } from "@toolscope/core/internal/shared/guard"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Ai from "./internal/provider/ai.ts"
import * as Toolkits from "./internal/tools/toolkit.ts"
import { withoutUrlSecrets } from "@toolscope/core/internal/shared/clients"

/**
 * Annotates a tool of `effect/ai` with its contract: `tool.annotate(AiTools.Contract, Contract.readOnly)`.
 *
 * @since 0.1.0
 */
export const Contract: Context.Reference<CoreContract.Contract | undefined> = Toolkits.ContractOf

/**
 * The tools of a toolkit by name, without those that only a provider can run.
 *
 * @since 0.1.0
 */
export type FromToolkit<All extends Ai.AiTools> = {
  readonly [Name in keyof All & string]: Tool.Tool<
    Name,
    Ai.AiTool.Parameters<All[Name]>,
    Ai.AiTool.Success<All[Name]>,
    Ai.AiTool.Failure<All[Name]> | Ai.AiError.AiError,
    Ai.AiTool.HandlerServices<All[Name]>
  >
}

/**
 * Converts the tools of a toolkit, for use in plans.
 *
 * @example
 * ```ts
 * import { AiTools } from "@toolscope/agent"
 * import { Contract, Fanout, Plan } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 * import * as Schema from "effect/Schema"
 * import { Tool, Toolkit } from "effect/ai"
 *
 * const Add = Tool.make("add", {
 *   parameters: Schema.Struct({ a: Schema.Number, b: Schema.Number }),
 *   success: Schema.Number
 * }).annotate(AiTools.Contract, Contract.readOnly)
 * const kit = Toolkit.make(Add)
 * const program = Effect.gen(function* () {
 *   const { add } = yield* AiTools.fromToolkit(kit)
 *   return yield* Fanout.run(Plan.all([Plan.call(add, { a: 1, b: 2 }), Plan.call(add, { a: 3, b: 4 })]))
 * })
 * const handlers = kit.toLayer({ add: ({ a, b }) => Effect.succeed(a + b) })
 * console.log(await Effect.runPromise(Effect.provide(program, handlers))) // => [ 3, 7 ]
 * ```
 *
 * @since 0.1.0
 */
export const fromToolkit: {
  <All extends Ai.AiTools>(
    toolkit: Ai.Toolkit.Toolkit<All>
  ): Effect.Effect<FromToolkit<All>, never, Ai.AiTool.HandlersFor<All>>
  <All extends Ai.AiTools>(toolkit: Ai.Toolkit.WithHandler<All>): Effect.Effect<FromToolkit<All>>
} = (toolkit: Ai.AnyToolkit<any>): Effect.Effect<any> =>
  Effect.map(Toolkits.fromToolkit(toolkit), ({ tools }) =>
    Object.fromEntries(tools.map((tool) => [tool.name, tool]))
  ) as never

/**
 * Makes a toolkit of tools, with the layer of its handlers, for modules that expect one: `LanguageModel`, `Chat`,
 * `McpServer`.
 *
 * Each call runs as a fan-out of its own, with the contract, timeout and retries of its tool. A typed error of the tool
 * stays as it is; any other failure becomes an `AiError`. Whoever runs the toolkit has to ask for approvals.
 * Those cannot expire, so a tool with `approvalExpires` is refused with a `TypeError`.
 *
 * @since 0.1.0
 */
export const toToolkit = <T extends Tool.Any>(
  tools: ReadonlyArray<T>
): {
  readonly toolkit: Ai.Toolkit.Toolkit<{ readonly [Name in T["name"]]: Ai.AiTool.Any }>
  readonly layer: Layer.Layer<
    Ai.AiTool.Handler<T["name"]>,
    never,
    T extends Tool.Tool<any, any, any, any, infer R> ? R : never
  >
} => {
  const expiring = tools.find(({ approvalExpires }) => approvalExpires !== undefined)
  if (expiring !== undefined)
    throw new TypeError(
      `tool ${JSON.stringify(expiring.name)} has approvalExpires, but the approvals of effect/ai cannot expire: run the tool with Agent.run, or remove the limit`
    )
  const toolkit = Ai.Toolkit.make(...tools.map(Toolkits.toAiTool))
  const handlers = tools.map((tool) => {
    const withoutApproval = Object.assign(Object.create(Object.getPrototypeOf(tool) as object), tool, {
      approval: undefined
    }) as Tool.Any
    return [tool.name, (params: unknown) => runOne(withoutApproval, params)] as const
  })
  return {
    toolkit,
    layer: toolkit.toLayer(Effect.map(Effect.context(), () => Object.fromEntries(handlers) as never))
  } as never
}

/** A guard tells `run_code` that a model has written its program. A toolkit sees no conversation, so the guard lasts for one call. */
const optionsFor = ({ name }: Tool.Any): Fanout.Options =>
  (name === "run_code" ? new Guard({ holds: true, notices: "none" }).options : {}) as Fanout.Options

const runOne = (tool: Tool.Any, params: unknown): Effect.Effect<unknown, unknown, any> => {
  const plan = Schema.isSchema(tool.parameters)
    ? Effect.succeed(Plan.call(tool as Tool.Tool<string, unknown, unknown, unknown, unknown>, params))
    : Effect.map(PlanDocument.decode({ toolscope: 1, plan: { call: tool.name, params } }, [tool]), ({ plan }) => plan)
  return Effect.catch(
    Effect.flatMap(plan as Effect.Effect<Plan.Any>, (plan) => Fanout.run(plan, optionsFor(tool))),
    (error): Effect.Effect<never, unknown> => {
      const own = "reason" in error && "calls" in error.reason ? error.reason.calls[0]?.error : undefined
      if (own !== undefined && !Ai.isCallError(own)) return Effect.fail(own)
      return Effect.fail(
        Ai.unknownError(own instanceof Error ? withoutUrlSecrets(own.message) : (error as Error).message)
      )
    }
  )
}
