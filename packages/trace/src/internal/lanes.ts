/**
 * Draws what happened in a row: stretches of time as bars and lines, and symbols where something ended or changed.
 */
import type { Axis } from "./axis.ts"
import type { Canvas } from "./canvas.ts"
import { percent } from "./canvas.ts"
import type { Fold } from "./fold.ts"
import { outcomes } from "./header.ts"
import type { Color, Glyph } from "./style.ts"
import { duration, grouped } from "./text.ts"
import type { Group, Lane, Span } from "./types.ts"

const results: { readonly [R in NonNullable<Span["result"]>]: readonly [Color, Glyph] } = {
  success: ["ok", "ok"],
  failure: ["bad", "bad"],
  malformed: ["bad", "bad"],
  noAnswer: ["bad", "bad"],
  timeout: ["bad", "bad"],
  stopped: ["stop", "stop"],
  notReached: ["muted", "none"],
  refused: ["muted", "none"],
  leftBehind: ["stop", "alarm"]
}

export const drawLane = (
  canvas: Canvas,
  axis: Axis,
  { attempts, spans, marks }: Lane,
  y: number,
  height: number
): void => {
  for (const span of spans) drawSpan(canvas, axis, span, y, height)
  if (attempts > 1) drawNumbers(canvas, axis, spans, y)
  for (const [i, { attempt, result, to }] of spans.entries()) {
    // an attempt that waits for people continues later
    const isLast = !spans.slice(i + 1).some((later) => later.attempt === attempt && later.result !== undefined)
    if (result !== undefined && isLast) canvas.glyph(results[result][1], percent(axis.at(to)), y, "", 8)
  }
  const ends = new Set(spans.map(({ result, to }) => (result === undefined ? undefined : to)))
  for (const { at, kind, text } of marks) {
    canvas.kinds.add(kind)
    canvas.glyph(kind, percent(axis.at(at)), y, text, kind === "late" ? 8 : ends.has(at) ? -8 : 0)
  }
}

/** The number of an attempt is in its bar, or else behind the symbol at its end, if there is room. */
const drawNumbers = (canvas: Canvas, axis: Axis, spans: ReadonlyArray<Span>, y: number): void => {
  const attempts = spans.filter(({ kind }) => kind === "attempt")
  for (const [i, { attempt, from, to }] of attempts.entries()) {
    if (attempt === attempts[i - 1]?.attempt) continue
    const [start, end, next] = [from, to, attempts[i + 1]?.from ?? Infinity].map(axis.at) as [number, number, number]
    if (end - start > 0.03) canvas.raw(`<text x="${percent(start)}" y="${y + 3.5}" dx="5" class="w">${attempt}</text>`)
    else if (next - end > 0.05)
      canvas.raw(`<text x="${percent(end)}" y="${y + 3.5}" dx="17" class="o">${attempt}</text>`)
  }
}

const drawSpan = (canvas: Canvas, axis: Axis, span: Span, y: number, height: number): void => {
  const { kind, result } = span
  const [from, to] = [axis.at(span.from), axis.at(span.to)]
  const title = `${span.text} (${duration(span.to - span.from)})`
  const top = y - height / 2
  canvas.kinds.add(kind)
  switch (kind) {
    case "queued":
      return canvas.line(from, to, y, 'class="s-muted" stroke-width="1.5" stroke-dasharray="5 3"', title)
    case "backOff":
      return canvas.line(
        from,
        to,
        y,
        'class="s-muted" stroke-width="2.5" stroke-dasharray=".1 5" stroke-linecap="round"',
        title
      )
    case "question":
      return canvas.bar(
        from,
        to,
        top + 1,
        height - 2,
        'rx="3" class="s-mark" stroke-width="1.3" fill="none" pointer-events="all"',
        title
      )
    case "gap":
    case "leftBehind":
      return canvas.bar(from, to, top + 1, height - 2, `${canvas.pattern("hm")} class="s-line"`, title)
    case "undo":
      return canvas.line(from, to, y, 'class="s-doubt" stroke-width="2.5"', title)
    case "stopping":
    case "cleanup": {
      const [pattern, color] = result === "leftBehind" ? (["ha", "alarm"] as const) : (["hs", "stop"] as const)
      const look = `${canvas.pattern(pattern)} class="s-${color}" stroke-width="1.5"`
      canvas.bar(from, to, top + 0.75, height - 1.5, look, title)
      canvas.kinds.add("stopping")
      if (kind === "cleanup") canvas.bar(from, from, top - 3, height + 6, 'class="fg"')
      return
    }
    case "attempt": {
      const color = result === undefined ? "muted" : results[result][0]
      canvas.bar(from, to, top + 0.75, height - 1.5, `rx="2.5" class="${color} s-${color}" stroke-width="1.5"`, title)
    }
  }
}

/** A policy is a bracket from its first call to its decision. */
export const drawGroup = (canvas: Canvas, axis: Axis, group: Group, from: number, y: number): void => {
  const { decidedAt, decidedBy, decision } = group
  if (decidedAt === undefined || decision === undefined) return
  const to = axis.at(decidedAt)
  const by = typeof decidedBy === "string" ? decidedBy : decidedBy.slice(0, 9).join(" ")
  canvas.kinds.add("policy")
  canvas.line(
    axis.at(from),
    to,
    y,
    'class="s-mark" stroke-width="1.5"',
    `${group.words.join(", ")}: ${decision} (${by})`
  )
  canvas.raw(`<rect x="${percent(to)}" y="${y - 5}" width="2.5" height="10" class="mark"/>`)
}

const bins = 80

/** The largest number of calls that ran at the same time, for each bin of the axis. */
const peaksOf = (lanes: ReadonlyArray<Lane>, axis: Axis): ReadonlyArray<number> => {
  const changes = new Map<number, number>()
  for (const { spans } of lanes)
    for (const { from, kind, to } of spans) {
      if (kind === "queued" || kind === "backOff" || kind === "gap") continue
      changes.set(from, (changes.get(from) ?? 0) + 1)
      changes.set(to, (changes.get(to) ?? 0) - 1)
    }
  const peaks = new Array<number>(bins).fill(0)
  let [running, last] = [0, 0]
  for (const [time, change] of [...changes].sort(([a], [b]) => a - b)) {
    const bin = Math.min(bins - 1, Math.floor(axis.at(time) * bins))
    peaks.fill(running, last + 1, bin + 1)
    running += change
    // a call that took no time stays visible
    peaks[bin] = Math.max(peaks[bin]!, running, 1)
    last = bin
  }
  return peaks
}

/** Equal lanes show how many of them ran at each moment. */
export const drawFold = (canvas: Canvas, axis: Axis, { first, lanes }: Fold, y: number, height: number): void => {
  const counts = peaksOf(lanes, axis)
  const most = Math.max(1, ...counts)
  canvas.kinds.add("fold")
  const color = first.outcome === undefined ? "muted" : colors[outcomes[first.outcome]]
  const steps = counts.map((count) => (count === 0 ? 0 : Math.max(1.5, Math.round((count / most) * height * 2) / 2)))
  for (let i = 0; i < bins;) {
    let end = i + 1
    while (end < bins && steps[end] === steps[i]) end++
    const tall = steps[i]!
    if (tall > 0)
      canvas.bar(
        i / bins,
        end / bins,
        y + height / 2 - tall,
        tall,
        `class="${color}"`,
        `up to ${grouped(Math.max(...counts.slice(i, end)))} of ${grouped(lanes.length)} at the same time`
      )
    i = end
  }
}

const colors: Readonly<Partial<Record<Glyph, Color>>> & {
  readonly [G in (typeof outcomes)[keyof typeof outcomes]]: Color
} = {
  ok: "ok",
  bad: "bad",
  stop: "stop",
  doubt: "doubt",
  none: "muted",
  wait: "mark"
}
