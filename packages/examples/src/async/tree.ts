/**
 * Folds the events of an agent into a tree of its turns and calls. Each call has a bar on one axis of time.
 */
import type { Agent } from "@toolscope/agent"
import { styleText } from "node:util"

interface Call {
  readonly label: string
  from: number
  to?: number
  outcome?: string
  value?: string
}

interface Turn {
  text: string
  readonly calls: Array<Call>
}

const millisPerCell = 200
const cells = 24

const colours: Readonly<Record<string, "green" | "yellow">> = { Succeeded: "green", Cancelled: "yellow" }

export class Tree {
  private readonly turns: Array<Turn> = []
  private readonly calls = new Map<string, Call>()
  private start: number | undefined

  add(event: Agent.Event | { readonly _tag: "Output" }, now: number): void {
    this.start ??= now
    if (event._tag === "TurnBegan") this.turns.push({ text: "", calls: [] })
    if (event._tag === "Text") this.turns.at(-1)!.text += event.delta
    if (event._tag === "Called")
      for (const { id, name, params } of event.calls) {
        const call = { label: [name, ...Object.values(Object(params) as object)].join(" "), from: now }
        this.calls.set(id, call)
        this.turns.at(-1)!.calls.push(call)
      }
    if (event._tag === "Started") this.calls.get(event.id)!.from = now
    if (event._tag === "Settled") {
      const { outcome } = event.call
      const value = outcome._tag === "Succeeded" ? String(outcome.value) : "nothing has changed"
      Object.assign(this.calls.get(event.id)!, { to: now, outcome: outcome._tag, value })
    }
    // a stop is no call of a fan-out, so it has only its result
    if (event._tag === "Results") for (const { id } of event.results) this.calls.get(id)!.to ??= now
  }

  render(now: number): ReadonlyArray<string> {
    return this.turns.flatMap(({ calls, text }, at) => [
      `${styleText("bold", `turn ${at + 1}`)}  ${text || styleText("dim", "…")}`,
      ...calls.map((call) => `  ${call === calls.at(-1) ? "└" : "├"} ${this.rowOf(call, now)}`)
    ])
  }

  private rowOf({ from, label, outcome, to, value = "" }: Call, now: number): string {
    const cellAt = (time: number): number => Math.min(cells - 1, Math.floor((time - this.start!) / millisPerCell))
    const bar = " ".repeat(cellAt(from)) + "█".repeat(cellAt(to ?? now) - cellAt(from) + 1)
    const colour = to === undefined ? "cyan" : (colours[outcome ?? ""] ?? "dim")
    const status = to === undefined ? "running" : outcome === undefined ? "drained" : `${outcome}: ${value}`
    return `${label.padEnd(23)}${styleText(colour, `${bar.padEnd(cells)} ${status}`)}`
  }
}
