/**
 * The row about what a model knows after a stop.
 */
import { assert } from "@effect/vitest"
import { call } from "./path.ts"
import { everywhere, outsideChats, type Rule, runs } from "./rules.ts"

export const stops: ReadonlyArray<Rule> = [
  {
    name: "after a stop, the model learns of a write that had ended",
    cells: {
      ...everywhere,
      ...outsideChats("the application keeps the history, and Toolscope does not make its requests"),
      runCalls: runs,
      ownInRunCalls: runs
    },
    check: async (path, { did, write }) => {
      const wait = write("wait", {
        contract: { effect: "none" },
        execute: (_, { signal }) => new Promise((_, reject) => signal.addEventListener("abort", reject))
      })
      const mail = write("mail", { contract: { effect: "destructive" } })
      await using chat = await path.open({ tools: [mail, wait, write("next")], remembersStops: true })
      await chat.turn(call("mail"), call("wait"))
      await chat.stop()
      const told = chat.read()
      await chat.turn(call("next"))
      assert.match(told + chat.read(), /mail is done|mail[^:"]*: succeeded; its change remains/)
      assert.deepStrictEqual(did, ["mail", "next"])
    }
  }
]
