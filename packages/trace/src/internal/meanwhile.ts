/**
 * Finds what a session did while the async calls of one of its fan-outs ran on, so that a picture can draw it below them.
 */
import { lanesOf } from "./header.ts"
import type { Fanout, Group, Lane } from "./types.ts"

/** Otherwise a session runs one fan-out at a time, and a call that was left behind has no attempt any more. */
const runsAt = (fanout: Fanout, time: number): boolean =>
  lanesOf(fanout).some(({ endedAt, spans }) =>
    spans.some(({ from, kind, to }) => kind === "attempt" && from <= time && time < to && time < (endedAt ?? Infinity))
  )

const cutAt = (end: number, lane: Lane): Lane => ({
  ...lane,
  depth: 1,
  spans: lane.spans
    .filter(({ from }) => from < end)
    .map((span) => (span.to <= end ? span : { kind: span.kind, from: span.from, to: end, text: span.text })),
  marks: lane.marks.filter(({ at }) => at <= end)
})

/** Returns the rows to draw below those of `all[index]`. Most fan-outs have none. */
export const rowsMeanwhile = (all: ReadonlyArray<Fanout>, index: number): ReadonlyArray<Group | Lane> => {
  const fanout = all[index]!
  const later: Array<Fanout> = []
  for (let at = index + 1; at < all.length && all[at]!.startedAt < fanout.endedAt; at++)
    if (all[at]!.epoch > fanout.epoch) later.push(all[at]!)
  if (!later.some(({ startedAt }) => runsAt(fanout, startedAt))) return []
  const heading: Group = {
    kind: "policy",
    run: fanout.run,
    path: "/",
    depth: 0,
    words: ["meanwhile, in later turns"],
    decision: undefined,
    decidedBy: [],
    decidedAt: undefined,
    isNested: false
  }
  const lanes = later.flatMap(lanesOf).filter(({ run }) => later.some((one) => one.run === run))
  return [heading, ...lanes.map((lane) => cutAt(fanout.lastAt, lane))]
}
