/**
 * Draws a trace as SVG. The same trace gives the same text.
 *
 * @category Draw
 * @since 0.1.0
 */
import { rowsMeanwhile } from "./internal/meanwhile.ts"
import { pictureOf, width } from "./internal/picture.ts"
import { sheet } from "./internal/style.ts"
import { safe } from "./internal/text.ts"
import type { Trace } from "./internal/types.ts"

const gap = 16

/**
 * Draws the fan-outs of a session below each other. The picture follows the light or dark theme of the reader, and refers to
 * nothing outside of itself. All text from tools is escaped.
 *
 * - The grey area runs from the first stop until the last stopped call has ended.
 * - Idle time, such as the wait for an answer, is cut out and labelled.
 * - Below async calls, "meanwhile" shows the later turns during which they ran.
 * - Above 300 calls, those with the same tool and the same end share a lane.
 * - "Ended with caller" marks the calls of a suspended child run whose caller was stopped. Their undos appear in the caller's lane.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Journal, Plan } from "@toolscope/core"
 * import { Svg, Trace } from "@toolscope/trace"
 * import * as Effect from "effect/Effect"
 *
 * const search = (millis: number) => Plan.effect(Effect.sleep(millis), Contract.readOnly, { name: "search" })
 * const plan = Plan.quorum(2, { web: search(10), news: search(30), books: search(60_000) })
 *
 * const journal = Journal.memory()
 * await Effect.runPromise(Fanout.run(plan).pipe(Effect.provideService(Journal.Current, journal)))
 *
 * const [trace] = Trace.make(journal.events)
 * console.log(Svg.render(trace!).slice(0, 39))
 * for (const row of trace!.fanouts[0]!.rows) if (row.kind === "call") console.log(row.path, row.outcome)
 * ```
 *
 * ```text
 * <svg xmlns="http://www.w3.org/2000/svg"
 * /web Succeeded
 * /news Succeeded
 * /books Cancelled
 * ```
 *
 * @category Draw
 * @since 0.1.0
 */
export const render = ({ fanouts }: Trace): string => {
  const pictures = fanouts.map((fanout, i) => pictureOf(fanout, `f${i}`, rowsMeanwhile(fanouts, i)))
  const height = pictures.reduce((sum, picture) => sum + picture.height + gap, -gap)
  let y = 0
  const parts = pictures.map(({ content, description, height, title }) => {
    const at = y
    y += height + gap
    return `<svg y="${at}" width="${width}" height="${height}" role="img"><title>${safe(title)}</title><desc>${safe(description, 1_000)}</desc><rect x=".5" y=".5" width="${width - 1}" height="${height - 1}" rx="8" class="bg s-line"/>${content}</svg>`
  })
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"><style>${sheet}</style>${parts.join("")}</svg>\n`
}
