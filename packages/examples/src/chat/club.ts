/**
 * The tools of a club's treasurer: two slow reads, a search that hangs, and a payment that needs an approval.
 */
import { tool } from "ai"
import { appendFileSync, existsSync, readFileSync } from "node:fs"
import { setTimeout } from "node:timers/promises"
import * as z from "zod"

const asks = { needsApproval: true }

const countPayments = (ledger: string): number =>
  existsSync(ledger) ? readFileSync(ledger, "utf8").split("\n").length - 1 : 0

/** Each payment is a line in the file `ledger`. */
export const toolsOf = (ledger: string) => ({
  invoices: tool({
    description: "Lists the open invoices",
    inputSchema: z.object({}),
    execute: (_, { abortSignal: signal }) =>
      setTimeout(800, countPayments(ledger) > 0 ? [] : [{ invoice: "H-7", to: "the town hall", euros: 120 }], {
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
    inputSchema: z.object({ invoice: z.string(), to: z.string(), euros: z.number() }),
    ...asks,
    execute: ({ euros, to }, { abortSignal }) => {
      abortSignal?.throwIfAborted()
      appendFileSync(ledger, `${euros} to ${to}\n`)
      return `receipt ${countPayments(ledger)}: paid ${euros} euros to ${to}`
    }
  })
})

export const search = tool({
  description: "Searches the club's archive",
  inputSchema: z.object({ query: z.string() }),
  execute: (_, { abortSignal: signal }) => setTimeout(3_600_000, [], { signal })
})
