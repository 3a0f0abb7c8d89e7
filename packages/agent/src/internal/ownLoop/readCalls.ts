/**
 * Makes a turn of the calls that `effect/ai` has chosen to run.
 *
 * - **Decoded as `effect/ai` decodes.** It asks for no approval if the parameters do not fit. So a reader that forgives more, as
 *   the agent's does, would run such a call unapproved.
 * - **Keyed by position.** A provider may repeat an id, and gives the replay of a job new ones.
 */
import { Contract, Plan, PlanDocument, Refusal, type Tool } from "@toolscope/core"
import { aroundHandler } from "@toolscope/core/internal/shared/limits"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import { AiTool, type AiTools } from "../effectAi.ts"
import type { Call } from "../options/agent.ts"
import { warnOfTools } from "../options/checks.ts"
import type { ModelCall } from "../provider/ai.ts"
import { currentRules } from "../rules.ts"
import { checkLookUps } from "../tools/checkLookUps.ts"
import { fromAiTool, hasHandler } from "../tools/toolkit.ts"
import { type Explanation, faulty, notRun } from "../turn/explain.ts"
import type { Planned, Turn } from "../turn/readTurn.ts"
import { canEncode, unheld } from "./guarded.ts"
import { joinTurn, OwnTool } from "./joinTurn.ts"
import { copyTool } from "./runCall.ts"
import { handleInTurn, WrittenParams } from "./runningTurn.ts"

export interface Noted extends Pick<Call, "id" | "name" | "params"> {
  readonly options?: { readonly idempotencyKey: string } | undefined
}

/** `effect/ai` has asked for the approval already. */
const convertTool = memoize((given: AiTool.Any): Tool.Any => {
  const tool = copyTool(fromAiTool(handleInTurn, given), { approval: undefined })
  const own = Context.get(given.annotations, OwnTool)
  if (own !== undefined) return joinTurn(given, own, tool)
  return tool.contract === Contract.unknown ? copyTool(tool, { contract: unheld }) : tool
})

/** Throws for a contract that no call could use, and warns of smaller mistakes. */
export const convertTools: (tools: AiTools) => Turn["tools"] = memoize((given: AiTools) => {
  const handled = Object.values(given).filter((tool) => hasHandler(tool) && !AiTool.isClientExecuted(tool))
  const tools = handled.map(convertTool)
  warnOfTools(tools)
  checkLookUps(tools, false)
  return new Map(tools.map((tool) => [tool.name, tool]))
})

const decoderOf = memoize((schema: Schema.Codec<unknown>) => Schema.decodeUnknownEffect(Schema.toCodecJson(schema)))

/** A toolkit takes only JSON, so such a call runs as the model wrote it, or not at all. */
const asWritten = (tool: Tool.Any, decoded: unknown, json: unknown): Tool.Any => {
  const handle = (params: never): Effect.Effect<unknown, unknown, unknown> => {
    const called = Effect.flatMap(tool.handler, (own) => own(params))
    if (params === decoded) return Effect.provideService(called, WrittenParams, { json })
    warnOnce(`the parameters of "${tool.name}" cannot be edited, because their schema cannot encode them`)
    return Effect.fail(new Refusal("the application cannot run this call with other parameters"))
  }
  return copyTool(aroundHandler(tool, handle), { parameters: Schema.Unknown })
}

type Read = Effect.Effect<Pick<Planned, "tool" | "plan">, Explanation, any>

const readDecoded = (found: Tool.Any, { options, params: json }: Noted): Read =>
  Effect.mapBoth(decoderOf(found.parameters as Schema.Codec<unknown>)(json), {
    onFailure: ({ message }) => notRun(`invalid parameters. ${message}`),
    onSuccess: (params) => {
      const tool = canEncode(found, params) ? found : asWritten(found, params, json)
      return { tool, plan: Plan.call(tool as Tool.Tool<string, unknown, unknown, unknown, unknown>, params, options) }
    }
  })

/** `effect/ai` passes on the parameters of a JSON Schema or a Standard Schema unchecked. */
const readJson = (tool: Tool.Any, { options, params }: Noted): Read =>
  Effect.mapBoth(PlanDocument.decode({ toolscope: 1, plan: { call: tool.name, params, ...options } }, [tool]), {
    onFailure: ({ faults }) => faulty("invalid parameters", faults, "/plan/params"),
    onSuccess: ({ plan }) => ({ tool, plan })
  })

const readCall = (given: AiTools, call: Noted): Read => {
  const tool = convertTools(given).get(call.name)
  if (tool === undefined) return Effect.fail(notRun("this tool has no handler"))
  return Schema.isSchema(tool.parameters) ? readDecoded(tool, call) : readJson(tool, call)
}

const withUniqueIds = (calls: ReadonlyArray<Noted>): ReadonlyArray<ModelCall> => {
  const taken = new Set<string>()
  return calls.map(({ id: given, name, params }) => {
    let id = given
    while (taken.has(id)) id += "_"
    taken.add(id)
    return { id, name, params: params as Schema.Json }
  })
}

/** The calls of the turn keep the order of `noted`, and have unique ids. */
export const readCalls = Effect.fnUntraced(function* (
  given: AiTools,
  noted: ReadonlyArray<Noted>
): Effect.fn.Return<Turn, never, any> {
  const calls = withUniqueIds(noted)
  const planned: Array<Planned> = []
  const refused = new Map<string, Explanation>()
  for (const [i, call] of calls.entries())
    yield* Effect.match(readCall(given, noted[i]!), {
      onFailure: (why) => refused.set(call.id, why),
      onSuccess: (read) =>
        planned.push({ ...call, ...read, key: `call_${i + 1}`, policy: undefined, settings: undefined })
    })
  return { tools: convertTools(given), calls, rules: currentRules, planned, refused }
})
