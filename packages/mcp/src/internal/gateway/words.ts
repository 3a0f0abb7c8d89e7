/**
 * Turns reports into text for a model: what happened, what may have happened, and what to check before repeating it. Pure.
 *
 * Text of tools, servers and people appears in quotes and on one line, so that it cannot pass for our own.
 */
import type { Report } from "@toolscope/core"

export type Call = Report.Json["calls"][number]

const maxQuote = 600

/** Quotes foreign text on one line. */
const quote = (text: string): string =>
  JSON.stringify(text.length <= maxQuote ? text : `${text.slice(0, maxQuote - 1)}…`)

/** Quotes a path or a name if it contains unusual characters, because it may be foreign, too. */
const word = (text: string): string => (/^[\w./#:-]{1,200}$/.test(text) ? text : quote(text))

/** Describes the outcome of a call in one line. */
export const callText = (call: Call, report: Pick<Report.Json, "questions">): string => {
  const parts = [outcomeText(call, report), ...effectTexts(call), ...undoTexts(call)]
  if (call.stoppedBy !== undefined) parts.push(`stopped: ${quote(call.stoppedBy.reason)}`)
  if (call.leftBehind) {
    const acts = call.contract.effect !== "none"
    parts.push(`left behind while still running${acts ? ": it may still act" : ", but it only reads"}`)
  }
  return parts.join("; ")
}

/** A tagged error often has fields instead of a message. */
const errorText = ({ _tag, details, message }: NonNullable<Call["error"]>): string =>
  message !== "" ? message : `${_tag}${details === undefined ? "" : ` ${JSON.stringify(details)}`}`

const outcomeText = (call: Call, { questions }: Pick<Report.Json, "questions">): string => {
  const error = call.error === undefined ? "" : `: ${quote(errorText(call.error))}`
  switch (call.outcome) {
    case "Succeeded":
      return call.used ? "succeeded" : "succeeded, but its value was not used"
    case "Failed":
      return `failed${error}`
    case "Cancelled":
      return `cancelled${call.effects.length === 0 ? " without an effect" : ""}${error}`
    case "Unknown":
      return `OUTCOME UNKNOWN${error}; it may have acted: check before you repeat it`
    case "Skipped":
      return "not started"
    case "Suspended":
      return "waiting for an answer"
    case "Denied": {
      const question = questions.find(({ call: id, state }) => id === call.id && state !== "answered")
      const given = questions.find(({ call: id }) => id === call.id)
      const reason = question?.reason ?? given?.reason ?? denialOf(given?.answer)
      return `denied${reason === undefined ? "" : `: ${quote(reason)}`}`
    }
  }
}

/** The answer to an approval contains the reason. */
const denialOf = (answer: unknown): string | undefined => {
  const { reason } = (answer ?? {}) as { readonly reason?: unknown }
  return typeof reason === "string" ? reason : undefined
}

const effectTexts = ({ effects, outcome }: Call): ReadonlyArray<string> =>
  effects.flatMap(({ error, key, state }): ReadonlyArray<string> => {
    const under = `(key ${word(key)})`
    switch (state) {
      case "unknown":
        if (outcome === "Unknown") return [under.slice(1, -1)]
        return [
          `${outcome === "Succeeded" ? "one of its effects is in doubt" : "it may have acted anyway"}: check before you repeat it ${under}`
        ]
      case "committed":
        return outcome === "Succeeded" ? [] : [`it has acted ${under}`]
      case "compensated":
        return []
      case "compensationFailed":
        return [
          `${effects.length === 1 ? "its effect" : "one of its effects"} could not be undone${error === undefined ? "" : `: ${quote(error)}`}: check before you repeat it ${under}`
        ]
    }
  })

/** A plan never undoes a call whose value it uses. Any undo in such a call came from its handler, so the value is still valid. */
const undoTexts = ({ effects, outcome, used }: Call): ReadonlyArray<string> => {
  const undone = effects.filter(({ state }) => state === "compensated").length
  if (undone === 0 || (used && outcome === "Succeeded")) return []
  if (undone < effects.length) return ["some of its effects were undone, but not all"]
  return [undone === 1 ? "its effect was undone" : "its effects were undone"]
}

/** Describes a whole report. */
export const reportText = (report: Report.Json): string => {
  if (report.status === "refused") {
    return [
      "The plan was refused; nothing was started. Correct these faults and send the whole plan again:",
      ...(report.faults ?? []).map(
        ({ _tag, message, pointer }) => `${pointer === "" ? "(plan)" : word(pointer)}: ${_tag}: ${message}`
      )
    ].join("\n")
  }
  return [verdict(report), ...report.calls.map(lineOf(report)), valueText(report)].join("\n")
}

const lineOf = (report: Report.Json) => (call: Call) =>
  `${word(call.id)} (${word(call.tool)}): ${callText(call, report)}`

const verdict = (report: Report.Json): string => {
  const { calls, drained, journalRefused, reason, status } = report
  const why =
    reason === undefined
      ? ""
      : ` (${reason._tag}${reason.calls.length === 0 ? "" : `: ${reason.calls.map(word).join(", ")}`})`
  const ended = drained
    ? "All calls have ended."
    : `Still running: ${calls
        .filter(({ leftBehind }) => leftBehind)
        .map(({ id }) => word(id))
        .join(", ")}.`
  const doubt = calls.filter(({ effects, outcome }) => outcome === "Unknown" || effects.some(isDoubtful))
  return [
    status === "interrupted" ? `The plan was stopped${why}.` : `The plan ${status}${why}.`,
    ended,
    ...(doubt.length === 0 ? [] : [`Check before you repeat: ${doubt.map(({ id }) => word(id)).join(", ")}.`]),
    ...(journalRefused === undefined
      ? []
      : ["Some calls may not have started, because the journal refused a record: " + quote(journalRefused)])
  ].join(" ")
}

export const isDoubtful = ({ state }: Call["effects"][number]): boolean =>
  state === "unknown" || state === "compensationFailed"

const valueText = (report: Report.Json): string => {
  if ("value" in report) return `value: ${JSON.stringify(report.value)}`
  const values = report.calls.flatMap(({ id, outcome, value }) =>
    outcome === "Succeeded" && value !== undefined ? [[id, value] as const] : []
  )
  return values.length === 0
    ? "no call returned a value"
    : `values of successful calls, by id: ${JSON.stringify(Object.fromEntries(values))}`
}
