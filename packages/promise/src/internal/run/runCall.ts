/**
 * `runCall`: one call from start to value.
 */
import { checkOptions } from "../arguments.ts"
import { call, type CallOptions } from "../plan/plan.ts"
import type { Tool } from "../tool/tool.ts"
import { checkOutsideComposite } from "./atomic.ts"
import { fanoutOptionNames, pick } from "./fanout.ts"
import { topLevelOptionNames } from "./topLevel.ts"
import { unwrap } from "./runError.ts"
import { run } from "./runPlan.ts"
import type { RunOptions } from "./runTypes.ts"

const callOptionNames = ["timeout", "totalTimeout", "retry", "idempotencyKey"] as const

/**
 * Runs one call, and returns its value. Rejects as {@link unwrap} throws. Takes the options of `run` and those of a call.
 *
 * Inside a handler or a stored session, write `unwrap(await fanout(call(tool, params)))` with its own `fanout`, so that the call belongs to it.
 *
 * @example
 * ```ts
 * import { contract, runCall, tool } from "@toolscope/promise"
 * import * as z from "zod"
 *
 * const double = tool({ name: "double", parameters: z.object({ n: z.number() }), contract: contract.readOnly, execute: ({ n }) => 2 * n })
 * console.log(await runCall(double, { n: 21 })) // => 42
 * ```
 *
 * @category Plan and run
 * @since 0.2.0
 */
export const runCall = async <I, A>(
  tool: Tool<string, I, A>,
  ...[params, options = {}]: {} extends I
    ? [params?: I, options?: Partial<RunOptions> & CallOptions]
    : [params: I, options?: Partial<RunOptions> & CallOptions]
): Promise<A> => {
  checkOptions("runCall()", options, [
    ...new Set([...fanoutOptionNames, ...topLevelOptionNames, ...callOptionNames]),
    "runId",
    "session"
  ])
  checkOutsideComposite("runCall()", "fanout()")
  // Leave the options of the call out of those of the run.
  const { idempotencyKey: _key, retry: _retry, tools = [], totalTimeout: _total, ...settings } = options
  const plan = call(tool as Tool<string, unknown, A>, params, pick(options, callOptionNames))
  return unwrap(await run(plan, { ...settings, tools: tools.includes(tool) ? tools : [tool, ...tools] }))
}
