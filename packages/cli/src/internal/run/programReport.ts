/**
 * Shows the run of a program as a person thinks of it: the calls, logs and value of the program, instead of one call of `run_code`.
 */
import type { CodeMode } from "@toolscope/code"
import { type Report } from "@toolscope/core"
import * as Judgement from "@toolscope/core/internal/shared/judgement"

type Call = Report.Json["calls"][number]

/** The call of `run_code`, if the plan is nothing else. */
export const programIn = ({ calls: [call] }: Report.Json): Call | undefined =>
  call?.id === "/" && Judgement.isProgram(call) ? call : undefined

const resultOf = ({ error, value }: Call): CodeMode.Result => Object(value ?? error?.details) as CodeMode.Result

export const withCallsOf = (program: Call, { reason, value: _, ...report }: Report.Json): Report.Json => {
  const { value } = resultOf(program)
  const calls = program.calls ?? []
  return {
    ...report,
    calls,
    drained: report.drained && !calls.some(({ leftBehind }) => leftBehind),
    ...(reason === undefined || program.outcome === "Failed" ? {} : { reason: { ...reason, calls: [] } }),
    ...(value === undefined ? {} : { value })
  }
}

/** The details that the table of calls lacks. A refused call never became part of the report. */
export const sectionsOf = (program: Call): ReadonlyArray<readonly [title: string, text: string]> => {
  const { calls = [], logs = [] } = resultOf(program)
  const refused = calls
    .filter(({ outcome }) => outcome === "Refused")
    .map(({ line, message = "", tool }) => `${line === undefined ? "" : `line ${line}: `}${tool}: ${message}`)
  const sections = [
    ["refused", refused.join("\n")],
    ["logs", logs.join("\n")],
    ["error", program.error?.message ?? ""]
  ] as const
  return sections.filter(([, text]) => text !== "")
}
