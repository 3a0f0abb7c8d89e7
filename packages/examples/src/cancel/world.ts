/**
 * Five tools that are hard to stop, and their ledger. The ledger is a file that only the tools write, so no runner can influence it. Each runner
 * gets its own world with the same five functions.
 */
import * as Effect from "effect/Effect"
import { appendFileSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"

export const names = ["mail", "pay", "search", "order", "book"] as const
export type Name = (typeof names)[number]

/** `effect` changed the world, `undo` took a change back, and `note` is anything else. */
export interface Entry {
  readonly tool: Name
  readonly kind: "effect" | "undo" | "note"
  readonly what: string
  /** Milliseconds since the world began. */
  readonly at: number
}

export class World {
  private readonly began = performance.now()
  private readonly folder = mkdtempSync(join(tmpdir(), "toolscope-cancel-"))
  private readonly running = new Set<Promise<unknown>>()

  now(): number {
    return performance.now() - this.began
  }

  write(tool: Name, kind: Entry["kind"], what: string): void {
    appendFileSync(join(this.folder, "ledger"), `${JSON.stringify({ tool, kind, what, at: this.now() })}\n`)
  }

  /** Tracks a promise that a runner may abandon, so that `end` can wait for it. */
  keep<A>(promise: Promise<A>): Promise<A> {
    const kept = promise.then(
      () => {},
      () => {}
    )
    this.running.add(kept)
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

/** Connects a tool to the world, and knows how to undo its effect. Only some runners have a gate. */
export type Gate = <A>(effect: () => A, options?: { readonly compensate: () => void }) => Promise<A>

/** For runners without a gate. */
export const open: Gate = (effect) => Promise.resolve(effect())

/** Ignores its cancel signal, and sends an e-mail after 3 s. */
export const mail = (world: World): Promise<void> =>
  world.keep(
    setTimeout(3_000).then(() => {
      world.write("mail", "effect", "e-mail sent")
    })
  )

/** Charges a card, then throws after half a second, which makes the whole run fail. */
export const pay = (world: World, gate: Gate): Promise<void> =>
  world.keep(
    (async () => {
      await setTimeout(400)
      await gate(() => {
        world.write("pay", "effect", "card charged")
      })
      await setTimeout(100)
      throw new Error("connection reset")
    })()
  )

/** Only reads. After a stop, its cleanup takes a second. */
export const search = (world: World): Effect.Effect<void> =>
  Effect.onExit(Effect.sleep("2500 millis"), (exit) =>
    exit._tag === "Success"
      ? Effect.sync(() => {
          world.write("search", "note", "ran to its end")
        })
      : Effect.andThen(
          Effect.promise(() => world.keep(setTimeout(1_000))),
          Effect.sync(() => {
            world.write("search", "note", "cleaned up")
          })
        )
  )

/** Needs 2 s, but each of its two attempts times out after 400 ms. */
export const order = (world: World, gate: Gate): Promise<void> =>
  world.keep(
    (async () => {
      await setTimeout(2_000)
      try {
        await gate(() => {
          world.write("order", "effect", "order placed")
        })
      } catch (reason) {
        world.write("order", "note", "commit refused")
        throw reason
      }
    })()
  )
export const orderTimeout = 400

/** Books a room at once, then waits for a confirmation. Ends when its signal aborts. */
export const book = (world: World, gate: Gate, signal?: AbortSignal): Promise<void> =>
  world.keep(
    (async () => {
      await gate(
        () => {
          world.write("book", "effect", "room booked")
        },
        {
          compensate: () => {
            world.write("book", "undo", "room freed")
          }
        }
      )
      await setTimeout(2_500, undefined, signal === undefined ? {} : { signal })
    })()
  )
