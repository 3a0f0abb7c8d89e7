/**
 * The handlers of `AiTools.toToolkit`.
 */
import { Fanout, Plan, PlanDocument, type Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { CurrentAnswer } from "../tools/conversation.ts"
import { OuterCall } from "../tools/toolkit.ts"
import { failInWords, findDefect, findOwnError, leavesChanges } from "./failures.ts"
import { type Handler, markGuarded } from "./guarded.ts"
import { copyTool, type Run, runCall } from "./runCall.ts"

/** `effect/ai` decodes the parameters only with a schema of Effect. */
const runWith =
  (params: unknown): Run =>
  (tool, options) => {
    if (Schema.isSchema(tool.parameters))
      return Fanout.run(Plan.call(tool as Tool.Tool<string, unknown, unknown, unknown, unknown>, params), options)
    const document = { toolscope: 1, plan: { call: tool.name, params } }
    return Effect.flatMap(PlanDocument.decode(document, [tool]), ({ plan }) => Fanout.run(plan, options))
  }

export const makeHandler = (given: Tool.Any, failureMode: "error" | "return"): Handler => {
  // whoever runs the toolkit has asked already
  const tool = copyTool(given, { approval: undefined })
  return markGuarded(
    Effect.fnUntraced(function* (params, context) {
      const tellsDoubts = failureMode === "return" && (yield* CurrentAnswer) !== undefined
      const call = Effect.provideService(runCall(tool, params, runWith(params)), OuterCall, {
        name: tool.name,
        context
      })
      return yield* Effect.catch(call, (failure) => {
        const own = findDefect(failure) === undefined ? findOwnError(failure) : undefined
        return own === undefined || (tellsDoubts && leavesChanges(failure)) ? failInWords(failure) : Effect.fail(own)
      })
    }) as Handler
  )
}
