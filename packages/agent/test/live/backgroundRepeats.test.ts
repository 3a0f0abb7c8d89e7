/**
 * A chat and its background calls share their changes in doubt.
 */
import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { host } from "./chats.ts"

/** The model calls `pay` after each message of the user, and again after each result that is unknown. */
const chatWith = (contract: Contract.Contract) =>
  Effect.gen(function* () {
    const keys: Array<string> = []
    const handler = () =>
      Effect.flatMap(Attempt.current, (one) => (keys.push(one.idempotencyKey) === 1 ? Effect.die("lost") : Effect.void))
    const model = ScriptedModel.layer(({ content }) => {
      const last = JSON.stringify(content.at(-1))
      if (content.at(-1)!.role !== "user") return "Started."
      return !last.includes("Background call") || last.includes("Unknown") ? [{ call: "pay" }] : "Finished."
    })
    const background = [Tool.make("pay", { contract, handler })]
    const chat = yield* Effect.provide(Chat.make({ host, tools: [], background, holdRepeats: "message" }), model)
    let after = 0
    const say = Effect.fn(function* (text: string) {
      yield* chat.send("c", text)
      let isFinished = false
      const events = yield* Stream.runCollect(
        Stream.takeUntil(chat.events("c", { after }), (event) => {
          isFinished ||= event._tag === "Text" && event.delta === "Finished."
          return isFinished && event._tag === "Ended"
        })
      )
      after = events.at(-1)!.cursor
      return events.findLast((event) => event._tag === "Message")!.text
    })
    return { keys, say }
  })

it.live('with "message", the result of a background call allows no repeat, but the next message of the user does', () =>
  Effect.gen(function* () {
    const { keys, say } = yield* chatWith(Contract.irreversible)
    assert.include(yield* say("Pay"), "may already have happened")
    assert.lengthOf(keys, 1)
    assert.notInclude(yield* say("Yes, again"), "times")
    assert.lengthOf(new Set(keys), 2)
  }).pipe(Effect.scoped)
)

it.live("a keyed background call is repeated under its key, and a further one gets a notice", () =>
  Effect.gen(function* () {
    const { keys, say } = yield* chatWith(Contract.make({ effect: "additive", repeat: "keyed" }))
    yield* say("Pay")
    assert.deepStrictEqual(keys, [keys[0], keys[0]])
    assert.include(yield* say("Pay"), "second equal call")
  }).pipe(Effect.scoped)
)
