/** Says what has happened when a replay meets stored answers that do not fit the agent's output. */
import { divergeIfPassed } from "@toolscope/core/internal/shared/sessionAccess"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import * as Effect from "effect/Effect"
import { isInvalidOutputError } from "../../model/invalidOutputs.ts"
import * as Ai from "../../provider/ai.ts"
import type { AgentRun, AgentState } from "../run/runState.ts"

/** Leaves out the details of a syntax error, which quote the answer. */
const briefly = (why: string): string =>
  why
    .replace(/(?<=^it is not JSON)[^]*/, "")
    .replaceAll(/\s+/g, " ")
    .slice(0, 200)

/** Halts a job that would pay for the repair of a stored answer, although its later calls rest on that answer. */
export const haltIfStoredOutputIsInvalid = (run: AgentRun, { turns }: AgentState): Effect.Effect<void> => {
  const { chat, name = "agent" } = run.options
  const why = run.hasAskedModel || chat === true ? undefined : run.model.invalidOutputs.inTurn(turns)?.why
  if (why === undefined) return Effect.void
  return divergeIfPassed(
    run.session,
    `the stored answer of "${name}" no longer fits the schema of its output (${briefly(why)}): make new fields optional, or ask again under a new id, which also repeats the job's writes`
  )
}

/** The error looks as if the model had answered just now, and its words are a stored format. */
export const warnOfStoredInvalidOutput = ({ options: { name = "agent" } }: AgentRun, error: unknown): void => {
  if (!Ai.AiError.isAiError(error) || !isInvalidOutputError(error)) return
  warnOnce(
    `the agent "${name}" has not asked its model, but replayed the answers of an earlier run, which do not fit its output. To ask again, raise outputRetries, or use a new id`
  )
}
