/**
 * Refuses the run of an agent whose tool with `once` has no log or a loose identity, before its model is asked. The check belongs to
 * the run, because one agent or one list of tools may serve both a job and a run without one. A tool with `once` must
 * not repeat a call, even after a restart, and only a log can know the earlier ones.
 */
import type { PlanError, Tool } from "@toolscope/core"
import { findLooseIdentity, isOnce } from "@toolscope/core/internal/shared/repeats"
import { continuesStoredWork, explainMissingLog } from "@toolscope/core/internal/shared/sessionAccess"
import * as Effect from "effect/Effect"
import { badSettingError } from "../../options/checks.ts"
import { withLoadedTools } from "../../tools/loaders.ts"
import { NoAnswer } from "./noAnswer.ts"
import type { AgentRun } from "./runState.ts"

const logSetupHint =
  "provide a log, and put Session.resumable(jobId) or AiTools.conversation(chatId) around the agent, or leave the tool out. Tests can use Log.layerMemory"

/**
 * Whether the tool is a sub-agent or `run_code`, whose inner calls surely get no job of their own. The handler of any
 * other composite tool may begin one.
 */
const callsWithoutJob = (tool: Tool.Any): boolean => tool.failure === NoAnswer || tool.name === "run_code"

/** Also lists composite tools, which may pass a model's text on to such a tool. */
const listOnceTools = (tools: ReadonlyArray<Tool.Any>): ReadonlyArray<Tool.Any> =>
  tools.flatMap((tool) => {
    if (isOnce(tool.contract)) return [tool]
    return callsWithoutJob(tool) ? listOnceTools(tool.tools ?? []) : tool.tools === undefined ? [] : [tool]
  })

const findProblem = ({ session, watcher }: AgentRun, tool: Tool.Any): string | undefined => {
  const isStoredByConversation = watcher.settings.runAsStoredSession !== undefined
  const missingLog =
    isStoredByConversation || !isOnce(tool.contract) ? undefined : explainMissingLog(session, tool.name, logSetupHint)
  // An agent that began under earlier rules may have a loose identity, and must replay as it ran.
  return missingLog ?? (continuesStoredWork(session) ? undefined : findLooseIdentity(tool))
}

export const checkToolsUnderContractOnce = (run: AgentRun): Effect.Effect<void, PlanError.PlanError> => {
  const onceTools = listOnceTools(withLoadedTools([...run.tools.byName.values()]))
  const [why] = onceTools.flatMap((tool) => findProblem(run, tool) ?? [])
  return why === undefined ? Effect.void : Effect.fail(badSettingError("tools", why))
}
