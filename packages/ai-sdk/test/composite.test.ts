/**
 * A tool may list the tools that it calls in place of a contract.
 */
import { assert, describe, it } from "@effect/vitest"
import { contextOf, toolscope } from "@toolscope/ai-sdk"
import { call, contract, tool as promiseTool, unwrap } from "@toolscope/promise"
import { tool } from "ai"
import * as z from "zod"
import { both, modelOf, said } from "./support.ts"

const mail = promiseTool({ name: "mail", contract: contract.irreversible, execute: () => "sent" })
const pay = promiseTool({
  name: "pay",
  parameters: z.object({ cents: z.number() }),
  contract: contract.irreversible,
  approval: "always",
  execute: () => "paid"
})
const tools = {
  settle: tool({
    inputSchema: z.object({}),
    execute: async (_input, options) => {
      const { fanout } = contextOf(options)!
      await fanout(call(mail))
      return unwrap(await fanout(call(pay, { cents: 800 })))
    }
  })
}
const contracts = { settle: { tools: [mail, pay] } }

for (const [name, run] of both)
  describe(`with ${name}, the model reads what each call inside a tool did`, () => {
    const told = async (answer: object) => {
      await using ts = await toolscope(tools, {
        contracts,
        onQuestion: ({ id }, answers) => answers.answer(id, answer)
      })
      const { model, shown } = modelOf([said("settle")])
      await run({ model, tools: ts.tools })
      return String(shown[1]!.at(-1).content[0].output.value)
        .replace(/key [^)]+/, "key")
        .split("\n")
    }

    it("if a person refuses one", async () => {
      assert.deepStrictEqual(await told({ approved: false, reason: "too dear" }), [
        "Not allowed: too dear. It had already changed something, and that remains. Ask before you repeat it.",
        "Its calls:",
        "- mail: succeeded; its change remains",
        '- pay: denied ("too dear")'
      ])
    })

    it("if a person edits one", async () => {
      assert.deepStrictEqual(await told({ approved: true, params: { cents: 80 } }), [
        "Its calls:",
        "- mail: succeeded; its change remains",
        '- pay: succeeded; its change remains; a person changed its parameters to {"cents":80}',
        "paid"
      ])
    })
  })

it("refuses a list of tools beside the fields of a contract", async () => {
  const error = await toolscope(tools, { contracts: { settle: { effect: "none", tools: [mail] } } }).catch(String)
  assert.match(error as string, /contracts.settle lists tools, so its contract follows from theirs/)
})
