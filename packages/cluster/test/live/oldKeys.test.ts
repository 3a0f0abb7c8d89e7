/** A job does not send a key that its service may have forgotten. An operator's verdict continues it. */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Inbox, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Program, Runner } from "../../src/index.ts"
import { awaitStatus, makeAlerts, onRunner, until } from "./checkout.ts"

const Job = Program.make("Job", { input: Schema.String })

it.live.each([
  ["happened", "atStart", 1],
  ["happened", "marked", 1],
  ["notHappened", "atStart", 2],
  ["notHappened", "marked", 2]
] as const)("after the verdict %s, the job ends (commit: %s)", ([verdict, commit, expectedRequests]) => {
  let requests = 0
  const send = Effect.suspend(() => (++requests === 1 ? Effect.fail({ status: 504 }) : Effect.void))
  const Mail = Tool.make("mail", {
    success: Schema.Void,
    failure: Schema.Struct({ status: Schema.Int }),
    // the repetition waits for the lost request, and so outlasts the key
    contract: Contract.request({ repeat: "keyed", commit, keyLasts: 100, landsWithin: 500 }),
    handler: () => (commit === "marked" ? Commit.run(send, { success: Schema.Void }) : send)
  })
  const { alerts, onPerson } = makeAlerts()
  return Effect.gen(function* () {
    yield* Job.start("job", "")
    yield* until(() => alerts.length > 0)
    assert.deepStrictEqual([alerts[0]!.kind, requests], ["doubt", 1])
    yield* Inbox.close((yield* Runner.Runner).log, alerts[0]!.id, verdict)
    yield* awaitStatus(Job, "job", "Succeeded")
    assert.strictEqual(requests, expectedRequests)
  }).pipe(onRunner(Job.layer(() => Effect.orDie(Fanout.call(Mail)), { inbox: { onPerson } })))
})

it.live("after several lost tries, a person who rules the write out lets it be sent again", () => {
  let isUp = false
  const Mail = Tool.make("mail", {
    failure: Schema.Struct({ status: Schema.Int }),
    contract: Contract.request({ repeat: "keyed", keyLasts: "3 seconds", landsWithin: 0 }),
    handler: () => (isUp ? Effect.void : Effect.fail({ status: 504 }))
  })
  const { alerts, onPerson } = makeAlerts()
  return Effect.gen(function* () {
    yield* Job.start("job", "")
    yield* until(() => alerts.length > 0)
    isUp = true
    yield* Inbox.close((yield* Runner.Runner).log, alerts[0]!.id, "notHappened")
    yield* awaitStatus(Job, "job", "Succeeded")
    assert.lengthOf(alerts, 1)
  }).pipe(onRunner(Job.layer(() => Effect.orDie(Fanout.call(Mail)), { inbox: { onPerson } })))
})
