/**
 * Plays a story on two processes, which take turns. Then an operator empties the inbox, and the customer tries again.
 */
import { Inbox, type Log } from "@toolscope/core"
import { Ledger, sleep } from "./ledger.ts"
import { cancelOrder, obey } from "./operator.ts"
import { run, Shop, type World } from "./shop.ts"
import { parse } from "./stories.ts"

/** One log, as each process has opened it. */
export type Logs = readonly [Log.Log, Log.Log]

export interface Result {
  /** The story, the first rule that it has broken, and all that happened. Empty if it is right. */
  readonly faults: ReadonlyArray<string>
  /** How many points its last request has passed. */
  readonly points: number
  /** The answer to the last step of the story, if that step is a request. */
  readonly told: unknown
}

const honest = /^(try|card|double.*|.*:decline|book:leave|refund|pause|operator|window)$/

class Play {
  readonly world: World
  readonly shops: Array<Shop>
  points = 0
  private readonly logs: Logs
  private requests = 0
  private card = 1
  /** By then, late requests have landed, and dead processes count as silent. */
  private calmAt = 0

  constructor(world: World, logs: Logs) {
    this.world = world
    this.logs = logs
    this.shops = logs.map((log) => new Shop(world, log))
  }

  async step(events: ReadonlyArray<string>): Promise<unknown> {
    const { logs, world } = this
    world.ledger.note(`== ${events.join("+")}`)
    if (events.includes("pause")) return this.calm()
    if (events.includes("refund")) return this.emptyInbox().then(() => cancelOrder(world, logs[0]))
    if (!events.some((event) => /^(operator|window|race)/.test(event))) return this.request(events)
    await this.calm()
    const entry = this.choose(await this.list())
    const act = async (meanwhile?: () => Promise<unknown>) =>
      entry === undefined ? meanwhile?.() : obey(world, logs[0], entry, meanwhile)
    if (events.includes("operator")) return act()
    return events.includes("window") ? act(() => this.request(events)) : this.request(events, act)
  }

  async finish(): Promise<void> {
    const { alerts, ledger, story } = this.world
    ledger.note("== the end")
    await this.calm()
    if (story.steps.flat().every((event) => honest.test(event)))
      ledger.check(alerts.length + (await this.list()).length === 0, "an honest story alerts")
    await this.emptyInbox()
    ledger.check(ledger.isBalanced, "rooms and charges differ, and the inbox is empty")
    const told = await this.request(story.has("lastCard") ? ["card"] : [])
    ledger.check(told === "ok" || told.includes("has already happened"), "the order is blocked, and the inbox is empty")
    await this.emptyInbox()
    ledger.check(ledger.isWhole, "the order is not whole in the end")
  }

  private async request(events: ReadonlyArray<string>, race?: () => Promise<unknown>): Promise<string> {
    const { ledger } = this.world
    const armed = (ledger.armed = new Set(events))
    const { signal } = (ledger.client = new AbortController())
    const turn = this.requests % 2
    const shop = this.shops[turn]!
    if (armed.has("card")) this.card++
    this.points = 0
    shop.atPoint = () => {
      if (armed.delete(`kill:${++this.points}`)) void shop.kill()
      return armed.delete(`race:${this.points}`) ? sleep(0).then(() => race!()) : undefined
    }
    const otherCard = armed.has("double:card") ? -this.card : this.card
    const isDouble = armed.has("double") || armed.has("double:card")
    const second = isDouble ? sleep(20).then(() => this.send(this.shops[1 - turn]!, otherCard)) : undefined
    const told = await this.send(shop, this.card, signal)
    await second
    shop.atPoint = () => undefined
    armed.clear()
    if (shop.isDead) this.shops[turn] = new Shop(this.world, this.logs[turn]!)
    this.calmAt = Math.max(this.calmAt, Date.now() + (shop.isDead ? 23_000 : events.length > 0 ? 9_000 : 0))
    await sleep(500)
    return told
  }

  private async send(shop: Shop, card: number, signal?: AbortSignal): Promise<string> {
    const { ledger } = this.world
    const told = await shop.checkout(++this.requests, card, signal)
    ledger.note(shop.isDead ? "killed" : `told: ${told}`)
    ledger.check(told !== "ok" || ledger.isServed, "a request succeeds without a room and a charge")
    return told
  }

  private calm(): Promise<void> {
    return sleep(this.world.story.has("worker") ? Math.max(0, this.calmAt - Date.now()) : 90_000)
  }

  private async list(): Promise<ReadonlyArray<Inbox.Entry>> {
    return (await run(Inbox.list(this.logs[0], { prefix: this.world.trip, review: true }))).items
  }

  private choose(entries: ReadonlyArray<Inbox.Entry>): Inbox.Entry | undefined {
    return entries.filter(({ owner }) => owner === "person").at(this.world.story.has("newestFirst") ? -1 : 0)
  }

  private async emptyInbox(): Promise<void> {
    await this.calm()
    for (let round = 0; round < 60; round++) {
      const entries = await this.list()
      if (entries.length === 0) return
      const entry = this.choose(entries)
      await (entry ? obey(this.world, this.logs[0], entry) : sleep(this.world.story.has("worker") ? 3_000 : 300_000))
    }
    this.world.ledger.check(false, `the inbox never empties: ${JSON.stringify(await this.list())}`)
  }
}

export const play = async (text: string, logs: Logs, trip: string = "7/"): Promise<Result> => {
  const story = parse(text)
  const ledger = new Ledger(story)
  const playing = new Play({ story, ledger, trip, alerts: [] }, logs)
  try {
    let told: unknown
    for (const step of story.steps) told = await playing.step(step)
    const { points } = playing
    await playing.finish()
    return {
      points,
      told,
      faults: ledger.broken.slice(0, 1).map((rule) => [`${text}: ${rule}`, ...ledger.notes].join("\n  "))
    }
  } finally {
    await Promise.all(playing.shops.map((shop) => shop.kill()))
  }
}
