/**
 * A call that cannot be read never reaches the core's queue. The commands behind it must not start either, as if it had broken off there.
 */
import { isProcess } from "@toolscope/core/internal/shared/tools"
import type { ModelCall } from "../provider/ai.ts"
import type { AgentTools } from "../tools/agentTools.ts"
import { type Explanation, notRun } from "./explain.ts"

interface Read {
  readonly tools: AgentTools["byName"]
  readonly calls: ReadonlyArray<ModelCall>
  readonly refused: ReadonlyMap<string, Explanation>
}

/** Returns the results of those commands, by id. */
export const refuseBehindInvalid = ({ calls, refused, tools }: Read): ReadonlyMap<string, Explanation> => {
  const behind = new Map<string, Explanation>()
  const invalid = new Map<unknown, string>()
  for (const { id, name } of calls) {
    const contract = tools.get(name)?.contract
    if (contract?.resource === undefined || contract.effect === "none") continue
    const ahead = invalid.get(contract.resource)
    if (refused.has(id)) invalid.set(contract.resource, ahead ?? `${name} (${id})`)
    else if (ahead !== undefined && isProcess(contract))
      behind.set(
        id,
        notRun(`${ahead} was not run, and this command may depend on it. Read its result, and then decide`)
      )
  }
  return behind
}
