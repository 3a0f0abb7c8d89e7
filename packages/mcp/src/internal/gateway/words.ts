/**
 * Phrases reports and the judgements of their calls for a model: what happened, what may have happened, and what to check. Pure.
 *
 * The format is not that of `explainOutcome`, because a plan needs one line for each call, and our client recognises these
 * lines when one gateway calls another. The advice is the same.
 *
 * Text of tools, servers and people appears in quotes and on one line, so that it cannot pass for our own.
 */
import { type Report } from "@toolscope/core"
import * as Judgement from "@toolscope/core/internal/shared/judgement"
import {
  adviceAfterDenial,
  adviseAfterStop,
  adviseNextStep,
  describeBlockedWrite,
  phrasesForOrdinaryError,
  describeFailureCount,
  isOrdinaryFailure,
  isSlowRead,
  describeRaceWinner,
  readAdvice,
  withoutRejectionPrefix
} from "@toolscope/core/internal/shared/reports"

export type Call = Report.Json["calls"][number]

const maxQuote = 600

/** Quotes foreign text on one line. */
const quote = (text: string): string =>
  JSON.stringify(text.length <= maxQuote ? text : `${text.slice(0, maxQuote - 1)}…`)

/** Quotes a path or a name if it contains unusual characters, because it may be foreign, too. */
const word = (text: string): string => (/^[\w./#:-]{1,200}$/.test(text) ? text : quote(text))

/** Describes the outcome of a call in one line, and the calls inside it below. */
export const callText = (whole: Call, { questions }: Pick<Report.Json, "questions">): string => {
  const call = Judgement.forModel(whole)
  const judgement = Judgement.of(call, questions)
  const { editedParams, mayStillAct } = judgement
  const changes = Judgement.isProgram(call)
    ? []
    : [...new Set(effectTexts(call, judgement)), ...undoTexts(call, judgement)]
  const parts = [outcomeText(call, judgement), ...changes]
  if (call.stoppedBy !== undefined)
    parts.push(describeRaceWinner(call, word) ?? `stopped: ${quote(call.stoppedBy.reason)}`)
  if (isSlowRead(call) && call.id === "/") parts.push("a timeout in fanout allows more time")
  const harmless = call.contract.effect === "none" ? "it only reads" : "it can no longer act"
  if (call.leftBehind)
    parts.push(`left behind while still running${mayStillAct ? ": it may still act" : `, but ${harmless}`}`)
  if (editedParams !== undefined) {
    const how = call.attempts === 0 ? "approved" : "it ran with"
    parts.push(`a person changed the parameters, and ${how} ${JSON.stringify(editedParams)}`)
  }
  const advice = call.outcome === "Denied" ? [adviceAfterDenial] : adviseAfterStop(call)
  const logs = Judgement.logsOf(whole)
  const text = [[parts.join("; "), ...advice].join(". "), ...Judgement.linesInside(whole, questions)].join("\n  - ")
  return logs.length === 0 ? text : `${text}\n  logs: ${JSON.stringify(logs)}`
}

/** A tagged error often has fields instead of a message. */
const errorText = ({ error }: Call, judgement: Judgement.Judgement): string => {
  if (error === undefined) return ""
  const fields = error.message === "" && error.details !== undefined ? ` ${JSON.stringify(error.details)}` : ""
  // a tag such as `McpToolError` adds nothing to the words of a server
  const text = withoutRejectionPrefix({ error }, judgement.error)!
  const tag = `${error._tag}: `
  const own = text.startsWith(tag) && text !== error.message ? text.slice(tag.length) : text
  return `: ${quote(`${own}${fields}`)}`
}

const actorOf = ({ isFromEarlierAttempt }: Judgement.Judgement): string =>
  isFromEarlierAttempt ? "an earlier attempt" : "it"

/** Whether nothing at all is known about the writes of a call that gave no answer. */
const isUnknown = ({ outcome }: Call, { changes, remaining }: Judgement.Judgement): boolean =>
  outcome === "Unknown" && changes === "inDoubt" && remaining.length === 0

const outcomeText = (call: Call, judgement: Judgement.Judgement): string => {
  const blockedReason = call.error?._tag === "WriteBlocked" ? describeBlockedWrite(call) : undefined
  if (blockedReason !== undefined) return `not started: ${blockedReason}`
  const error = errorText(call, judgement)
  switch (call.outcome) {
    case "Succeeded":
      return call.used ? "succeeded" : "succeeded, but its value was not used"
    case "Failed":
      return `failed${error}`
    case "Cancelled":
      return `cancelled${judgement.changes === "none" ? " without an effect" : ""}${error}`
    case "Unknown":
      if (!isUnknown(call, judgement)) return `no result${error}`
      return `OUTCOME UNKNOWN${error}; ${actorOf(judgement)} may have acted: ${adviseNextStep(call)}`
    case "Skipped":
      return "not started"
    case "Suspended":
      return "waiting for an answer"
    case "Denied":
      return `denied${judgement.denial === undefined ? "" : `: ${quote(judgement.denial)}`}`
  }
}

const effectTexts = (call: Call, judgement: Judgement.Judgement): ReadonlyArray<string> =>
  call.effects.flatMap(({ error, refused, state }): ReadonlyArray<string> => {
    switch (state) {
      case "unknown": {
        if (judgement.isRefused) return [readAdvice(call) ?? []].flat()
        if (refused ?? isUnknown(call, judgement)) return []
        const isOneOfSeveral = call.outcome === "Succeeded" || judgement.remaining.length > 0
        const doubt = isOneOfSeveral ? "one of its effects is in doubt" : `${actorOf(judgement)} may have acted anyway`
        return phrasesForOrdinaryError(call) ?? [`${doubt}: ${adviseNextStep(call)}`]
      }
      case "committed":
        return call.outcome === "Succeeded" ? [] : [`${actorOf(judgement)} has acted`]
      case "compensated":
        return []
      case "compensationFailed":
        return [
          `${call.effects.length === 1 ? "its effect" : "one of its effects"} could not be undone${error === undefined ? "" : `: ${quote(error)}`}: ${adviseNextStep(call)}`
        ]
    }
  })

const undoTexts = ({ effects, outcome, used }: Call, { changes }: Judgement.Judgement): ReadonlyArray<string> => {
  if (changes === "undone" && outcome === "Failed") return ["nothing of it remains"]
  if (changes === "undone") return [effects.length === 1 ? "its effect was undone" : "its effects were undone"]
  const isPartly = !used && effects.some(({ state }) => state === "compensated")
  return isPartly ? ["some of its effects were undone, but not all"] : []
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
  const left = calls.filter(({ leftBehind }) => leftBehind)
  const state = left.some(({ endUnseen }) => endUnseen) ? "May still be running" : "Still running"
  const ended = drained ? "All calls have ended." : `${state}: ${left.map(({ id }) => word(id)).join(", ")}.`
  const failures = status === "succeeded" ? describeFailureCount(calls) : undefined
  const doubt = calls.filter(needsCheck)
  return [
    status === "interrupted" ? `The plan was stopped${why}.` : `The plan ${status}${why}.`,
    ...(failures === undefined ? [] : [`${failures}.`]),
    ended,
    ...(doubt.length === 0 ? [] : [`Check what happened to: ${doubt.map(({ id }) => word(id)).join(", ")}.`]),
    ...(journalRefused === undefined
      ? []
      : ["Some calls may not have started, because the journal refused a record: " + quote(journalRefused)])
  ].join(" ")
}

const needsCheck = (call: Call): boolean => {
  const { changes, isRefused } = Judgement.of(call)
  return changes === "undoFailed" || (changes === "inDoubt" && isRefused !== true && !isOrdinaryFailure(call))
}

/** Whether the model must read more than the value of a successful call. */
export const needsWarning = (call: Call): boolean =>
  (needsCheck(call) && !Judgement.isProgram(call)) ||
  call.editedParams !== undefined ||
  Judgement.linesInside(call).length > 0

const valueText = (report: Report.Json): string => {
  if ("value" in report) return `value: ${JSON.stringify(report.value)}`
  const values = report.calls.flatMap(({ id, outcome, value }) =>
    outcome === "Succeeded" && value !== undefined ? [[id, value] as const] : []
  )
  return values.length === 0
    ? "no call returned a value"
    : `values of successful calls, by id: ${JSON.stringify(Object.fromEntries(values))}`
}
