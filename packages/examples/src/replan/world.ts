/**
 * The tools write a price list and a message to the sales team, and read a rate. Their ledger is a file that only they write. Each planner gets
 * its own world with the same functions.
 */
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"

export type Plan = "old" | "new"

/** `write` changed the world, and `note` is anything else. */
export interface Entry {
  readonly plan: Plan
  readonly kind: "write" | "note"
  readonly what: string
  /** Milliseconds since the world began. */
  readonly at: number
}

export class World {
  private readonly began = performance.now()
  private readonly folder = mkdtempSync(join(tmpdir(), "toolscope-replan-"))
  private readonly running = new Set<Promise<unknown>>()

  write(plan: Plan, kind: Entry["kind"], what: string): void {
    const at = performance.now() - this.began
    appendFileSync(join(this.folder, "ledger"), `${JSON.stringify({ plan, kind, what, at })}\n`)
  }

  /** Tracks a promise that a planner may abandon, so that `end` can wait for it. */
  keep<A>(promise: Promise<A>): Promise<A> {
    this.running.add(
      promise.then(
        () => {},
        () => {}
      )
    )
    return promise
  }

  /** Waits until every tool has ended, and returns the complete ledger. */
  async end(): Promise<ReadonlyArray<Entry>> {
    await Promise.all(this.running)
    const lines = readFileSync(join(this.folder, "ledger"), "utf8").trimEnd().split("\n")
    rmSync(this.folder, { recursive: true })
    return lines.map((line) => JSON.parse(line) as Entry)
  }
}

/** Connects a tool to the world. Only some planners have a gate. */
export type Gate = (effect: () => void) => Promise<void>

/** For planners without a gate. */
export const open: Gate = (effect) => Promise.resolve(effect())

/** Looks up the price, which differs from the one that the planner assumed. */
export const rate = (world: World): Promise<number> =>
  world.keep(
    setTimeout(500).then(() => {
      world.write("old", "note", "the rate arrives: it is 120, not 100")
      return 120
    })
  )

/** Renders a price list, then publishes it. Ignores its cancel signal, because rendering cannot be interrupted. */
export const publish = (world: World, plan: Plan, price: number, gate: Gate): Promise<void> =>
  world.keep(
    (async () => {
      await setTimeout(plan === "old" ? 2_000 : 500)
      try {
        await gate(() => {
          world.write(plan, "write", `price list: ${price}`)
        })
      } catch (reason) {
        world.write(plan, "note", `commit refused: price list: ${price}`)
        throw reason
      }
    })()
  )

/** Sends a message after a while. It has no gate, and ignores its cancel signal. */
export const tell = (world: World, plan: Plan, price: number): Promise<void> =>
  world.keep(
    setTimeout(1_500).then(() => {
      world.write(plan, "write", `message: ${price}`)
    })
  )
