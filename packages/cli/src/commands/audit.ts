/**
 * `toolscope audit DIR`: finds parallel calls that nobody can stop. Reads source code, and runs none of it.
 */
import { Audit } from "@toolscope/lint"
import { existsSync } from "node:fs"
import type { AuditFlags } from "../internal/args/auditArguments.ts"
import { exitCodes } from "../internal/exitCodes.ts"
import type { Output } from "../internal/terminal/output.ts"
import { oneLine, type Paint, paintFor } from "../internal/terminal/text.ts"

export const audit = async ({ dir, json, sarif }: AuditFlags, output: Output): Promise<number> => {
  const fault =
    json && sarif
      ? "--json and --sarif exclude each other"
      : existsSync(dir)
        ? undefined
        : `${dir}: there is no such file or folder`
  if (fault !== undefined) {
    output.error(`toolscope: ${oneLine(fault)}`)
    return exitCodes.refused
  }
  const bar = progressBar()
  const result = await Audit.folder(dir, { onProgress: bar.show })
  bar.clear()
  if (json || sarif) await output.write(`${JSON.stringify(json ? result : Audit.sarif(result), null, 2)}\n`)
  else await output.write(render(result, paintFor(process.stdout)))
  return result.findings.length === 0 ? exitCodes.succeeded : exitCodes.failed
}

/** Audits of fewer files end before a progress bar is of use. */
const many = 200

/** One line on standard error, and only on a terminal. */
const progressBar = () => {
  const { stderr } = process
  let shown = -1
  return {
    show: (done: number, all: number): void => {
      const percent = Math.floor((100 * done) / all)
      if (!stderr.isTTY || all < many || percent === shown) return
      shown = percent
      stderr.write(`\r[${"#".repeat(percent / 5).padEnd(20)}] ${done} of ${all} files`)
    },
    clear: (): void => {
      if (shown !== -1) stderr.write("\r\u001b[K")
    }
  }
}

const colors = { error: "red", warning: "yellow", note: "dim" } as const

const render = ({ findings, summary }: Audit.Result, paint: Paint): string => {
  const lines = findings.map(
    ({ column, file, line, message, rule, severity }) =>
      `${paint("bold", oneLine(`${file}:${line}:${column}`))}  ${paint(colors[severity], severity)}  ${rule}\n  ${message}\n\n`
  )
  const { fanOuts, files, unread } = summary
  const found = (severity: Audit.Finding["severity"]) =>
    amount(findings.filter((each) => each.severity === severity).length, severity)
  return [
    ...lines,
    ...unread.map(({ file, reason }) => `not read: ${oneLine(`${file}: ${reason}`)}\n`),
    unread.length === 0 ? "" : "\n",
    `${amount(files, "file")}: ${found("error")}, ${found("warning")}, ${found("note")}\n`,
    fanOuts.found === 0 ? "" : howCallsRun(fanOuts)
  ].join("")
}

const howCallsRun = ({ bounded, found, owned, withPolicy }: Audit.FanOuts): string =>
  [
    `\n${amount(found, "place")} where several calls start at once:`,
    `  ${owned} with something that stops calls nobody needs any more`,
    `  ${bounded} with a limit on how many calls run at the same time`,
    `  ${withPolicy} with a policy that decides when enough calls have answered\n`
  ].join("\n")

const amount = (n: number, thing: string): string => `${n} ${thing}${n === 1 ? "" : "s"}`
