/**
 * The rows about what a model knows after a stop.
 */
import { assert } from "@effect/vitest"
import type { Tool } from "@toolscope/core"
import { markEndUnseen } from "@toolscope/core/internal/shared/reports"
import { copyWithFields } from "@toolscope/core/internal/shared/tools"
import * as Effect from "effect/Effect"
import { call, sleep, type Spec } from "./path.ts"
import { everywhere, hang, outsideChats, type Rule, runs } from "./rules.ts"

/** As a tool of an MCP server that only confirms a stop, but without a process, so that time stays virtual. */
const hidingEnd: NonNullable<Spec["limit"]> = (tool) => {
  const { handler } = tool as unknown as Tool.Any
  const mark = Effect.map(Effect.context(), (services) => markEndUnseen(services, { server: "shop", wait: sleep }))
  return copyWithFields(tool, {
    handler: Effect.map(handler, (run) => (params: never) => Effect.andThen(mark, run(params)))
  })
}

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
      await using chat = await path.open({ tools: [mail, wait, write("next")] })
      await chat.turn(call("mail"), call("wait"))
      await chat.stop()
      const told = chat.read()
      await chat.turn(call("next"))
      assert.match(told + chat.read(), /mail is done|mail[^:"]*: succeeded; its change remains/)
      assert.deepStrictEqual(did, ["mail", "next"])
    }
  },
  {
    name: "a stopped write whose end nobody sees may still be running, and only delays other writes",
    cells: everywhere,
    check: async (path, { did, write }) => {
      const order = write("order", {
        contract: { effect: "destructive" },
        timeout: 200,
        execute: hang,
        limit: hidingEnd
      })
      await using chat = await path.open({ tools: [order, write("next")] })
      await chat.turn(call("order"))
      assert.match(chat.read(), /may still be running|left behind/)
      await chat.turn(call("next"))
      assert.deepStrictEqual(did, [])
      await sleep(5_000)
      assert.deepStrictEqual(did, ["next"])
    }
  }
]
