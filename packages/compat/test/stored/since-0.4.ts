/**
 * The session that records have since 0.4.0: ticks with fates and checks, and rows in the index of writes. It belongs to
 * the records, so do not change it.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, type Log, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { did, ledger, Mail } from "./tools.ts"

const failing = (name: string, error: unknown, more: Partial<Contract.Acting> = {}) =>
  Tool.make(name, {
    parameters: Schema.Struct({ order: Schema.String }),
    failure: Schema.String,
    contract: Contract.make({ ...more, effect: "destructive", identity: ["order"] }),
    handler: ({ order }) => Effect.flatten(did(`${name} ${order}`, Effect.fail(error as string)))
  })

const tools = [
  failing("lost", { status: 502 }),
  failing("bare", new Error("Could not save")),
  failing("declined", "declined", { isAnswer: () => true }),
  failing("vague", "not today")
]

const callsFor = (order: string) => tools.map(({ name }) => ({ call: name, params: { order } }))

/** Every write fails for order 1, a rule denies order 2, and a mail waits for its approval. */
export const clerk = (log: Log.Log, id: string) =>
  Agent.run({
    prompt: "Refund",
    tools: [...tools, Mail],
    authorize: ({ params }) => (Object(params).order === "2" ? "deny" : "allow")
  }).pipe(
    (agent) => Session.run(agent, { id, log }),
    Effect.provide(
      ScriptedModel.layer(({ content }) => {
        const turn = content.filter(({ role }) => role === "assistant").length
        return [callsFor("1"), callsFor("2"), [{ call: "mail" }]][turn] ?? "Done."
      })
    )
  )

export const record = (log: Log.Log) =>
  Effect.gen(function* () {
    ledger.length = 0
    yield* Effect.flip(clerk(log, "fates"))
    if (ledger.length !== tools.length) yield* Effect.die(`the session to record ran ${ledger.join()}`)
  })
