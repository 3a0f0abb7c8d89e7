/**
 * A job that waits for the approval of a duplicate tells of the doubt as it stands now, and stores what it always did.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Inbox, Log, Session, Tool } from "@toolscope/core"
import { Effect } from "effect"
import { Agent, ScriptedModel } from "../src/index.ts"

const suspendedJob = Effect.gen(function* () {
  const log = Log.memory()
  let requests = 0
  const execute = async () => (++requests === 1 ? Promise.reject({ status: 502 }) : "paid")
  const Pay = Tool.fromPromise("pay", { contract: Contract.irreversible, approval: "always", execute })
  const model = ScriptedModel.layer(({ content }) => (content.length < 4 ? [{ call: "pay" }] : "Done"))
  const job = Effect.provide(Session.run(Agent.make("clerk", { tools: [Pay] }).run("Pay"), { id: "job", log }), model)
  const asked = Effect.map(Effect.flip(job), (error) =>
    error._tag === "Suspended" ? error.questions[0]! : assert.fail()
  )
  yield* Session.answer(log, "job", (yield* asked).id, true)
  const question = yield* asked
  const stored = yield* log.read("job")
  yield* Inbox.close(log, (yield* Inbox.list(log, { kinds: ["doubt"] })).items[0]!.id, "notHappened")
  return { asked, job, log, question, requests: () => requests, stored }
})

it.live("the next run is suspended without the warning, and its log keeps it", () =>
  Effect.gen(function* () {
    const { asked, job, log, question, requests, stored } = yield* suspendedJob
    const { warning, ...rest } = question
    assert.match(warning!, /may have happened/)
    const current = { ...rest, prompt: question.prompt.split("\n")[0]! }
    assert.deepStrictEqual([yield* asked, (yield* Session.questions(log, "job")).at(-1)], [current, current])
    assert.deepStrictEqual((yield* log.read("job")).slice(0, stored.length), stored)
    assert.include(JSON.stringify(yield* Session.runs(log, "job")), warning!)
    yield* Session.answer(log, "job", question.id, true)
    assert.deepStrictEqual([yield* job, requests()], ["Done", 2])
  })
)

it.live("the warning stays while the closing cannot be read", () =>
  Effect.gen(function* () {
    const { log, question } = yield* suspendedJob
    const down = () => Effect.fail(new Log.LogError({ reason: new Log.Unavailable({ cause: "down" }) }))
    assert.deepStrictEqual((yield* Session.questions({ ...log, mail: down }, "job")).at(-1), question)
  })
)
