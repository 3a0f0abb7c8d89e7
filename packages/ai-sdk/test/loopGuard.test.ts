/**
 * A call that keeps failing is refused until something changes.
 */
import { assert, describe, it } from "@effect/vitest"
import { toolscope } from "@toolscope/ai-sdk"
import { tool } from "ai"
import * as z from "zod"
import { both, modelOf, said } from "./support.ts"

const inputSchema = z.object({})
const tools = {
  agenda: tool({ inputSchema, execute: () => Promise.reject<string>(new Error("sign in first")) }),
  edit: tool({ inputSchema, execute: async () => "edited" })
}
const refused =
  "Not run: it has already failed 1 times in the same way (rejected: Error: sign in first). Do something else."

for (const [name, run] of both)
  describe(`with ${name}, the loop guard`, () => {
    it("lifts after a change, and with each message of the user", async () => {
      await using ts = await toolscope(tools, { contracts: { agenda: "readOnly" }, loop: 1 })
      const ask = async (...names: ReadonlyArray<string>) => {
        const { model } = modelOf(...names.map((name, i) => [said(String(i), name)]))
        return Object.values((await run({ model, tools: ts.tools })).results).flat()
      }
      assert.deepStrictEqual(await ask("agenda", "agenda"), ["sign in first", refused])
      assert.deepStrictEqual(await ask("agenda", "edit", "agenda"), ["sign in first", "edited", "sign in first"])
    })
  })
