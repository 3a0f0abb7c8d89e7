/**
 * A model does not blindly repeat a change in doubt.
 */
import { assert, describe, it } from "@effect/vitest"
import { contextOf, toolscope } from "@toolscope/ai-sdk"
import { tool } from "ai"
import * as z from "zod"
import { both, modelOf, said, toldIn } from "./support.ts"

const bank = () => {
  const keys: Array<string> = []
  const execute = async (_: unknown, options: any) => {
    if (keys.push(contextOf(options)!.idempotencyKey) === 1) throw new Error("socket hang up")
    return "paid"
  }
  return { keys, tools: { pay: tool({ inputSchema: z.object({}), execute }) } }
}
const paying = (times: number) => modelOf(...Array.from({ length: times }, (_, i) => [said(String(i), "pay")]))

for (const [name, run] of both)
  describe(`with ${name}, a repeat of a change in doubt`, () => {
    it("is refused until its doubt is closed, whatever the user writes", async () => {
      const { keys, tools } = bank()
      await using ts = await toolscope(tools, { contracts: { pay: "irreversible" } })
      const { results } = await run({ model: paying(3).model, tools: ts.tools })
      assert.match(String(results["2"]), /^Not run: an equal call may already have happened/)
      assert.lengthOf(keys, 1)
      await run({ model: paying(1).model, tools: ts.tools })
      assert.lengthOf(keys, 1)
      assert.isTrue(ts.closeDoubt(keys[0]!, "notHappened"))
      await run({ model: paying(1).model, tools: ts.tools })
      assert.lengthOf(new Set(keys), 2)
    })

    it("asks onRepeat, and never code that approves by itself", async () => {
      const onQuestion = ({ id }: any, { answer }: any) => answer(id, true)
      for (const [more, paid] of [
        [{}, 1],
        [{ onRepeat: () => true }, 2]
      ] as const) {
        const { keys, tools } = bank()
        await using ts = await toolscope(
          { pay: tools.pay },
          { contracts: { pay: "irreversible" }, onQuestion, ...more }
        )
        await run({ model: paying(2).model, tools: ts.tools })
        assert.lengthOf(keys, paid)
      }
    })

    it("has an identity that must name parameters", async () => {
      const made = toolscope(bank().tools, { contracts: { pay: { effect: "additive", identity: ["order"] } } })
      assert.match(await made.then(() => "", String), /contracts.pay: identity names "order"/)
    })

    it("keeps its key if it is keyed, and a further call gets a notice", async () => {
      const { keys, tools } = bank()
      await using ts = await toolscope(tools, { contracts: { pay: { effect: "additive", repeat: "keyed" } } })
      const { model, shown } = paying(3)
      await run({ model, tools: ts.tools })
      assert.deepStrictEqual([keys[1], keys[2] === keys[0]], [keys[0], false])
      assert.include(JSON.stringify(toldIn(shown.at(-1)!).at(-1)), "second equal call")
    })

    it("runs if the rule is off, or if a tool without a contract has thrown", async () => {
      for (const options of [{ contracts: { pay: "irreversible" }, holdRepeats: false } as const, {}]) {
        const { keys, tools } = bank()
        await using ts = await toolscope(tools, options)
        await run({ model: paying(2).model, tools: ts.tools })
        assert.lengthOf(keys, 2)
      }
    })
  })
