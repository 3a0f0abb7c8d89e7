import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Inbox, Log, Session, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"

it.effect("among many doubts, blocks exactly the calls that repeat one which is still open", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const sent: Array<number> = []
    const Mail = Tool.make("mail", {
      parameters: Schema.Struct({ invoice: Schema.Int, text: Schema.String }),
      failure: Schema.Unknown,
      contract: Contract.request({ landsWithin: 0 }),
      handler: ({ invoice }) =>
        Effect.suspend(
          () => (sent.push(invoice), Effect.fail(Object.assign(new Error("bad gateway"), { status: 502 })))
        )
    })
    const clearThird = Effect.gen(function* () {
      const { items } = yield* Inbox.list(log)
      yield* Inbox.close(log, items.find(({ params }) => Object(params).invoice === 3)!.id, "notHappened")
    })
    const Clear = Tool.make("clear", { contract: Contract.readOnly, handler: () => Effect.orDie(clearThird) })
    const mail = (invoice: number, text = "please pay this invoice") => ({ call: "mail", params: { invoice, text } })
    const model = ScriptedModel.layer([
      Array.from({ length: 20 }, (_, invoice) => mail(invoice)),
      [{ call: "clear", params: {} }],
      [mail(1), mail(19, "kindly settle this bill"), mail(3), mail(20)],
      "Done."
    ])
    const agent = Effect.provide(Agent.make("clerk", { tools: [Mail, Clear] }).run("Go"), model)
    yield* Session.run(agent, { id: "mails", log })
    assert.sameMembers(sent.slice(20), [3, 20])
  })
)
