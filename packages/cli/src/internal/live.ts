/**
 * The tree of a run: one line per call and policy, as {@link Screen} draws it while the run lasts.
 */
import type { Journal, Report } from "@toolscope/core"
import * as Outline from "@toolscope/trace/Outline"
import type { Display } from "./display.ts"
import { ends } from "./progress.ts"
import { Screen } from "./screen.ts"
import { clip, oneLine, pad, type Paint, widthOf } from "./text.ts"

type Color = Parameters<Paint>[0]

interface Line {
  readonly head: string
  readonly isCall: boolean
  sign: string
  color: Color
  text: string
  /** Stays beside the outcome: the call was undone, or left behind. */
  remark: string
  since: number | undefined
  endedAt: number | undefined
}

/** The share of the terminal for names, and their largest width. */
const [nameShare, maxName] = [0.4, 32]

const outcomes: { readonly [outcome: string]: readonly [sign: string, color: Color] } = {
  Succeeded: ["✓", "green"],
  Failed: ["✗", "red"],
  Cancelled: ["■", "dim"],
  Unknown: ["?", "red"],
  Skipped: ["-", "dim"],
  Denied: ["✗", "red"],
  Suspended: ["…", "yellow"]
}

type Decision = Report.Json["nodes"][number]["decision"]

const decisions: { readonly [D in Decision]: (typeof outcomes)[string] } = {
  succeeded: ["✓", "green"],
  some: ["✓", "green"],
  none: ["-", "dim"],
  failed: ["✗", "red"],
  stopped: ["■", "dim"],
  skipped: ["-", "dim"],
  suspended: ["…", "yellow"]
}

/** Shows the tree at the lower end of the terminal. */
export const open = (paint: Paint, isAsking: () => boolean): Display => {
  const live = new Live(paint)
  const screen = new Screen(live.picture, isAsking)
  const note = (event: Journal.Event) => {
    live.note(event)
  }
  return {
    note,
    recall: note,
    close: () => {
      screen.close()
    },
    dialog: screen.dialog
  }
}

export class Live {
  private readonly lines = new Map<string, Line>()
  private run: string | undefined
  private readonly paint: Paint

  constructor(paint: Paint) {
    this.paint = paint
  }

  note(event: Journal.Event): void {
    if (event.type === "fanout.opened" && this.run === undefined) {
      this.run = event.run
      for (const { call, depth, nodes, path, words } of Outline.read(event.plan, event.contracts)) {
        const name = path.slice(path.lastIndexOf("/") + 1)
        const head = `${"  ".repeat(Math.min(depth, 8))}${oneLine([name, ...words].filter((word) => word !== "").join(" "))}`
        this.lines.set(call === undefined ? (nodes[0]?.node ?? "") : path, {
          head,
          isCall: call !== undefined,
          sign: call === undefined ? " " : "·",
          color: "dim",
          text: "",
          remark: "",
          since: undefined,
          endedAt: undefined
        })
      }
    }
    if (event.run !== this.run) return
    if (event.type === "policy.decided") {
      const [sign, color] = decisions[event.decision as Decision]
      Object.assign(this.lines.get(event.node) ?? {}, { sign, color })
    }
    if (!("call" in event)) return
    const line = this.lines.get(event.call)
    if (line !== undefined) change(line, event)
  }

  /** At most so many lines. If not all fit, calls that still run come first. */
  readonly picture = (columns: number, rows: number): ReadonlyArray<string> => {
    const all = [...this.lines.values()]
    const room = Math.max(1, rows)
    const shown =
      all.length <= room
        ? all
        : all.filter(({ endedAt, since }) => endedAt === undefined && since !== undefined).slice(0, room - 1)
    const most = Math.min(maxName, Math.floor(columns * nameShare))
    const widest = shown.reduce((max, { head, isCall }) => Math.max(max, isCall ? widthOf(head) : 0), 0)
    const now = Date.now()
    const texts = shown.map(({ color, endedAt, head, isCall, sign, since, text }) => {
      const time = since === undefined ? "" : `${(((endedAt ?? now) - since) / 1_000).toFixed(1)} s`
      const name = isCall ? pad(clip(head, most), Math.min(widest, most)) : head
      return this.paint(color, clip(`${sign} ${name} ${time.padStart(7)}  ${text}`.trimEnd(), columns - 1))
    })
    if (shown.length === all.length) return texts
    const calls = all.filter(({ isCall }) => isCall)
    const over = calls.filter(({ endedAt }) => endedAt !== undefined).length
    return [...texts, this.paint("dim", `  ${over} of ${calls.length} calls have ended`)]
  }
}

type OfCall = Extract<Journal.Event, { readonly call: string }>

const notUndone = "could not be undone"

const change = (line: Line, event: OfCall): void => {
  const set = (sign: string, color: Color, text: string) => Object.assign(line, { sign, color, text: oneLine(text) })
  const remark = (sign: string, color: Color, text: string) => {
    line.remark = text
    set(sign, color, text)
  }
  switch (event.type) {
    case "call.queued":
      return void set("·", "dim", "waits for a permit")
    case "attempt.started":
      line.since ??= event.time
      return void set("▸", "bold", event.attempt === 1 ? "runs" : `runs, attempt ${event.attempt}`)
    case "attempt.progress": {
      // progress must not hide that the call ignores its stop
      if (line.sign === "◂") return
      const of = event.total === undefined ? "" : ` of ${event.total}`
      return void set("▸", "bold", `${event.done}${of}${event.message === undefined ? "" : ` ${event.message}`}`)
    }
    case "attempt.ended":
      if (event.result === "success") return void set("✓", "green", "answered")
      // a suspension ends the handler, but its question stays open
      if (event.result === "stopped" && line.sign === "?") return
      // a failed call that does not run again settles or is undone at once
      return void set(
        "↻",
        "yellow",
        `attempt ${event.attempt} ${ends[event.result]}, waits to retry${event.error === undefined ? "" : `: ${event.error}`}`
      )
    case "attempt.leftBehind":
      return remark("!", "red", "left behind")
    case "stop.requested":
      return void set("◂", "yellow", `stops: ${event.reason}`)
    case "effect.compensating":
      return void set("↩", "yellow", "is being undone")
    case "effect.compensated":
      // the call may have several changes, and one failed undo matters more than the others
      return line.remark.startsWith(notUndone) ? remark("!", "red", line.remark) : remark("✓", "green", "undone")
    case "effect.compensationFailed":
      return remark("!", "red", `${notUndone}: ${event.error}`)
    case "question.asked":
      return void set("?", "yellow", `asks: ${event.prompt}`)
    case "question.answered":
      return void set("▸", "bold", "runs")
    case "call.settled": {
      const { remark, sign } = line
      line.endedAt = event.time
      const outcome = event.outcome.toLowerCase()
      // an alarm stays
      const [own, color] = sign === "!" ? (["!", "red"] as const) : (outcomes[event.outcome] ?? (["·", "dim"] as const))
      set(own, color, remark === "" ? outcome : `${outcome}, ${remark}`)
    }
  }
}
