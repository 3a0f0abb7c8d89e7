import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Log, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { closed, open, pass, play } from "../../core/test/inbox/support.ts"
import { Agent, ScriptedModel } from "../src/index.ts"

it.effect("the inbox's worker probes the call of a sub-agent, given only the tool that it called", () =>
  Effect.gen(function* () {
    let isUp = false
    const Create = Tool.make("create", {
      failure: Schema.Struct({ status: Schema.Int }),
      contract: Contract.request({ landsWithin: 100 }),
      handler: () => Effect.fail({ status: 504 }),
      probe: () => (isUp ? Effect.succeed(true) : Effect.fail("the help desk is down"))
    })
    const Clerk = Agent.asTool("ticket_clerk", { description: "Opens tickets", tools: [Create] })
    const log = Log.memory()
    const model = ScriptedModel.layer([[{ call: "create" }], "It may be open."])
    yield* Effect.provide(play(log, Fanout.call(Clerk, { task: "Open a ticket" })), model)
    assert.lengthOf(yield* open(log), 1)
    isUp = true
    yield* Effect.forkChild(Inbox.work(log, [Create]))
    yield* pass(5)
    assert.deepStrictEqual(
      (yield* closed(log)).map((entry) => entry.closed?.as),
      ["happened"]
    )
  })
)
