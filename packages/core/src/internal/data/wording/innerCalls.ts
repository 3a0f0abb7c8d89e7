/**
 * Finds the calls that a handler made, and sums them up in a few lines.
 */
import type { CallReport, EffectReport, Failure, InnerCallReport, Json } from "../../../Format.ts"
import { isRecord, text } from "../json/json.ts"

/** The `FanoutError` with which an ordinary handler died or was rejected, as its report shows it. */
export const fanoutErrorIn = ({ _tag, details }: Failure): Json | undefined => {
  if ((_tag !== "Defect" && _tag !== "Rejected") || !isRecord(details)) return undefined
  const thrown = details["defect"] ?? details["error"]
  return text(thrown, "_tag") === "FanoutError" ? thrown : undefined
}

/** A call that did the work itself, and its name for a reader. */
export interface Leaf {
  readonly label: string
  readonly call: InnerCallReport
}

/** The calls inside a call, in order. A composite tool is replaced by its own calls, if it made any. */
export const leavesOf = (outer: CallReport, prefix = ""): ReadonlyArray<Leaf> =>
  (outer.calls ?? callsInError(outer)).flatMap((call) => {
    const own = call.id.startsWith(outer.id) ? call.id.slice(outer.id.length).replace(/^\//, "") : ""
    // a position in a list is useless as a name
    const label = `${prefix}${call.tool}${own === call.tool || /^\d*$/.test(own) ? "" : ` (${own})`}`
    const inside = leavesOf(call, `${label} > `)
    return inside.length > 0 ? inside : [{ label, call }]
  })

/** Only a composite tool reports its calls. The error of another handler shows those of its last fan-out. Anybody can forge such an error. */
const callsInError = ({ effects, error }: CallReport): ReadonlyArray<InnerCallReport> => {
  const { report } = Object(error && fanoutErrorIn(error)) as { readonly report?: unknown }
  if (!isRecord(report) || !Array.isArray(report["calls"])) return []
  const latest = new Map(effects.map((effect) => [effect.key, effect]))
  return report["calls"].filter(isRecord).flatMap((call) => {
    const { contract, effects, outcome } = call
    const [id, tool, _tag] = [text(call, "id"), text(call, "tool"), text(outcome, "_tag")]
    if (!id || !tool || !_tag || !isRecord(contract) || !Array.isArray(effects)) return []
    const { error } = outcome as { readonly error?: unknown }
    const message = typeof error === "string" ? error : (text(error, "message") ?? text(error, "_tag"))
    const known = effects.flatMap((effect): ReadonlyArray<EffectReport> => {
      const now = latest.get(text(effect, "key") ?? "")
      return now === undefined ? [] : [now]
    })
    const failure = message === undefined ? undefined : { _tag: "Error", message }
    const runId = text(report, "runId") ?? ""
    return [{ ...call, id, tool, runId, outcome: _tag, error: failure, effects: known, calls: [] } as never]
  })
}

/** One line about a call. */
export interface Line {
  readonly label: string
  /** Absent for a successful read. */
  readonly text: string | undefined
  /** Whether a write of the call remains, or may. */
  readonly isGrave: boolean
}

const maxLines = 12

/** Joins equal lines and all successful reads. If too many lines remain, those about writes come first, and a last one counts the rest. */
export const summaryOf = (lines: ReadonlyArray<Line>, most: number = maxLines): ReadonlyArray<string> => {
  const groups = new Map<string, Line & { times: number }>()
  for (const line of lines) {
    const key = `${line.label}\n${line.text ?? ""}`
    const group = groups.get(key) ?? { ...line, times: 0 }
    groups.set(key, group)
    group.times++
  }
  const all = [...groups.values()]
  const nameOf = ({ label, times }: (typeof all)[number]) => (times === 1 ? label : `${label}, ${times} calls`)
  const reads = all.filter(({ text }) => text === undefined).map(nameOf)
  const others = all.filter(({ text }) => text !== undefined)
  const shown = new Set(others.toSorted((a, b) => Number(b.isGrave) - Number(a.isGrave)).slice(0, most))
  const rest = others.filter((group) => !shown.has(group))
  const count = (some: typeof all) => some.reduce((sum, { times }) => sum + times, 0)
  const grave = count(rest.filter(({ isGrave }) => isGrave))
  return [
    ...(reads.length === 0
      ? []
      : [`only read: ${reads.slice(0, maxLines).join("; ")}${reads.length > maxLines ? "; …" : ""}`]),
    ...others.flatMap((group) => (shown.has(group) ? [`${nameOf(group)}: ${group.text!}`] : [])),
    ...(rest.length === 0 ? [] : [`${count(rest)} more calls, of which ${grave} changed something or may have`])
  ]
}

const maxQuote = 200

/** Foreign text is quoted and kept on one line, so that it cannot pass for a line of ours. */
export const quoted = (text: string | undefined): string =>
  text === undefined ? "" : ` (${JSON.stringify(text.length <= maxQuote ? text : `${text.slice(0, maxQuote - 1)}…`)})`
