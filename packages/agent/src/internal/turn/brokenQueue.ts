/**
 * Refuses the process commands, such as those of a shell, that follow an invalid call on the same resource. They may
 * depend on it. The core's queue would do this after an aborted call, but an invalid call never reaches that queue.
 */
import { isShellCommand } from "@toolscope/core/internal/shared/tools"
import type { ModelCall } from "../provider/ai.ts"
import type { AgentTools } from "../tools/agentTools.ts"
import { type Explanation, explainNotRun } from "./explain.ts"

interface ParsedCalls {
  readonly tools: AgentTools["byName"]
  readonly calls: ReadonlyArray<ModelCall>
  readonly refused: ReadonlyMap<string, Explanation>
}

/** Returns the results of those commands, by id. */
export const refuseCommandsAfterInvalidCall = ({
  calls,
  refused,
  tools
}: ParsedCalls): ReadonlyMap<string, Explanation> => {
  const refusedCommands = new Map<string, Explanation>()
  const firstInvalidByResource = new Map<unknown, string>()
  for (const { id, name } of calls) {
    const contract = tools.get(name)?.contract
    if (contract?.resource === undefined || contract.effect === "none") continue
    const invalidCallAhead = firstInvalidByResource.get(contract.resource)
    if (refused.has(id)) firstInvalidByResource.set(contract.resource, invalidCallAhead ?? `${name} (${id})`)
    else if (invalidCallAhead !== undefined && isShellCommand(contract))
      refusedCommands.set(
        id,
        explainNotRun(
          `${invalidCallAhead} was not run, and this command may depend on it. Read its result, and then decide`
        )
      )
  }
  return refusedCommands
}
