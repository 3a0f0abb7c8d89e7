/**
 * Formats a report for people: one line per call in plan order, the decisions, the value, and a summary.
 */
import { type Report } from "@toolscope/core"
import * as Judgement from "@toolscope/core/internal/shared/judgement"
import { describeCallError } from "@toolscope/trace/internal/shared/story"
import { inspect } from "node:util"
import { mayStillAct } from "../exitOfReport.ts"
import { programIn, sectionsOf, withCallsOf } from "../run/programReport.ts"
import { clip, oneLine, type Paint, printable, table } from "./text.ts"

export const sharedNote = "shared: the result of an earlier call"

type Call = Report.Json["calls"][number]

const maxCell = 40
const maxReason = 100
const maxValue = 4_000

/** `columns`: the width of the terminal, if there is one. */
export const reportText = (whole: Report.Json, paint: Paint, columns?: number, showValue = true): string => {
  const program = programIn(whole)
  const report = program === undefined ? whole : withCallsOf(program, whole)
  const { calls, nodes } = report
  const parts: Array<string> = []
  const dim = (text: string, _: number, at: number) => (at < 0 ? paint("dim", text) : text)
  if (calls.length > 0) {
    parts.push(
      table(
        ["call", "tool", "outcome", "used", "attempts", "ms", "effects", "left behind", "why"],
        calls.map(row),
        (text, column, at) => (at < 0 ? paint("dim", text) : column === 2 ? paint(colorOf(calls[at]!), text) : text),
        columns
      )
    )
  }
  if (nodes.length > 0) {
    const rows = nodes.map(({ decidedBy, decision, node, policy }) => [
      clip(oneLine(node), maxCell * 2),
      policy,
      decision,
      clip(oneLine(typeof decidedBy === "string" ? decidedBy : decidedBy.join(" ")), maxReason)
    ])
    parts.push(table(["node", "policy", "decision", "decided by"], rows, dim, columns))
  }
  if (report.questions.length > 0) {
    const rows = report.questions.map(({ by, id, prompt, reason, state }) => [
      clip(oneLine(id), maxCell * 2),
      state,
      clip(oneLine(by ?? "-"), maxCell),
      clip(oneLine(reason === undefined ? prompt : `${prompt} (${reason})`), maxReason)
    ])
    parts.push(table(["question", "state", "by", "prompt"], rows, dim, columns))
  }
  for (const [title, text] of program === undefined ? [] : sectionsOf(program))
    parts.push(`${paint("dim", title)}\n${preview(text)}\n`)
  if (showValue && "value" in report) parts.push(`${paint("dim", "value")}\n${preview(report.value)}\n`)
  parts.push(`${verdict(report, paint)}\n`)
  return parts.join("\n")
}

const row = (call: Call): ReadonlyArray<string> => [
  clip(oneLine(call.id), maxCell * 2),
  clip(oneLine(call.tool), maxCell),
  call.outcome,
  call.used ? "yes" : "no",
  String(call.attempts),
  call.startedAt === undefined ? "-" : String(Math.max(0, Math.round(call.settledAt - call.startedAt))),
  call.effects.map(({ state }) => state).join(",") || "-",
  call.leftBehind ? "yes" : "-",
  clip(oneLine(why(call)), maxReason)
]

const why = (call: Call): string => {
  const { editedParams, effects, stoppedBy } = call
  // an error without a message says what is wrong in its fields
  const error = call.error?.message === "" ? describeCallError(call.error) : Judgement.of(call).error
  const stop = stoppedBy === undefined ? [] : [`${stoppedBy.source}: ${stoppedBy.reason}`]
  const failed = error === undefined ? [] : [error]
  const edited = editedParams === undefined ? [] : [`edited: ${JSON.stringify(editedParams)}`]
  // failed undos come first so that clipping keeps them, because somebody must undo those writes by hand
  const notUndone = new Set(effects.flatMap(({ error }) => (error === undefined ? [] : [`undo failed: ${error}`])))
  const shared = call.shared === true ? [sharedNote] : []
  return [...notUndone, ...shared, ...stop, ...failed, ...edited].join("; ")
}

const colorOf = ({ outcome }: Call): Parameters<Paint>[0] =>
  outcome === "Succeeded" ? "green" : outcome === "Failed" || outcome === "Unknown" ? "red" : "yellow"

/** Shortens long values. */
const preview = (value: unknown): string => {
  const text =
    typeof value === "string"
      ? value.slice(0, maxValue + 1)
      : inspect(value, { depth: 8, maxStringLength: 1_000, maxArrayLength: 50, breakLength: 100 })
  const short = text.length > maxValue ? `${text.slice(0, maxValue)}\n… (--json has all of it)` : text
  return printable(short)
}

const verdict = (report: Report.Json, paint: Paint): string => {
  const { calls, drainMillis, drained, reason, status } = report
  const counts = new Map<string, number>()
  for (const { outcome } of calls) counts.set(outcome, (counts.get(outcome) ?? 0) + 1)
  const summary = [...counts].map(([outcome, count]) => `${count} ${outcome.toLowerCase()}`).join(", ")
  const causes = reason?.calls.map(oneLine) ?? []
  const because =
    reason === undefined || status === "suspended"
      ? ""
      : ` (${reason._tag}${causes.length === 0 ? "" : `: ${clip(causes.join(" "), 200)}`})`
  const left = calls.filter((call) => call.leftBehind).length
  const acting = mayStillAct(report)
  const still = acting.length === 0 ? "" : paint("red", `; may still act: ${clip(acting.map(oneLine).join(" "), 200)}`)
  const drain = drained ? `drained in ${drainMillis} ms` : `${left} left behind after ${drainMillis} ms`
  const color = status === "succeeded" ? "green" : status === "suspended" ? "yellow" : "red"
  return `${paint(color, status)}${because}: ${summary || "no calls"}; ${drain}${still}`
}
