/**
 * Says what has happened when a replay meets stored answers that do not fit the agent's output.
 */
import { divergeIfNextFanoutWasSkipped } from "@toolscope/core/internal/shared/sessionAccess"
import { warnOnce } from "@toolscope/core/internal/shared/mistakes"
import * as Effect from "effect/Effect"
import { isInvalidOutputError } from "../../model/invalidOutputs.ts"
import * as Ai from "../../provider/ai.ts"
import type { AgentRun, AgentState } from "../run/runState.ts"

/** Leaves out the details of a syntax error, which quote the answer. */
const shortenReason = (why: string): string =>
  why
    .replace(/(?<=^it is not JSON)[^]*/, "")
    .replaceAll(/\s+/g, " ")
    .slice(0, 200)

/**
 * Halts a job whose replayed answer no longer fits, if the log continues after that answer. Otherwise the job would pay
 * the model for a new answer, although its later calls rest on the old one.
 */
export const haltIfStoredOutputIsInvalid = (run: AgentRun, { turns }: AgentState): Effect.Effect<void> => {
  const { chat, name = "agent" } = run.options
  const why = run.hasAskedModel || chat === true ? undefined : run.model.invalidOutputs.findByTurn(turns)?.why
  if (why === undefined) return Effect.void
  return divergeIfNextFanoutWasSkipped(
    run.session,
    `the stored answer of "${name}" no longer fits the schema of its output (${shortenReason(why)}): make new fields optional, or ask again under a new id, which also repeats the job's writes`
  )
}

/**
 * Warns that the invalid answers came from the log. The error reads as if the model had answered just now, and cannot
 * be reworded, because logs store its message.
 */
export const warnOfStoredInvalidOutput = ({ options: { name = "agent" } }: AgentRun, error: unknown): void => {
  if (!Ai.AiError.isAiError(error) || !isInvalidOutputError(error)) return
  warnOnce(
    `the agent "${name}" has not asked its model, but replayed the answers of an earlier run, which do not fit its output. To ask again, raise outputRetries, or use a new id`
  )
}
