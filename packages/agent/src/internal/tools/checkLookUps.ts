import type { Contract, PlanError, Tool } from "@toolscope/core"
import { warnOnce, listCheckWithProblems } from "@toolscope/core/internal/shared/mistakes"

/**
 * A contract's `checkWith` names the read-only tools that can verify its write. Returns a fault for each name that is
 * not such a tool of this agent. A list that is not fixed gets a warning instead, because it may withhold a tool from
 * one user.
 */
export const validateCheckWith = (
  tools: ReadonlyArray<Tool.Any>,
  isToolListFixed: boolean
): ReadonlyArray<PlanError.Fault> => {
  const reads = tools.filter(({ contract }) => contract.effect === "none").map(({ name }) => name)
  const messages = tools.flatMap(({ contract, name }) =>
    listCheckWithProblems(name, (contract as Contract.Acting).checkWith, reads)
  )
  if (isToolListFixed) return messages.map((message) => ({ pointer: "/tools", _tag: "BadContract", message }))
  for (const message of messages) warnOnce(message)
  return []
}
