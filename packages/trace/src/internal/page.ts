/**
 * The parts of the page.
 */
import { sheet } from "./style.ts"
import { outcomes } from "./header.ts"
import { limit } from "./fold.ts"
import { pictureOf, width } from "./picture.ts"
import { amount, duration, safe } from "./text.ts"
import type { Fanout, Lane } from "./types.ts"

export const pageSheet = `${sheet}
body{margin:0 auto;padding:20px;max-width:1000px;font:14px/1.5 system-ui,-apple-system,"Segoe UI","Noto Sans","DejaVu Sans",sans-serif;color:var(--fg);background:var(--bg)}
h1{font-size:18px;overflow-wrap:anywhere}h2{font-size:15px;overflow-wrap:anywhere}
figure{margin:0;overflow-x:auto}figure>svg{display:block;width:100%;min-width:720px;height:auto}
:focus-visible{outline:2px solid var(--mark);outline-offset:2px}
.tools{display:flex;flex-wrap:wrap;align-items:center;gap:8px;margin:10px 0}[hidden]{display:none!important}
button{font:inherit;color:var(--fg);background:var(--soft);border:1px solid var(--muted);border-radius:6px;padding:2px 10px;cursor:pointer}
button[aria-pressed=false]{text-decoration:line-through;color:var(--muted)}
.quiet{position:absolute;clip-path:inset(50%);height:1px;overflow:hidden}
output{display:block;min-height:1.5em;padding:8px 0;overflow-wrap:anywhere}
output:not(:empty){position:sticky;bottom:0;background:var(--bg)}
.chosen{stroke:var(--fg)!important;stroke-width:2.5px!important}g.off{opacity:.12}tr.off{display:none}
.scroll{overflow-x:auto}table{border-collapse:collapse;width:100%}summary{color:var(--muted);padding:6px 0;cursor:pointer}
th,td{text-align:left;vertical-align:top;padding:4px 12px 4px 0;border-top:1px solid var(--line);overflow-wrap:break-word;max-width:420px}
th[scope=row]{font-weight:600}th[scope=row],td:nth-child(2){min-width:110px;overflow-wrap:anywhere}td:nth-child(4),td:nth-child(5){white-space:nowrap}td:last-child{min-width:240px;overflow-wrap:anywhere}
@media print{.tools{display:none!important}body{max-width:none;padding:0}section{break-inside:avoid-page}}
`

/** The buttons that hide calls by their outcome. */
export const filters = (lanes: ReadonlyArray<Lane>): string => {
  const found = Object.keys(outcomes).filter((outcome) => lanes.some((lane) => lane.outcome === outcome))
  if (found.length < 2) return ""
  const buttons = found.map(
    (outcome) => `<button type="button" data-o="${outcome}" aria-pressed="true">${outcome}</button>`
  )
  return `<div class="tools" role="group" aria-label="Calls to show" hidden>Show: ${buttons.join("")}</div>`
}

const zoom = `<button type="button" data-zoom="2" aria-label="Zoom in">+</button><button type="button" data-zoom="0.5" aria-label="Zoom out">−</button><label>Scroll <input type="range" min="0" max="100" value="0" disabled></label>`

/** `begun`: when the session began. */
export const section = (
  fanout: Fanout,
  index: number,
  count: number,
  begun: number,
  meanwhile: Fanout["rows"]
): string => {
  const prefix = `f${index}`
  const { content, description, height, title } = pictureOf(fanout, prefix, meanwhile)
  const after = index === 0 ? "" : `, after ${duration(fanout.startedAt - begun)}`
  const heading = count === 1 ? "What happened when" : `Fan-out ${fanout.epoch}${after}`
  const hint = "Arrow keys choose an event, plus and minus zoom"
  return [
    `<section aria-labelledby="${prefix}h"><h2 id="${prefix}h"${count === 1 ? ' class="quiet"' : ""}>${heading}</h2>`,
    `<div class="tools" hidden>${zoom}${index === 0 ? `<span>${hint}.</span>` : ""}</div>`,
    `<figure tabindex="0" role="group" aria-label="Timeline. ${hint}">`,
    `<svg viewBox="0 0 ${width} ${height}" role="img" aria-label="${safe(`${title}. ${description}`, 1_000)}">${content}</svg></figure>`,
    "<output></output>",
    table(fanout),
    "</section>\n"
  ].join("\n")
}

const head = ["Call", "Tool", "Outcome", "Took", "Attempts", "What happened"]
  .map((title) => `<th scope="col">${title}</th>`)
  .join("")

const table = ({ rows, startedAt }: Fanout): string => {
  const lanes = rows.filter((row) => row.kind === "call")
  if (lanes.length === 0) return ""
  const body = lanes.map((lane) => rowOf(lane, startedAt)).join("\n")
  const summary = `<summary>${amount(lanes.length, "call")} in plan order</summary>`
  return `<details${lanes.length > limit ? "" : " open"}>${summary}<div class="scroll" tabindex="0" role="group" aria-label="Calls"><table><thead><tr>${head}</tr></thead><tbody>\n${body}\n</tbody></table></div></details>`
}

/** A path that is too long for its column breaks before a slash. */
const breakable = (path: string): string => safe(path).replace(/(?<=.)\//g, "<wbr>/")

const rowOf = (lane: Lane, start: number): string => {
  const { attempts, endedAt, marks, outcome, path, shared, spans, tool, used } = lane
  const first = spans.find(({ kind }) => kind === "attempt")
  const took = first === undefined || endedAt === undefined ? "" : duration(endedAt - first.from)
  const events = [
    ...spans.map(({ from, text }) => ({ at: from, text })),
    ...marks.map(({ at, text }) => ({ at, text }))
  ].sort((a, b) => a.at - b.at)
  const story = events.map(({ at, text }) => `${duration(at - start)}: ${safe(text)}`).join("<br>")
  const ending = `${outcome ?? (lane.endedWithCaller ? "ended with caller" : "not ended")}${outcome === "Succeeded" && used === false ? ", unused" : ""}`
  const cells = [safe(tool), shared === true ? `${ending}, shared` : ending, took, String(attempts), story]
    .map((cell) => `<td>${cell}</td>`)
    .join("")
  return `<tr data-o="${outcome ?? ""}"><th scope="row">${breakable(path)}</th>${cells}</tr>`
}
