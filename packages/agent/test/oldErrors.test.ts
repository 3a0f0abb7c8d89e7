import { assert, it } from "@effect/vitest"
import { Agent, AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Questions, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"

const makeDesk = () => {
  const [memory, sent, prompts] = [Log.memory(), [] as Array<string>, [] as Array<string>]
  let reads = 0
  const log: Log.Log = { ...memory, read: (session) => (reads++, memory.read(session)) }
  const Mail = Tool.fromPromise("mail", {
    parameters: Schema.Struct({ to: Schema.String, text: Schema.String }),
    contract: Contract.irreversible,
    execute: async ({ to }) => (sent.push(to), to.startsWith("gone") ? Promise.reject({ status: 502 }) : "sent")
  })
  const mail = (to: string, text = "The invoice is attached.", holdRepeats: "ask" | true = true) =>
    Effect.gen(function* () {
      reads = 0
      yield* Agent.run({ prompt: "Mail it", tools: [Mail] })
      return reads
    }).pipe(
      AiTools.conversation("chat", { holdRepeats }),
      Effect.provideService(Log.Current, log),
      Effect.provide([
        ScriptedModel.layer([[{ call: "mail", params: { to, text } }], "Done."]),
        Questions.answering(({ id, prompt }, { answer }) => (prompts.push(prompt), answer(id, false)))
      ])
    )
  return { mail, prompts, sent }
}

it.live("a write does not read the unrelated failures of its conversation again, and their repeats stay blocked", () =>
  Effect.gen(function* () {
    const { mail, sent } = makeDesk()
    for (let i = 0; i < 8; i++) yield* mail(`gone-${i}`)
    assert.isAtMost(yield* mail("ada"), 1)
    yield* mail("gone-3")
    yield* mail("gone-4", "Here is the invoice again.")
    assert.lengthOf(sent, 9)
  })
)

it.live("a question about a repeat still lists the other failures, oldest first", () =>
  Effect.gen(function* () {
    const { mail, prompts } = makeDesk()
    for (let i = 0; i < 4; i++) yield* Effect.delay(mail(`gone-${i}`), 10)
    yield* mail("gone-1", undefined, "ask")
    assert.deepStrictEqual(prompts.join().match(/gone-\d/g), ["gone-0", "gone-2", "gone-3"])
  })
)
