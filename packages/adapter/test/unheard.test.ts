import { assert, describe, it } from "@effect/vitest"
import { type Options, type Request, Turns } from "@toolscope/adapter"
import { contract, openLog } from "@toolscope/promise"
import { vi } from "vitest"
import { warningsWith } from "./warnings.ts"

const lost = () => Promise.reject(Object.assign(new Error("Bad gateway"), { status: 502 }))
const unexplained = () => Promise.reject(Object.assign(new Error("Declined"), { status: 402 }))
const pause = (millis: number) => new Promise((resolve) => setTimeout(resolve, millis))

const warnings = warningsWith("pass prompt")

const request = { conversation: "7", id: "a", tool: "pay", input: { order: "7" }, run: lost }
const make = (options: Options = {}) => new Turns("my loop", { contracts: { pay: "irreversible" }, ...options })
const pay = async (turns: Turns, times: number, more: Partial<Request> = {}) => {
  for (let i = 0; i < times; i++) await turns.join({ ...request, turn: {}, ...more })
}

describe("a conversation without prompt warns once", () => {
  it("if a message should have allowed its repeat", async () => {
    await pay(make({ holdRepeats: "message" }), 6)
    assert.lengthOf(warnings, 1)
    assert.include(warnings[0], 'my loop: "pay" stays blocked until the user\'s next message')
  })

  it.each([false, true])("if a message should have released a declined write (log: %s)", async (isStored) => {
    await using log = await openLog()
    const turns = make(isStored ? { log } : {})
    await pay(turns, 4, { run: unexplained })
    assert.lengthOf(warnings, 1)
    const run = vi.fn(async () => "paid")
    await pay(turns, 1, { prompt: () => 1, run })
    assert.lengthOf(run.mock.calls, 1, "the advice of the warning works")
  })

  it("if `loop` still refuses a call minutes later", async () => {
    const turns = make({ contracts: { pay: "readOnly" }, loop: 1 })
    await pay(turns, 10)
    assert.isEmpty(warnings)
    await pause(300_000)
    await pay(turns, 1)
    assert.lengthOf(warnings, 1)
  })
})

describe("no warning comes", () => {
  const honest: Record<string, () => Promise<unknown>> = {
    "with a prompt, however stubborn the model": () => pay(make({ holdRepeats: "message" }), 9, { prompt: () => 1 }),
    "for a model that tries twice more": () => pay(make({ holdRepeats: "message" }), 3),
    "for many duplicates in one turn": async () => {
      const turns = make({ holdRepeats: "message" })
      for (const turn of "ab")
        await Promise.all(["1", "2", "3", "4"].map((id) => pay(turns, 1, { id, turn, input: { id } })))
    },
    "for work that succeeds": () => pay(make({ holdRepeats: "message", loop: 2 }), 9, { run: async () => "paid" }),
    "for a block that no message lifts": () => pay(make(), 9),
    "if onRepeat asks": () => pay(make({ holdRepeats: "message", onRepeat: () => false }), 9, { run: unexplained }),
    "for many short conversations": async () => {
      const turns = make({ holdRepeats: "message" })
      for (const conversation of "abcde") await pay(turns, 3, { conversation })
    },
    "for a new Turns in each request": async () => {
      await using log = await openLog()
      for (let i = 0; i < 5; i++) await pay(make({ holdRepeats: "message", log }), 2)
    },
    "under once": async () => {
      await using log = await openLog()
      await pay(make({ contracts: { pay: contract.once(["order"]) }, holdRepeats: "message", log }), 9)
    },
    "for a model inside a call": () => {
      const turns = make({ contracts: { pay: "irreversible", clerk: "readOnly" }, holdRepeats: "message" })
      const run = async () => {
        for (let i = 0; i < 9; i++) await turns.join({ ...request, turn: {} })
      }
      return pay(turns, 1, { tool: "clerk", prompt: () => 1, run })
    }
  }
  it.each(Object.keys(honest))("%s", async (name) => {
    await honest[name]!()
    assert.deepStrictEqual(warnings, [])
  })
})
