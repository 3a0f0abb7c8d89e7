/**
 * Writes a trace in the format of Chrome's tracing, which [Perfetto](https://ui.perfetto.dev) opens. Each fan-out is a
 * process, and each call a thread.
 *
 * @category Draw
 * @since 0.1.0
 */
import { headerOf } from "./internal/header.ts"
import { plain } from "./internal/text.ts"
import type { Fanout, Trace } from "./internal/types.ts"

/** Microseconds, as the format wants them. */
const micros = (millis: number) => Math.round(millis * 1_000)

/**
 * Returns the JSON text. Times count from the beginning of the session.
 *
 * @category Draw
 * @since 0.1.0
 */
export const render = ({ fanouts }: Trace): string => {
  const start = fanouts[0]?.startedAt ?? 0
  const events = fanouts.flatMap((fanout, i) => eventsOf(fanout, i + 1, start))
  // Perfetto takes `displayTimeUnit` for the unit of all times, so we leave it out
  return `{"traceEvents":[\n${events.map((event) => JSON.stringify(event)).join(",\n")}\n]}\n`
}

const eventsOf = (fanout: Fanout, pid: number, start: number): ReadonlyArray<object> => {
  const { decidedAt, decision } = fanout.root ?? {}
  const name = (what: string, tid: number, name: string) => ({ ph: "M", name: what, pid, tid, args: { name } })
  const events: Array<object> = [name("process_name", 0, `${plain(fanout.run)}: ${headerOf(fanout).title}`)]
  if (decidedAt !== undefined)
    events.push({
      ph: "i",
      s: "p",
      name: `plan ${decision}`,
      cat: "policy",
      pid,
      tid: 0,
      ts: micros(decidedAt - start)
    })
  let tid = 0
  for (const row of fanout.rows) {
    if (row.kind !== "call") continue
    tid++
    const call = plain(row.path)
    events.push(name("thread_name", tid, row.tool === "" ? call : `${call} (${plain(row.tool)})`))
    events.push({ ph: "M", name: "thread_sort_index", pid, tid, args: { sort_index: tid } })
    for (const { from, kind, text, to } of row.spans) {
      const args = { text: plain(text) }
      const ts = micros(from - start)
      // rounded in this way, the next stretch begins where this one ends
      events.push({ ph: "X", name: kind, pid, tid, ts, dur: micros(to - start) - ts, args })
    }
    for (const { at, kind, text } of row.marks)
      events.push({
        ph: "i",
        s: "t",
        name: kind,
        cat: "effect",
        pid,
        tid,
        ts: micros(at - start),
        args: { text: plain(text) }
      })
  }
  return events
}
