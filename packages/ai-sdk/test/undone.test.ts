/**
 * A tool may undo changes in a plan of its own, and then succeed.
 */
import { assert, describe, it } from "@effect/vitest"
import { contextOf, toolscope } from "@toolscope/ai-sdk"
import { all, atomic, call, contract, tool as promiseTool } from "@toolscope/promise"
import { tool } from "ai"
import { setImmediate as tick } from "node:timers/promises"
import * as z from "zod"
import { both, generate, modelOf, said, toldIn } from "./support.ts"

const inputSchema = z.object({})

const latch = () => {
  let resolve = () => {}
  const promise = new Promise<void>((done) => {
    resolve = done
  })
  return { promise, resolve }
}

for (const [name, run] of both) {
  /** Returns what the model reads of a clerk whose booking is undone. Another call of the turn ends after the clerk. */
  const told = async ({ compensate = () => {}, mails = false, turnFails = false }) => {
    const [booked, answered] = [latch(), latch()]
    const book = promiseTool({
      name: "book",
      contract: { effect: "additive", compensate },
      execute: () => booked.resolve()
    })
    const train = promiseTool({
      name: "train",
      contract: contract.readOnly,
      execute: () => booked.promise.then(() => Promise.reject(new Error("no train")))
    })
    const tools = {
      clerk: tool({
        inputSchema,
        execute: async (_input, options) => {
          const { commit, fanout } = contextOf(options)!
          await fanout(atomic(all([call(book), call(train)])), { tools: [book, train] })
          if (mails) await commit(() => "sent")
          answered.resolve()
          return "no train"
        }
      }),
      later: tool({
        inputSchema,
        execute: async () => {
          await answered.promise
          for (let i = 0; i < 20; i++) await tick()
          if (turnFails) throw new Error("no")
        }
      })
    }
    await using ts = await toolscope(tools, {
      contracts: { clerk: { effect: "destructive", commit: "marked" }, later: "readOnly" },
      plan: (calls) => all(calls.map(({ plan }) => plan))
    })
    const { model, shown } = modelOf([said("clerk"), said("later")])
    await run({ model, tools: ts.tools })
    return new Map(toldIn(shown[1]!)).get("clerk")!
  }

  describe(`${name}: a call that undid some of its own changes and succeeded`, () => {
    it("gives the model its value", async () => {
      assert.strictEqual(await told({ mails: true }), 'text: "no train"')
      assert.strictEqual(await told({}), 'text: "no train"')
    })

    it("is not reported as undone while a change remains, even if the turn fails", async () => {
      const text = await told({ mails: true, turnFails: true })
      assert.strictEqual(text, 'text: "Some of its changes were undone, but not all.\\nno train"')
    })

    it("gives the model its value with a warning if an undo failed", async () => {
      const text = await told({ compensate: () => assert.fail("closed") })
      assert.match(
        text,
        /^text: "Undoing some of its changes failed, so they may still be in effect. Check what happened, and tell the person.\\nno train"$/
      )
    })
  })
}

it("a call that its plan has partly undone is an error, because a user interface stores a value without its warning", async () => {
  const booked = latch()
  const mail = promiseTool({ name: "mail", contract: contract.irreversible, execute: () => "sent" })
  const tools = {
    book: tool({
      inputSchema,
      execute: async (_input, options) => {
        const { commit, fanout } = contextOf(options)!
        await commit(() => "room 12", { compensate: () => {} })
        await fanout(call(mail), { tools: [mail] })
        booked.resolve()
        return "booked"
      }
    }),
    train: tool({
      inputSchema,
      execute: async (): Promise<string> => {
        await booked.promise
        for (let i = 0; i < 20; i++) await tick()
        throw new Error("no train")
      }
    })
  }
  await using ts = await toolscope(tools, {
    contracts: { book: { effect: "additive", commit: "marked", compensate: "atCommit" }, train: "readOnly" },
    plan: (calls) => atomic(all(calls.map(({ plan }) => plan)))
  })
  const { results } = await generate({ model: modelOf([said("book"), said("train")]).model, tools: ts.tools })
  assert.match(
    String(results.book),
    /^Succeeded, but some of its changes were undone, and others remain. Check what happened, and tell the person.$/
  )
})
