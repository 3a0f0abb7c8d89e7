/**
 * The rows about what a model reads after a write that may have happened, and what it may then do.
 */
import { assert } from "@effect/vitest"
import { call, type Spec } from "./path.ts"
import { everywhere, type Rule, sayNo } from "./rules.ts"

const failingOnce = (did: Array<string>, contract: object, status = 503): Spec => ({
  name: "file",
  contract: { effect: "additive", ...contract },
  execute: () => did.push("file") > 1 || Promise.reject(Object.assign(new Error(`HTTP ${status}`), { status }))
})

export const advice: ReadonlyArray<Rule> = [
  {
    name: "a look allows no repeat in its own response, and none after the user's next message",
    cells: { ...everywhere, background: "the model reads a background search only in a later answer" },
    check: async (path, { did, write }) => {
      const search = write("search", { contract: { effect: "none" } })
      for (const turns of [[["search", "file"]], [["search"], ["file"]]]) {
        did.length = 0
        await using chat = await path.open({
          tools: [failingOnce(did, { checkWith: ["search"], landsWithin: 0 }), search]
        })
        for (const names of [["file"], ...turns]) await chat.turn(...names.map((name) => call(name)))
        await sayNo(chat)
        assert.lengthOf(
          did.filter((name) => name === "file"),
          1
        )
      }
    }
  },
  {
    name: "a status such as 422 reaches the model without a doubt",
    cells: { ...everywhere, guarded: "effect/ai reports the errors of its own handlers" },
    check: async (path, { did }) => {
      await using chat = await path.open({ tools: [failingOnce(did, {}, 422)] })
      await chat.turn(call("file"))
      assert.include(chat.read(), "HTTP 422")
      assert.notMatch(chat.read(), /may (still )?have/)
    }
  }
]
