/**
 * A chat as a program of a cluster: the messages go to the log, and the cluster finds the runner that answers.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Program, Runner } from "@toolscope/cluster"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"

const Chat = Program.make("Chat", { input: Schema.Void, success: Schema.String })
const model = ScriptedModel.layer(({ content }) => {
  const last = content.at(-1)!
  const texts = last.role === "user" ? last.content.flatMap((part) => (part.type === "text" ? [part.text] : [])) : []
  return { text: `re: ${texts.join(" + ")}`, after: 50 }
})
const agent = Effect.map(Effect.orDie(Agent.run({ chat: true, tools: [] })), (end) =>
  end._tag === "Answered" ? end.text : end._tag
)
const runner = Layer.provideMerge(
  Layer.provide(
    Chat.layer(() => agent),
    model
  ),
  Runner.sqlite(":memory:")
)

const post = (text: string) =>
  Effect.gen(function* () {
    const { log } = yield* Runner.Runner
    yield* Agent.send(log, "chat-1", text)
    return yield* Chat.run("chat-1", undefined)
  })

it.live("a chat on a cluster answers each request, also if several come at once", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* post("one"), "re: one")
    const answers = yield* Effect.all([post("two"), post("three"), post("four")], { concurrency: 3 })
    for (const [i, text] of ["two", "three", "four"].entries()) assert.include(answers[i], text)
    assert.strictEqual(yield* post("five"), "re: five")
  }).pipe(Effect.provide(runner))
)
