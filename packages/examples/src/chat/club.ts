/**
 * The tools of a club's treasurer: two slow reads, a search that hangs, and a payment that needs an approval.
 */
import { contextOf } from "@toolscope/ai-sdk"
import { tool } from "ai"
import { appendFileSync, existsSync, readFileSync } from "node:fs"
import { setTimeout } from "node:timers/promises"
import * as z from "zod"

const asks = { needsApproval: true }

// An invoice has one spelling. Otherwise "h-7" or "H-07" would be paid beside "H-7".
const invoice = z.string().regex(/^[A-Z]-[1-9]\d*$/)

const readPayments = (ledger: string): Array<string> =>
  existsSync(ledger) ? readFileSync(ledger, "utf8").split("\n").slice(0, -1) : []

/** Stands in for a bank, which pays once for each idempotency key. Returns the number of the receipt. */
const transfer = (ledger: string, payment: string, key: string): number => {
  const payments = readPayments(ledger)
  const earlier = payments.findIndex((line) => line.endsWith(key))
  if (earlier >= 0) return earlier + 1
  appendFileSync(ledger, `${payment}, key ${key}\n`)
  return payments.length + 1
}

/** Each payment is a line in the file `ledger`. */
export const toolsOf = (ledger: string) => ({
  invoices: tool({
    description: "Lists the open invoices",
    inputSchema: z.object({}),
    execute: (_, { abortSignal: signal }) =>
      setTimeout(800, readPayments(ledger).length > 0 ? [] : [{ invoice: "H-7", to: "the town hall", euros: 120 }], {
        signal
      })
  }),
  balance: tool({
    description: "Reads the balance of the club's account",
    inputSchema: z.object({}),
    execute: (_, { abortSignal: signal }) => setTimeout(2500, { euros: 940 }, { signal })
  }),
  pay: tool({
    description: "Pays an invoice from the club's account",
    inputSchema: z.object({ invoice, to: z.string(), euros: z.number() }),
    ...asks,
    execute: ({ euros, to }, options) => {
      options.abortSignal?.throwIfAborted()
      const receipt = transfer(ledger, `${euros} to ${to}`, contextOf(options)!.requestId)
      return `receipt ${receipt}: paid ${euros} euros to ${to}`
    }
  })
})

export const search = tool({
  description: "Searches the club's archive",
  inputSchema: z.object({ query: z.string() }),
  execute: (_, { abortSignal: signal }) => setTimeout(3_600_000, [], { signal })
})
