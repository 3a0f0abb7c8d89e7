/**
 * Runs a call whose handler may be skipped: by a replay, or under `once`. The model then reads what the report has.
 */
import { Fanout, type Plan, Questions, Report } from "@toolscope/core"
import { sharedResult } from "@toolscope/core/internal/shared/repeats"
import * as Effect from "effect/Effect"
import type { Prompt, Toolkit } from "../effectAi.ts"
import { textPart } from "../provider/ai.ts"
import { type Output, outputOfCall } from "../tools/modelOutput.ts"

type Parts = ReadonlyArray<Prompt.ToolModelOutputPart>

/** A result keeps its type, so a model reads our notice as the first part of its output. */
export const withNotice = (notice: string, shown: Parts | undefined, json: unknown = null): Parts => [
  textPart(notice),
  ...(shown ?? [textPart(JSON.stringify(json))])
]

/** The `modelOutput` of the first handler may hide fields of the value. Returns `undefined` if `effect/ai` knows what to show. */
const partsOf = (call: Report.CallReport, shows: Output): Parts | undefined =>
  call.shared === true
    ? withNotice(sharedResult, outputOfCall(shows, call.outcome), Report.callToJson(call).value)
    : outputOfCall({}, call.outcome)

export const runWithReport = Effect.fnUntraced(function* (
  plan: Plan.Plan<unknown, unknown, unknown>,
  options: Fanout.Options,
  shows: Output,
  context: Toolkit.HandlerContext<any>
) {
  const started = Fanout.start(plan, options)
  const handle = yield* (yield* Questions.Current) === undefined ? Effect.provide(started, Questions.suspend) : started
  const parts = partsOf((yield* handle.report).calls[0]!, shows)
  if (parts !== undefined) yield* context.modelOutput(parts)
  return yield* handle.result
}, Effect.scoped)
