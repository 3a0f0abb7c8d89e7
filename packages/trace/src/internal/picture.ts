/**
 * Composes the picture of one fan-out: header, lanes, axis, legend.
 */
import { type Axis, axisOf } from "./axis.ts"
import { Canvas, percent } from "./canvas.ts"
import { fold, type Row } from "./fold.ts"
import { type Header, headerOf, stopsOf } from "./header.ts"
import { drawFold, drawGroup, drawLane } from "./lanes.ts"
import { drawLegend } from "./legend.ts"
import { definitions } from "./style.ts"
import { duration, escape, fit, grouped, pixelsOf, plain, safe } from "./text.ts"
import type { Fanout, Lane } from "./types.ts"

export const width = 960
const margin = 24
const time = { x: 224, width: 550 } as const
const right = time.x + time.width + 10

export interface Picture {
  readonly height: number
  readonly title: string
  readonly description: string
  readonly content: string
}

/** `meanwhile` are the rows of later fan-outs that ran beside this one. */
export const pictureOf = (fanout: Fanout, prefix: string, meanwhile: Fanout["rows"]): Picture => {
  const canvas = new Canvas(prefix)
  const header = headerOf(fanout)
  const axis = axisOf(fanout)
  const rows = [...fold(fanout), ...fold({ rows: meanwhile })]
  // a large plan gets lower rows
  const [call, policy] = rows.length > 40 ? [20, 20] : [30, 26]
  const heights = rows.map((row) => (row.kind === "policy" ? policy : call))
  const top = drawHeader(canvas, header) + 44
  const bottom = top + heights.reduce((sum, height) => sum + height, 0)
  drawLabels(canvas, rows, heights, top)

  canvas.raw(
    `<svg x="${time.x}" y="${top - 34}" width="${time.width}" height="${bottom - top + 62}"><svg class="zoom" width="100%">`
  )
  drawTime(canvas, fanout, axis, bottom - top)
  let y = 34
  for (const [i, row] of rows.entries()) {
    const middle = y + heights[i]! / 2
    const bar = row.kind === "policy" ? 0 : call === 30 ? 15 : 11
    canvas.raw(groupOf(row))
    if (row.kind === "call") drawLane(canvas, axis, row, middle, bar)
    else if (row.kind === "fold") drawFold(canvas, axis, row, middle, bar)
    else drawGroup(canvas, axis, row, firstBelow(rows, i) ?? fanout.startedAt, middle)
    canvas.raw("</g>")
    y += heights[i]!
  }
  canvas.raw("</svg></svg>")
  const legend = drawLegend(canvas, margin, bottom + 50, width - 2 * margin)
  return {
    height: bottom + 40 + (legend === 0 ? 0 : legend + 8),
    title: header.title,
    description: [...header.details, ...header.counts.map(({ text }) => text), header.verdict.text].join("; "),
    content: definitions(prefix, canvas.glyphs) + canvas.content
  }
}

/** The facts about a row that the script of the page reads. */
const groupOf = (row: Row): string => {
  if (row.kind === "policy") return `<g data-o="">`
  const { outcome, path } = row.kind === "call" ? row : row.first
  return `<g data-o="${outcome ?? ""}"${row.kind === "call" ? ` data-name="${safe(path, 100)}"` : ""}>`
}

/** Returns the baseline of its last line. */
const drawHeader = (canvas: Canvas, { counts, details, glyph, title, verdict }: Header): number => {
  canvas.raw(`<g transform="translate(${margin + 9} 33) scale(1.4)">`)
  canvas.glyph(glyph, 0, 0)
  canvas.raw("</g>")
  canvas.text(margin + 26, 40, fit(title, 560, 19), "h")
  canvas.text(width - margin, 38, verdict.text, `n ${verdict.color}`, true)
  const room = width - 2 * margin
  const lines: Array<string> = []
  for (const detail of details) {
    const longer = `${lines.at(-1)} · ${detail}`
    if (lines.length > 0 && pixelsOf(longer) <= room) lines[lines.length - 1] = longer
    else lines.push(fit(detail, room))
  }
  for (const [i, line] of lines.entries()) canvas.text(margin, 64 + i * 20, line, "m")
  let [x, y] = [margin, 68 + lines.length * 20]
  for (const { glyph, text } of counts) {
    if (x + 19 + pixelsOf(text) > width - margin) [x, y] = [margin, y + 20]
    canvas.glyph(glyph, x + 7, y - 4)
    canvas.text(x + 19, y, text)
    x += Math.ceil(pixelsOf(text)) + 37
  }
  return y
}

const drawLabels = (canvas: Canvas, rows: ReadonlyArray<Row>, heights: ReadonlyArray<number>, top: number): void => {
  let y = top
  for (const [i, row] of rows.entries()) {
    const height = heights[i]!
    const base = y + height / 2 + 4
    const x = margin + Math.min(row.depth, 8) * 14
    const room = time.x - x - 12
    canvas.raw(`<path d="M${margin} ${y}H${width - margin}" class="s-line" stroke-width="1"/>`)
    if (row.kind === "policy") {
      // the plan of a handler stands below its call
      const name = row.isNested || row.path === "/" ? "" : lastOf(row.path)
      drawName(canvas, name, row.words.join(", "), x, base, room)
    } else if (row.kind === "fold") {
      const name = row.lanes.every(({ tool }) => tool === row.first.tool) ? row.first.tool : "various tools"
      canvas.text(x, base, `${fit(name, room - 60)} × ${grouped(row.lanes.length)}`, "n")
      canvas.text(right, base, fit(endingOf(row.first), width - margin - right))
    } else drawLabel(canvas, row, x, base, room)
    y += height
  }
  canvas.raw(`<path d="M${margin} ${y}H${width - margin}" class="s-line" stroke-width="1"/>`)
}

/** The ids that providers give to a model's calls say nothing to a reader. */
const providerId = /^(call|toolu|tooluse|fc|chatcmpl-tool)[_-]\w*\d\w*$/

const drawLabel = (canvas: Canvas, lane: Lane, x: number, base: number, room: number): void => {
  const isUnnamed = lane.path === "/" || (lane.tool !== "" && providerId.test(lastOf(lane.path)))
  const name = isUnnamed ? lane.tool : lastOf(lane.path)
  const more = [...(lane.tool === name ? [] : [lane.tool]), ...lane.words].filter((word) => word !== "")
  drawName(canvas, name, more.join(", "), x, base, room)
  const first = lane.spans.find(({ kind }) => kind === "attempt")
  const took = first === undefined || lane.endedAt === undefined ? "" : duration(lane.endedAt - first.from)
  canvas.text(right, base, fit(endingOf(lane), width - margin - right - pixelsOf(took, 11) - 6))
  if (took !== "") canvas.text(width - margin, base, took, "x m", true)
}

/** A name, and more about it if there is room. */
const drawName = (canvas: Canvas, name: string, more: string, x: number, base: number, room: number): void => {
  // bold text is wider
  const shown = fit(name, room, 13.5)
  const used = shown === "" ? 0 : pixelsOf(shown) * 1.1 + 7
  const rest = more === "" || room - used < 30 ? "" : fit(more, room - used, 11)
  const parts = [shown === "" ? "" : `<tspan class="n">${escape(shown)}</tspan>`]
  if (rest !== "") parts.push(`<tspan${shown === "" ? "" : ' dx="7"'} class="x m">${escape(rest)}</tspan>`)
  canvas.raw(`<text x="${x}" y="${base}">${parts.join("")}</text>`)
}

const endingOf = ({ endedWithCaller, outcome, shared, used }: Lane): string => {
  if (outcome === undefined) return endedWithCaller ? "ended with caller" : "not ended"
  if (shared === true) return "Shared"
  return outcome === "Succeeded" && used === false ? "Unused" : outcome
}

const lastOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1) || "/"

/** When the first call below a policy began. */
const firstBelow = (rows: ReadonlyArray<Row>, index: number): number | undefined => {
  const { depth } = rows[index]!
  let first: number | undefined
  for (const row of rows.slice(index + 1)) {
    if (row.depth <= depth) break
    const from = row.kind === "call" ? row.spans[0]?.from : undefined
    if (from !== undefined) first = Math.min(first ?? from, from)
  }
  return first
}

/** The grid, the stretch of the stops, and the decision. The lines are behind the lanes. */
const drawTime = (canvas: Canvas, fanout: Fanout, axis: Axis, height: number): void => {
  const { root, stoppedAt } = fanout
  // the scale is above many lanes, too
  const scales = height > 480 ? [12, height + 50] : [height + 50]
  for (const { at, label } of axis.ticks) {
    canvas.raw(`<rect x="${percent(at)}" y="34" width="1" height="${height}" class="line"/>`)
    for (const y of scales)
      canvas.raw(
        `<text x="${percent(at)}" y="${y}" class="x m"${at > 0.93 ? ' text-anchor="end"' : ""}>${label}</text>`
      )
  }
  for (const { from, label, to } of axis.cuts) {
    canvas.bar(from, to, 34, height, 'class="soft"')
    for (const y of scales)
      canvas.raw(`<text x="${percent((from + to) / 2)}" y="${y}" class="x m" text-anchor="middle">⋯ ${label} ⋯</text>`)
  }
  const drainedAt = stopsOf(fanout).reduce((last, { to }) => Math.max(last, to), 0)
  const hasDrain = stoppedAt !== undefined && drainedAt > stoppedAt
  if (hasDrain) canvas.bar(axis.at(stoppedAt), axis.at(drainedAt), 34, height, 'class="stop" opacity=".1"')
  const decidedAt = root?.decidedAt
  if (decidedAt === undefined) return
  const at = axis.at(decidedAt)
  const words = `${plain(root!.decision ?? "")} at ${duration(decidedAt - fanout.startedAt)}`
  canvas.raw(`<rect x="${percent(at)}" y="22" width="2" height="${height + 12}" class="mark"/>`)
  const isLeft = at > 0.5
  canvas.raw(
    `<text x="${percent(at)}" y="28" dx="${isLeft ? -6 : 8}" class="x n mark"${isLeft ? ' text-anchor="end"' : ""}>${words}</text>`
  )
}
