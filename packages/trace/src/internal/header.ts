/**
 * The words above a picture. They alone say whether the run was sound.
 */
import type { Color, Glyph } from "./style.ts"
import { amount, duration, grouped, plain } from "./text.ts"
import type { Fanout, Lane, Mark } from "./types.ts"

export interface Header {
  readonly glyph: Glyph
  readonly title: string
  readonly details: ReadonlyArray<string>
  readonly counts: ReadonlyArray<{ readonly glyph: Glyph; readonly text: string }>
  /** Says whether everything has ended, and whether all writes are known. */
  readonly verdict: { readonly text: string; readonly color: Color }
}

export const outcomes = {
  Succeeded: "ok",
  Failed: "bad",
  Cancelled: "stop",
  Unknown: "doubt",
  Skipped: "none",
  Denied: "bad",
  Suspended: "wait"
} as const satisfies { readonly [O in NonNullable<Lane["outcome"]>]: Glyph }

const statuses: { readonly [S in Fanout["status"]]: readonly [Glyph, string] } = {
  succeeded: ["ok", "Succeeded after"],
  failed: ["bad", "Failed after"],
  interrupted: ["stop", "Interrupted after"],
  suspended: ["wait", "Suspended after"],
  refused: ["none", "Refused after"],
  unfinished: ["none", "Not finished: the journal ends after"]
}

export const lanesOf = ({ rows }: Fanout): ReadonlyArray<Lane> => rows.filter((row) => row.kind === "call")

/** The stretches in which calls of this fan-out had been told to stop, and had not ended. */
export const stopsOf = (fanout: Fanout): ReadonlyArray<{ readonly from: number; readonly to: number }> =>
  lanesOf(fanout).flatMap(({ spans }) => {
    const stops = spans.filter(({ kind }) => kind === "stopping" || kind === "cleanup")
    return stops.length === 0 ? [] : [{ from: stops[0]!.from, to: stops.at(-1)!.to }]
  })

export const headerOf = (fanout: Fanout): Header => {
  const { endedAt, reason, root, run, startedAt, status, stoppedAt } = fanout
  const lanes = lanesOf(fanout)
  const unsettledStatus = status === "succeeded" ? findUnsettledStatus(lanes) : undefined
  const [glyph, words] = unsettledStatus ?? statuses[status]
  const decidedAt = root?.decidedAt ?? endedAt
  const because = reason === undefined || status === "suspended" ? "" : `: ${plain(reason._tag)}`
  const hasDrain = stoppedAt !== undefined && status !== "unfinished"
  return {
    glyph,
    title: `${words} ${duration(decidedAt - startedAt)}${because}`,
    details: [
      root === undefined ? amount(lanes.length, "call") : root.words.join(", "),
      ...(hasDrain ? [drainOf(fanout, lanes)] : []),
      ...budgetOf(fanout),
      plain(run, 60)
    ],
    counts: countsOf(lanes),
    verdict: verdictOf(fanout, lanes)
  }
}

/** A plan may succeed although one of its writes is not settled, and its heading must not hide that. */
const findUnsettledStatus = (lanes: ReadonlyArray<Lane>): readonly [Glyph, string] | undefined => {
  if ([...statesIn(lanes).values()].includes("compensationFailed")) return ["bad", "Left a change not undone after"]
  return callsToCheck(lanes) > 0 ? ["doubt", "Left a change in doubt after"] : undefined
}

const drainOf = (fanout: Fanout, lanes: ReadonlyArray<Lane>): string => {
  const longest = stopsOf(fanout).reduce((max, { from, to }) => Math.max(max, to - from), 0)
  if (lanes.some(({ leftBehind }) => leftBehind)) return `waited ${duration(longest)} for stopped calls`
  return `stopped calls ended ${longest < 1 ? "at once" : `within ${duration(longest)}`}`
}

const budgetOf = ({ budget }: Fanout): ReadonlyArray<string> =>
  Object.entries(budget).map(([name, { limit, used }]) => {
    const show = name === "wallClock" ? duration : (n: number) => grouped(Number(n.toPrecision(12)))
    return `${plain(name, 20)} ${show(used)} of ${show(limit)}`
  })

/** The latest state of each write, by key. A later undo or retry can resolve an earlier doubt. */
const statesIn = (lanes: ReadonlyArray<Lane>): ReadonlyMap<string, Mark["kind"]> => {
  // a caller may undo a write of its child run within the same millisecond, so the marks of callers come last
  const marks = [...lanes]
    .sort((a, b) => b.depth - a.depth)
    .flatMap(({ marks }) => marks)
    .sort((a, b) => a.at - b.at)
  return new Map(marks.flatMap(({ key, kind }) => (key === undefined ? [] : [[key, kind]])))
}

const doubtsIn = (lanes: ReadonlyArray<Lane>): number =>
  [...statesIn(lanes).values()].filter((kind) => kind === "unknown").length

/** Counts the calls with a write in doubt. An `Unknown` call counts too, unless all its writes were undone later. */
const callsToCheck = (lanes: ReadonlyArray<Lane>): number => {
  const latest = statesIn(lanes)
  return lanes.filter(({ marks, outcome }) => {
    const states = marks.flatMap(({ key }) => (key === undefined ? [] : [latest.get(key)]))
    const isUndone = states.length > 0 && states.every((state) => state === "compensated")
    return states.includes("unknown") || (outcome === "Unknown" && !isUndone)
  }).length
}

const countsOf = (lanes: ReadonlyArray<Lane>): Header["counts"] => {
  const many = (of: (lane: Lane) => number) => lanes.reduce((sum, lane) => sum + of(lane), 0)
  const marks = (kind: Lane["marks"][number]["kind"]) => (lane: Lane) =>
    lane.marks.filter((mark) => mark.kind === kind).length
  const all: ReadonlyArray<readonly [glyph: Glyph, n: number, words: string, thing?: string]> = [
    ...Object.entries(outcomes).map(
      ([outcome, glyph]) => [glyph, many((lane) => +(lane.outcome === outcome)), outcome.toLowerCase()] as const
    ),
    ["none", many((lane) => +lane.endedWithCaller), "ended with caller"],
    ["none", many((lane) => +(lane.outcome === undefined && !lane.endedWithCaller)), "not ended"],
    ["unknown", doubtsIn(lanes), "in doubt", "change"],
    ["compensated", many(marks("compensated")), "undone", "change"],
    ["compensationFailed", many(marks("compensationFailed")), "not undone", "change"],
    ["late", many(marks("late")), "too late", "answer"]
  ]
  return all
    .filter(([, n]) => n > 0)
    .map(([glyph, n, words, thing]) => ({
      glyph,
      text: `${thing === undefined ? grouped(n) : amount(n, thing)} ${words}`
    }))
}

const verdictOf = ({ hasOpenQuestions, status }: Fanout, lanes: ReadonlyArray<Lane>): Header["verdict"] => {
  const left = lanes.filter((lane) => lane.leftBehind)
  const acting = left.filter(({ mayAct }) => mayAct).length
  const doubts = callsToCheck(lanes)
  if (status === "unfinished") return { text: "Nobody knows whether all calls have ended", color: "bad" }
  if (acting > 0) return { text: `${amount(left.length, "call")} did not end in time`, color: "alarm" }
  const kept = lanes.flatMap(({ marks }) => marks).filter(({ kind }) => kind === "compensationFailed").length
  if (kept > 0) return { text: `${amount(kept, "change")} could not be undone`, color: "bad" }
  if (doubts > 0)
    return { text: `Check ${amount(doubts, "call")} before you repeat ${doubts === 1 ? "it" : "them"}`, color: "doubt" }
  if (left.length > 0)
    return { text: `${amount(left.length, "call")} did not end in time, but only read`, color: "alarm" }
  if (status === "suspended")
    return { text: hasOpenQuestions ? "Waits for answers" : "Waits for its next owner", color: "mark" }
  return { text: "Nothing was left running", color: "ok" }
}
