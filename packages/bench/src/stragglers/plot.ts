/**
 * Draws one row for each way of waiting: its times on the left, and their price on the right.
 */
import { percentile, type Result } from "./simulate.ts"

const width = 960
const top = 64
const rowHeight = 40
const timeAxis = { left: 220, width: 350, from: 400, to: 40_000 }
const columns = { answered: 640, lookUps: 800 }
const barWidth = 84
const ticks = [500, 1_000, 3_000, 10_000, 30_000]

const style = `:root{color-scheme:light dark;--bg:#fff;--fg:#1f2328;--muted:#59636e;--line:#d8dee4;--time:#0969da;--price:#1f883d}
@media (prefers-color-scheme:dark){:root{--bg:#0d1117;--fg:#f0f6fc;--muted:#9198a1;--line:#2a313c;--time:#58a6ff;--price:#3fb950}}
text{font:13px system-ui,"Segoe UI","DejaVu Sans",sans-serif;fill:var(--fg)}.title{font-weight:600}.muted{fill:var(--muted);font-size:12px}
.page{fill:var(--bg);stroke:var(--line)}.grid{stroke:var(--line)}.range{stroke:var(--time);stroke-width:2}
.median{fill:var(--bg);stroke:var(--time);stroke-width:2}.tail{fill:var(--time)}.track{fill:var(--line)}.price{fill:var(--price)}`

export const seconds = (millis: number): string => `${(millis / 1_000).toFixed(1)} s`
export const percent = (share: number): string => `${(100 * share).toFixed(1)} %`

const xOf = (millis: number): number =>
  Math.round(
    timeAxis.left + (timeAxis.width * Math.log(millis / timeAxis.from)) / Math.log(timeAxis.to / timeAxis.from)
  )

const barOf = (x: number, y: number, share: number): string =>
  `<rect class="track" x="${x}" y="${y - 7}" height="14" width="${barWidth}"/>
<rect class="price" x="${x}" y="${y - 7}" height="14" width="${Math.round(barWidth * share)}"/>
<text x="${x + barWidth + 8}" y="${y + 4}">${percent(share)}</text>`

const rowOf = (result: Result, index: number): string => {
  const y = top + rowHeight * (index + 0.5)
  const median = xOf(percentile(result, 0.5))
  const tailMillis = percentile(result, 0.99)
  const tail = xOf(tailMillis)
  return `<text x="20" y="${y + 4}">${result.name}</text>
<path class="range" d="M${median} ${y}H${tail}"/>
<circle class="median" cx="${median}" cy="${y}" r="5"/><circle class="tail" cx="${tail}" cy="${y}" r="6"/>
<text x="${tail + 12}" y="${y + 4}">${seconds(tailMillis)}</text>
${barOf(columns.answered, y, result.answered)}
${barOf(columns.lookUps, y, result.lookUps)}`
}

export const plot = (results: ReadonlyArray<Result>): string => {
  const bottom = top + rowHeight * results.length
  const height = bottom + 36
  const grid = ticks.map(
    (millis) => `<path class="grid" d="M${xOf(millis)} ${top}V${bottom}"/>
<text class="muted" x="${xOf(millis)}" y="${bottom + 18}" text-anchor="middle">${millis / 1_000} s</text>`
  )
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">
<title>The time of a turn, and the results that arrive, for each way of waiting</title>
<style>${style}</style>
<rect class="page" x="0.5" y="0.5" width="${width - 1}" height="${height - 1}" rx="8"/>
<text class="title" x="${timeAxis.left}" y="28">Time of a turn</text>
<text class="muted" x="${timeAxis.left}" y="48">○ median, ● 99th percentile, on a logarithmic scale</text>
<text class="title" x="${columns.answered}" y="28">Two searches</text>
<text class="muted" x="${columns.answered}" y="48">share of the turns</text>
<text class="title" x="${columns.lookUps}" y="28">Optional results</text>
<text class="muted" x="${columns.lookUps}" y="48">share that arrives</text>
${[...grid, ...results.map(rowOf)].join("\n")}
</svg>
`
}
