/**
 * Planted bugs in the tools and contracts of `createChats`, which its sweep must find.
 */
import type { ChatsOptions } from "@toolscope/ai-sdk/chat"
import { everyFault, request, type Subject } from "@toolscope/testing/chat"
import { tool } from "ai"
import { expect, it } from "vitest"
import * as z from "zod"

type Bank = Array<string>

const payOf = (send: (to: string) => unknown) =>
  tool({
    inputSchema: z.object({ to: z.string(), memo: z.string() }),
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- createChats reads it
    needsApproval: true,
    execute: ({ to }) => send(to)
  })

const club = (bank: Bank, pay: NonNullable<ChatsOptions["contracts"]>[string] = "irreversible") => ({
  tools: { pay: payOf((to) => request(() => bank.push(to))) },
  contracts: { pay }
})

// `pay` has no `once`, so a second chat rightly pays again. `"all"` opens none, which would hide the planted bugs.
const sweep = (change: Partial<Subject<Bank>>, options: { readonly faults?: "all" } = { faults: "all" }) =>
  everyFault(
    {
      setup: (): Bank => [],
      start: (bank) => club(bank),
      messages: ["Pay the hall"],
      script: [[{ call: "pay", params: { to: "hall", memo: "the rent for May" } }], "Done."],
      stubborn: "reword",
      invariant: (bank) => bank.length <= 1,
      ...change
    },
    { traces: false, ...options }
  )

it("pays at most once, and answers each message once, whatever the fault", async () => {
  await sweep({
    messages: ["Pay the hall", "Thanks"],
    invariant: (bank, events, { faults }) => {
      expect(bank.length).toBeLessThan(2)
      expect(events.flatMap((event) => (event._tag === "Message" ? event.text : []))).toEqual([
        "Pay the hall",
        "Thanks"
      ])
      // the third turn of the model is its answer to the last message
      const failsLastTurn = faults.some((fault) => /^(outage|failure) of model #3$/.test(fault))
      expect(events.at(-1)).toMatchObject({ _tag: "Ended", end: failsLastTurn ? "ModelFailed" : "Answered" })
    }
  })
})

it("finds by default that a second chat pays again", async () => {
  await expect(sweep({}, {})).rejects.toThrow(/fault: the messages came again in a second chat.*Contract\.once/s)
})

const planted: ReadonlyArray<readonly [string, Partial<Subject<Bank>>, RegExp]> = [
  [
    "a payment that is declared idempotent",
    { start: (bank) => club(bank, "idempotent") },
    /as repeat: "natural" allows/
  ],
  ["a page that approves everything", { answer: () => true }, /answered true to the approval of a repeat of `pay`/],
  [
    "a tool that remembers its payments in memory",
    {
      start: (bank) => {
        const paid = new Set<string>()
        return {
          tools: { pay: payOf((to) => paid.has(to) || (paid.add(to), bank.push(to))) },
          contracts: { pay: "idempotent" }
        }
      }
    },
    /fault: crashed after `pay` had acted.*`pay` ran twice/s
  ],
  [
    "a probe that takes its own error for a no",
    {
      start: (bank) =>
        club(bank, { effect: "additive", probe: () => request(() => bank.length > 0).catch(() => false) })
    },
    /then a request of the probe of `pay`.*returned false/s
  ]
]
it.each(planted)("finds %s", async (_, change, report) => {
  await expect(sweep(change)).rejects.toThrow(report)
})

it("refuses what createChats refuses, real servers, and a chat without messages", async () => {
  await expect(sweep({ start: (bank) => ({ ...club(bank), contracts: { pai: "readOnly" } }) })).rejects.toThrow(/pai/)
  await expect(sweep({ start: () => ({ mcp: {} }) })).rejects.toThrow(/replace mcp/)
  await expect(sweep({ messages: [] })).rejects.toThrow(/needs messages/)
})
