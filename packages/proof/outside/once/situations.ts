/**
 * Ordinary ways in which an order is asked for twice. Each must end with exactly one standing charge.
 */
import type { Fault } from "./bank.ts"

export const ours = ["runCalls", "AI SDK", "agent", "chats", "plan"] as const
export const peers = ["Powertools", "Powertools, careful"] as const
export type Entry = (typeof ours)[number] | (typeof peers)[number]

export interface Payment {
  readonly order: string
  readonly cents: number
  readonly card: string
}

export interface Request {
  readonly entry: Entry
  /** An operator says that the payment has not happened (`clear`), or allows another one (`release`). */
  readonly action: "pay" | "clear" | "release"
  /** Names the chat or the job. */
  readonly id: string
  readonly payment: Payment
  readonly isParallel?: boolean
  readonly isRetried?: boolean
  /** The answer of an earlier request whose card needs an approval. This request approves it. */
  readonly approves?: string | undefined
}

/** By default, a request pays 500 cents with a good card, in a new chat or job. */
export type Send = (
  changes?: Partial<Omit<Request, "entry" | "payment"> & Omit<Payment, "order">>
) => Promise<string | undefined>

export interface World {
  readonly a: Send
  readonly b: Send
  /** A third instance, which `kill` ends. */
  readonly victim: Send
  readonly kill: () => Promise<void>
  /** Resolves when the bank has the first request. */
  readonly atBank: Promise<unknown>
  readonly refund: () => void
  /** Deletes all finished sessions with the command line. */
  readonly runRetention: () => Promise<void>
}

export interface Situation {
  readonly faults?: ReadonlyArray<Fault>
  /** Plays this often, one entry at a time, because the outcome depends on timing. */
  readonly rounds?: number
  readonly only?: ReadonlyArray<Entry>
  readonly needsVictim?: boolean
  readonly play: (world: World) => Promise<unknown>
}

const id = "same"

export const situations: Readonly<Record<string, Situation>> = {
  "a double click reaches two instances": { rounds: 5, play: ({ a, b }) => Promise.all([a({ id }), b({ id })]) },
  "a proxy resends after the success": { play: ({ a, b }) => a({ id }).then(() => b({ id })) },
  "a queue delivers twice, under two ids": { rounds: 5, play: ({ a, b }) => Promise.all([a(), b()]) },
  "a second tab while the bank works": {
    faults: ["slow"],
    play: ({ a, atBank, b }) => Promise.all([a(), atBank.then(() => b())])
  },
  "a new chat after the success": { play: ({ a, b }) => a().then(() => b()) },
  "two parallel calls or sub-agents": { play: ({ a }) => a({ isParallel: true }) },
  "a retry around a timeout": {
    faults: ["slow"],
    rounds: 1,
    only: ["runCalls", "agent", "plan", ...peers],
    play: ({ a }) => a({ isRetried: true })
  },
  "one approval reaches two instances": {
    rounds: 5,
    only: ["AI SDK", "chats"],
    play: async ({ a, b }) => {
      const request = { id, card: "needs approval" }
      const approves = await a(request)
      await Promise.all([a({ ...request, approves }), b({ ...request, approves })])
    }
  },
  "a kill at the bank, then a new request": {
    faults: ["silent"],
    needsVictim: true,
    play: ({ atBank, b, kill, victim }) => Promise.all([victim(), atBank.then(kill).then(() => b())])
  },
  "a lost response, then a new request": { faults: ["lostResponse"], play: ({ a, b }) => a().then(() => b()) },
  "a lost request, cleared by an operator": {
    faults: ["lostRequest"],
    play: async ({ a, b }) => {
      await a()
      await a({ action: "clear" })
      await b()
    }
  },
  "declined, then another card": { play: ({ a, b }) => a({ card: "expired" }).then(() => b()) },
  "refunded, then paid again": {
    play: async ({ a, b, refund }) => {
      await a()
      refund()
      await a({ action: "release" })
      await b()
    }
  },
  "the same order with another amount": { play: ({ a, b }) => a().then(() => b({ cents: 900 })) },
  "retention deletes it, then a resend": {
    play: async ({ a, b, runRetention }) => {
      await a({ id })
      await runRetention()
      await b({ id })
    }
  }
}
