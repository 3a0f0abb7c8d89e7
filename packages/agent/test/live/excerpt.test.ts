import { assert, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { readInboxExcerpt, readInboxSnapshot } from "@toolscope/core/internal/shared/inbox"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { questionIn, until } from "./chats.ts"

it.live("the inbox finds the same entries from a bookmark as in the whole chat", () =>
  Effect.gen(function* () {
    const log = yield* SqliteLog.make(":memory:")
    const Pay = Tool.make("pay", {
      contract: Contract.irreversible,
      approval: "always",
      handler: () => Effect.die("lost")
    })
    const Mail = Tool.make("mail", { contract: Contract.irreversible, handler: () => Effect.die("lost") })
    const clerk = Agent.asTool("clerk", {
      tools: [Pay],
      languageModel: ScriptedModel.layer([[{ call: "pay" }], "Lost."])
    })
    const model = ScriptedModel.layer([[{ call: "clerk", params: { task: "Pay" } }], "Hm.", [{ call: "mail" }], "Hm."])
    const chat = yield* Effect.provide(
      Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [clerk, Mail] }),
      model
    )
    yield* chat.send("c", "Pay", { owner: "ada" })
    let events = yield* until(chat, "Ended")
    yield* chat.answer("c", questionIn(events), true)
    events = yield* until(chat, "Ended", events)
    for (const text of ["Mail", "One", "Two", "Three"]) {
      yield* chat.send("c", text)
      events = yield* until(chat, "Ended", events)
    }
    const [brief, whole] = [yield* readInboxExcerpt(log, "c"), yield* readInboxSnapshot(log, "c")]
    const factsOf = ({ history, items }: typeof whole) => [
      history.user,
      items.map(({ entry, keeper }) => [entry, keeper])
    ]
    assert.sameMembers(
      whole.items.map(({ entry }) => entry.kind),
      ["approval", "doubt", "doubt"]
    )
    assert.deepStrictEqual(factsOf(brief), factsOf(whole))
    assert.isBelow(brief.history.eventsByPlace.size, whole.history.eventsByPlace.size)
  })
)
