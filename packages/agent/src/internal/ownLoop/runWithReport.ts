/**
 * Runs a call whose handler may be skipped: by a replay, or under `once`. The model then reads what the report has.
 */
import { Fanout, type Plan, Questions, Report } from "@toolscope/core"
import { sharedResultNotice } from "@toolscope/core/internal/shared/repeats"
import * as Effect from "effect/Effect"
import type { Prompt, Toolkit } from "../effectAi.ts"
import { textPart } from "../provider/ai.ts"
import { type OutputRenderer, renderCallOutput } from "../tools/modelOutput.ts"

type Parts = ReadonlyArray<Prompt.ToolModelOutputPart>

/** A result keeps its type, so a model reads our notice as the first part of its output. */
export const withNotice = (notice: string, toolOutput: Parts | undefined, json: unknown = null): Parts => [
  textPart(notice),
  ...(toolOutput ?? [textPart(JSON.stringify(json))])
]

/**
 * What the model reads of a call. A duplicate that shares an earlier call's result gets a notice, and that call's
 * `modelOutput`, which may hide fields of the value. Returns `undefined` if `effect/ai` can show the value itself.
 */
const modelOutputOf = (call: Report.CallReport, tool: OutputRenderer): Parts | undefined =>
  call.shared === true
    ? withNotice(sharedResultNotice, renderCallOutput(tool, call.outcome), Report.callToJson(call).value)
    : renderCallOutput({}, call.outcome)

export const runWithReport = Effect.fnUntraced(function* (
  plan: Plan.Plan<unknown, unknown, unknown>,
  options: Fanout.Options,
  tool: OutputRenderer,
  context: Toolkit.HandlerContext<any>
) {
  const start = Fanout.start(plan, options)
  const handle = yield* (yield* Questions.Current) === undefined ? Effect.provide(start, Questions.suspend) : start
  const parts = modelOutputOf((yield* handle.report).calls[0]!, tool)
  if (parts !== undefined) yield* context.modelOutput(parts)
  return yield* handle.result
}, Effect.scoped)
