/** Lets an unfinished turn of a `Program` continue although the tool of a call that has ended is gone, as after a rename. */
import { listEndedToolsInProgram } from "@toolscope/core/internal/shared/sessionAccess"
import type * as Ai from "../../provider/ai.ts"
import type { AgentTools } from "../../tools/agentTools.ts"
import { removedToolRenderer } from "../../tools/modelOutput.ts"
import type { AgentRun } from "../run/runState.ts"

/** `hiding` names the tools whose raw values the model must not read. */
export const withEndedTools = (
  { session, toolsMayChange }: AgentRun,
  tools: AgentTools,
  calls: ReadonlyArray<Ai.ModelCall>,
  hiding: ReadonlyArray<string> = []
): AgentTools => {
  if (toolsMayChange || calls.every(({ name }) => tools.byName.has(name))) return tools
  const standIns = listEndedToolsInProgram(session)
    .filter(({ name }) => !tools.byName.has(name))
    .map((tool) => [tool.name, hiding.includes(tool.name) ? { ...tool, ...removedToolRenderer } : tool] as const)
  return standIns.length === 0 ? tools : { ...tools, byName: new Map([...tools.byName, ...standIns]) }
}
