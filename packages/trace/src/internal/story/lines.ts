/**
 * Tells a story in a terminal, in the words of its page.
 */
import { plain } from "../text.ts"
import { speakers, tookOf } from "./html.ts"
import { lineOf } from "./markup.ts"
import type { Call, Status, Step } from "./types.ts"

type Paint = (status: Status) => string

const callLines = (call: Call, paint: Paint): ReadonlyArray<string> => {
  const { error, notes, params, status, steps, tool, value } = call
  const took = tookOf(call)
  const head = `${plain(tool, 80)}(${plain(lineOf(params), 200)})  ${paint(status)}${took === "" ? "" : `, ${took}`}`
  const result = error ?? lineOf(value)
  const below = [...notes.map((note) => plain(note)), ...linesOf(steps, paint)]
  return [head, ...[...below, ...(result === "" ? [] : [`→ ${plain(result, 200)}`])].map((line) => `  ${line}`)]
}

export const linesOf = (steps: ReadonlyArray<Step>, paint: Paint): ReadonlyArray<string> =>
  steps.flatMap((step) =>
    step.kind === "said"
      ? [`${speakers[step.by]}: ${plain(step.text === "" ? `(${step.note ?? "no text"})` : step.text, 2_000)}`]
      : step.calls.flatMap((call) => callLines(call, paint)).map((line) => `  ${line}`)
  )
