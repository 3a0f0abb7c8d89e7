/**
 * The text for standard error when an agent has ended: its calls, the writes to check, and why it has no answer. Pure.
 */
import { findRefusedContent } from "@toolscope/agent/internal/shared/chats"
import { type Report } from "@toolscope/core"
import * as Judgement from "@toolscope/core/internal/shared/judgement"
import { readFailedExit } from "@toolscope/core/internal/shared/tools"
import { isTagged } from "effect/Predicate"
import { sharedNote } from "../terminal/reportText.ts"
import { clip, oneLine, type Paint, table } from "../terminal/text.ts"
import { endOf, isUnknownWrite, type ToolCall, toolCallsIn } from "./agentReport.ts"

const maxName = 40
const maxReason = 100

const changes: { readonly [C in Judgement.Changes]: string } = {
  none: "-",
  undone: "undone",
  remain: "happened",
  partlyUndone: "partly undone",
  undoFailed: "undo failed",
  inDoubt: "may have happened"
}

/** `changes` also has a write in doubt whose error the contract takes for an answer: a refusal, or the exit code of a command. */
const isAnswered = ({ isRefused }: Judgement.Judgement): boolean => isRefused === true

const describeChange = (call: ToolCall, judged: Judgement.Judgement): string => {
  if (!isAnswered(judged)) return changes[judged.changes]
  return readFailedExit(call) === undefined ? changes.none : "exited"
}

const rowOf = (call: ToolCall, params: string, { questions }: Report.Json): ReadonlyArray<string> => {
  const judged = Judgement.of(call, questions)
  const why = call.shared === true ? sharedNote : (judged.error ?? judged.denial ?? call.stoppedBy?.reason ?? "")
  return [
    String(call.turn),
    clip(oneLine(call.tool), maxName),
    call.outcome,
    describeChange(call, judged),
    `${clip(oneLine(why), maxReason)}  ${params}`.trim()
  ]
}

/** The tree of calls is gone by now. `params` has a text for each call. */
export const callLines = (
  report: Report.Json,
  params: ReadonlyArray<string>,
  paint: Paint,
  columns: number | undefined
): ReadonlyArray<string> => {
  const rows = toolCallsIn(report).map((call, i) => rowOf(call, params[i]!, report))
  const dimHead = (text: string, _: number, at: number) => (at < 0 ? paint("dim", text) : text)
  return rows.length === 0
    ? []
    : [table(["turn", "tool", "outcome", "change", "why / parameters"], rows, dimHead, columns)]
}

/** A model may claim anything about these calls, so we name them even beside an answer. */
export const doubtLines = (report: Report.Json): ReadonlyArray<string> =>
  toolCallsIn(report).flatMap((call) => {
    const judged = Judgement.of(call)
    const { changes, mayStillAct } = judged
    const name = oneLine(`toolscope: ${call.tool} (turn ${call.turn}, call ${call.id})`)
    if (mayStillAct) return [`${name} may have happened, or may still happen: check before you repeat it`]
    if (isUnknownWrite(judged)) return [`${name} may have happened: check before you repeat it`]
    return changes === "undoFailed" ? [`${name} could not be undone: check whether its change is still there`] : []
  })

/** Only a person can renew a login, and the table cuts that advice off. */
export const loginLines = (report: Report.Json): ReadonlyArray<string> => {
  const lines = toolCallsIn(report).flatMap((call) => {
    const { error, why } = Object(call.error?.details) as { readonly error?: unknown; readonly why?: string }
    return why !== undefined && isTagged(error, "McpUnauthorized") ? [`toolscope: ${oneLine(why)}`] : []
  })
  return [...new Set(lines)]
}

/** A run that has reached its limit has ended, so its session runs nothing more. */
const startOver = (flag: string): string =>
  `. This run cannot continue. A new one with a higher ${flag} starts over, so say in its prompt what is done, and do not reuse a --session`

const adviseOn = (report: Report.Json): string => {
  const end = endOf(report)
  if (end === "TurnsExceeded") return startOver("--max-turns")
  if (end === "BudgetExceeded") return startOver("--budget")
  const hasTimedOut = end === "ModelFailed" && report.calls[0]?.calls?.at(-1)?.error?._tag === "TimedOut"
  return hasTimedOut ? ": raise --model-timeout" : ""
}

const adviceByRefusedContent = {
  results:
    "the results of the last calls do not fit the model's context: choose a larger --model, or pass --on-overflow cut, with which the model reads only a part and may be wrong",
  files: "the model cannot read a file that a tool has returned: choose a --model that accepts it"
}

/** Why there is no answer. `fault`: what the endpoint did with the last request, if it has not accepted it. */
export const verdictLines = (report: Report.Json, fault: string | undefined): ReadonlyArray<string> => {
  const [agent] = report.calls
  if (report.status === "succeeded" || report.status === "suspended") return []
  if (report.status === "interrupted")
    return [`toolscope: stopped (${oneLine(agent?.stoppedBy?.reason ?? "no reason")}) before the model had answered`]
  const end = endOf(report)
  const refusedContent = end === "ModelFailed" ? findRefusedContent(agent?.error?.message) : undefined
  if (refusedContent !== undefined)
    return [...(fault === undefined ? [] : [fault]), adviceByRefusedContent[refusedContent]].map(
      (line) => `toolscope: ${line}`
    )
  if (end === "ModelFailed" && fault !== undefined) return [`toolscope: ${fault}`]
  return [`toolscope: ${oneLine(agent?.error?.message ?? "the agent has no answer")}${adviseOn(report)}`]
}
