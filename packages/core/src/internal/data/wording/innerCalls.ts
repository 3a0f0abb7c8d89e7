/**
 * Finds the calls that a handler made, and sums them up in a few lines.
 */
import type { CallReport, EffectReport, Failure, InnerCallReport, Json } from "../../../Format.ts"
import { isRecord, readStringField } from "../json/json.ts"

/** The `FanoutError` with which an ordinary handler died or was rejected, as its report shows it. */
export const findFanoutError = ({ _tag, details }: Failure): Json | undefined => {
  if ((_tag !== "Defect" && _tag !== "Rejected") || !isRecord(details)) return undefined
  const thrown = details["defect"] ?? details["error"]
  return readStringField(thrown, "_tag") === "FanoutError" ? thrown : undefined
}

/** A call that did the work itself, and its name for a reader. */
export interface Leaf {
  readonly label: string
  readonly call: InnerCallReport
}

/** The calls inside a call, in order. A composite tool is replaced by its own calls, if it made any. */
export const listLeafCalls = (outer: CallReport, prefix = ""): ReadonlyArray<Leaf> =>
  (outer.calls ?? callsInError(outer)).flatMap((call) => {
    const relativePath = call.id.startsWith(outer.id) ? call.id.slice(outer.id.length).replace(/^\//, "") : ""
    // a position in a list is useless as a name
    const label = `${prefix}${call.tool}${relativePath === call.tool || /^\d*$/.test(relativePath) ? "" : ` (${relativePath})`}`
    const innerLeaves = listLeafCalls(call, `${label} > `)
    return innerLeaves.length > 0 ? innerLeaves : [{ label, call }]
  })

/**
 * Reads inner calls from the error of a handler. Only a composite tool reports its calls, but the `FanoutError` of
 * another handler shows those of its last fan-out. Anybody can forge such an error, so we check its shape, and take the
 * effects from the outer call.
 */
const callsInError = ({ effects, error }: CallReport): ReadonlyArray<InnerCallReport> => {
  const { report } = Object(error && findFanoutError(error)) as { readonly report?: unknown }
  if (!isRecord(report) || !Array.isArray(report["calls"])) return []
  const outerEffectsByKey = new Map(effects.map((effect) => [effect.key, effect]))
  return report["calls"].filter(isRecord).flatMap((call) => {
    const { contract, effects, outcome } = call
    const id = readStringField(call, "id")
    const tool = readStringField(call, "tool")
    const _tag = readStringField(outcome, "_tag")
    if (!id || !tool || !_tag || !isRecord(contract) || !Array.isArray(effects)) return []
    const { error } = outcome as { readonly error?: unknown }
    const message =
      typeof error === "string" ? error : (readStringField(error, "message") ?? readStringField(error, "_tag"))
    const confirmedEffects = effects.flatMap((effect): ReadonlyArray<EffectReport> => {
      const outerEffect = outerEffectsByKey.get(readStringField(effect, "key") ?? "")
      return outerEffect === undefined ? [] : [outerEffect]
    })
    const failure = message === undefined ? undefined : { _tag: "Error", message }
    const runId = readStringField(report, "runId") ?? ""
    return [{ ...call, id, tool, runId, outcome: _tag, error: failure, effects: confirmedEffects, calls: [] } as never]
  })
}

/** One line about a call. */
export interface Line {
  readonly label: string
  /** Absent for a successful read. */
  readonly text: string | undefined
  /** Whether a write of the call remains, or may. */
  readonly mayHaveLastingWrite: boolean
}

const maxLines = 12

/** Joins equal lines and all successful reads. If too many lines remain, those about writes come first, and a last one counts the rest. */
export const summarizeCallLines = (lines: ReadonlyArray<Line>, maxShown: number = maxLines): ReadonlyArray<string> => {
  const groups = new Map<string, Line & { callCount: number }>()
  for (const line of lines) {
    const key = `${line.label}\n${line.text ?? ""}`
    const group = groups.get(key) ?? { ...line, callCount: 0 }
    groups.set(key, group)
    group.callCount++
  }
  const allGroups = [...groups.values()]
  const labelWithCount = ({ label, callCount }: (typeof allGroups)[number]) =>
    callCount === 1 ? label : `${label}, ${callCount} calls`
  const readLabels = allGroups.filter(({ text }) => text === undefined).map(labelWithCount)
  const groupsWithText = allGroups.filter(({ text }) => text !== undefined)
  const groupsToShow = new Set(
    groupsWithText.toSorted((a, b) => Number(b.mayHaveLastingWrite) - Number(a.mayHaveLastingWrite)).slice(0, maxShown)
  )
  const omittedGroups = groupsWithText.filter((group) => !groupsToShow.has(group))
  const countCalls = (subset: typeof allGroups) => subset.reduce((sum, { callCount }) => sum + callCount, 0)
  const omittedWriteCount = countCalls(omittedGroups.filter(({ mayHaveLastingWrite }) => mayHaveLastingWrite))
  return [
    ...(readLabels.length === 0
      ? []
      : [`only read: ${readLabels.slice(0, maxLines).join("; ")}${readLabels.length > maxLines ? "; …" : ""}`]),
    ...groupsWithText.flatMap((group) => (groupsToShow.has(group) ? [`${labelWithCount(group)}: ${group.text!}`] : [])),
    ...(omittedGroups.length === 0
      ? []
      : [`${countCalls(omittedGroups)} more calls, of which ${omittedWriteCount} changed something or may have`])
  ]
}

const maxQuoteLength = 200

/** Foreign text is quoted and kept on one line, so that it cannot pass for a line of ours. */
export const quoteInParentheses = (text: string | undefined): string =>
  text === undefined
    ? ""
    : ` (${JSON.stringify(text.length <= maxQuoteLength ? text : `${text.slice(0, maxQuoteLength - 1)}…`)})`
