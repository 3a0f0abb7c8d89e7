import { all, call, type SessionContext, tool, unwrap } from "@toolscope/promise"
import { everyFault, request } from "@toolscope/testing/promise"
import { expect, it } from "vitest"

const quiet = { traces: false } as const
const sleep = (millis: number) => new Promise((resolve) => setTimeout(resolve, millis))

const trip = (keyOf: (key: string) => string) =>
  everyFault(
    {
      setup: () => new Set<string>(),
      start: (rooms) => {
        const book = tool({
          name: "book",
          contract: {
            effect: "additive",
            repeat: "keyed",
            commit: "marked",
            compensate: ({ key }) => request(() => rooms.delete(key))
          },
          execute: async (_, { commit }) => {
            await sleep(5)
            await commit((key) => request(() => sleep(5).then(() => void rooms.add(keyOf(key)))))
          }
        })
        const program = ({ atomic, run }: SessionContext) => atomic(async () => unwrap(await run(call(book))))
        return { program, tools: [book] }
      },
      invariant: (rooms, { status }, { faults }) => {
        if (faults.length === 0) expect(status).toBe("fulfilled")
        expect(rooms.size).toBe(status === "fulfilled" ? 1 : 0)
      }
    },
    quiet
  )

it("waits for the real timers of a tool, and loses the requests of its commit and its undo", async () => {
  const tried = (await trip((key) => key)).tried.flat()
  expect(tried).toContain("loss of request of commit of book #1")
  expect(tried).toContain("lost answer of request of undo of book #1")
})

it("rejects with the report, whose cause is the failed assertion", async () => {
  await expect(trip(() => crypto.randomUUID())).rejects.toMatchObject({
    reason: { _tag: "InvariantFailed" },
    cause: { name: "AssertionError" }
  })
})

it("lets no promise of a dead process send a request", async () => {
  await everyFault(
    {
      setup: () => ({ processes: 0, senders: [] as Array<number> }),
      start: (world) => {
        const number = ++world.processes
        const contract = { effect: "none" } as const
        const slow = tool({
          name: "slow",
          contract,
          execute: () => sleep(30).then(() => request(() => world.senders.push(number)))
        })
        const quick = tool({ name: "quick", contract, execute: () => sleep(5) })
        return ({ run }: SessionContext) => run(all([call(slow), call(quick)]))
      },
      invariant: ({ senders }) => expect(senders).toEqual([2])
    },
    { ...quiet, only: ["crash after log write #2"] }
  )
})

it("only sends a request outside a sweep", async () => {
  expect(await request(() => 7)).toBe(7)
})
