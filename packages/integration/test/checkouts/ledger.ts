/**
 * The hotel and the bank, for one trip. `Ledger` owns what they have done, and so judges a story.
 */
import { Refusal } from "@toolscope/core"
import type { Story } from "./stories.ts"

export const landsWithinMillis = 5_000

export const sleep = (millis: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, millis))

const http = (status: number): Error => Object.assign(new Error(`HTTP ${status}`), { status })

interface Row {
  readonly tool: string
  readonly id: string
}

export class Ledger {
  /** The events that the current request has yet to meet. */
  armed = new Set<string>()
  client = new AbortController()
  readonly broken: Array<string> = []
  readonly notes: Array<string> = []
  private readonly story: Story
  private readonly began = Date.now()
  private readonly rows: Array<Row> = []
  /** A service refuses a request whose id was cancelled, even before it arrives. */
  private readonly cancelled = new Set<string>()
  private downUntil = 0

  constructor(story: Story) {
    this.story = story
  }

  note(text: string): void {
    this.notes.push(`${((Date.now() - this.began) / 1_000).toFixed(1)} ${text}`)
  }

  check(holds: boolean, rule: string): void {
    if (holds) return
    this.broken.push(rule)
    this.note(`BROKEN: ${rule}`)
  }

  standing(tool?: string): ReadonlyArray<Row> {
    return this.rows.filter((row) => (tool ?? row.tool) === row.tool && !this.cancelled.has(row.id))
  }

  has(id: string): boolean {
    return this.rows.some((row) => row.id === id)
  }

  get isBalanced(): boolean {
    return this.story.program === "payment" || this.standing("book").length === this.standing("pay").length
  }

  get isWhole(): boolean {
    return this.isBalanced && this.standing("pay").length === 1
  }

  /** While an operator is about to remove a room, a second one may stand. */
  get isServed(): boolean {
    return this.standing("pay").length === 1 && (this.isBalanced || this.standing("book").length > 0)
  }

  remove(id: string): void {
    this.cancelled.add(id)
    this.note(`- ${id.slice(0, 4)}`)
  }

  write(tool: string, id: string): string {
    const meets = (event: string): boolean => this.armed.delete(`${tool}:${event}`)
    if (meets("leave")) this.client.abort()
    if (meets("outage")) this.downUntil = Date.now() + 8_000
    if (meets("503") || (tool === "pay" && Date.now() < this.downUntil)) throw http(503)
    if (meets("decline") && !this.isRepeat(tool, id)) throw new Refusal("declined")
    if (this.isPaidOtherwise(tool, id)) throw new Refusal("the payment has already happened")
    if (meets("late")) {
      setTimeout(() => this.land(tool, id), 3_000)
      throw http(504)
    }
    this.land(tool, id)
    if (meets("lost")) throw Object.assign(new Error("socket hang up"), { code: "ECONNRESET" })
    return id
  }

  undo(id: string): void {
    if (this.armed.delete("undo:403")) throw http(403)
    this.remove(id)
  }

  find(id: string): boolean {
    if (Date.now() < this.downUntil) throw http(503)
    return this.has(id)
  }

  private isRepeat(tool: string, id: string): boolean {
    return tool === "pay" && this.story.has("key") && this.has(id)
  }

  /** Without `once`, only the service can prevent a second charge. */
  private isPaidOtherwise(tool: string, id: string): boolean {
    return this.story.program === "withoutOnce" && tool === "pay" && this.standing(tool).some((row) => row.id !== id)
  }

  private land(tool: string, id: string): void {
    if (this.isRepeat(tool, id) || this.isPaidOtherwise(tool, id) || this.cancelled.has(id)) return
    this.rows.push({ tool, id })
    this.note(`+ ${tool} ${id.slice(0, 4)}`)
    this.check(this.standing("pay").length <= 1, "two charges stand")
  }
}
