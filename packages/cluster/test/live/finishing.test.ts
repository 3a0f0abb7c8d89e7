/**
 * A job on a runner ends by itself, or reaches a person. No test asks for a job a second time to continue it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Plan, Session, Tool } from "@toolscope/core"

import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { Program, Runner } from "../../src/index.ts"
import * as Plans from "../../src/internal/plans.ts"
import { approve, awaitStatus, CurrentUser, makeAlerts, onRunner, poll, until } from "./checkout.ts"
import { newFile } from "./files.ts"

const HttpError = Schema.Struct({ status: Schema.Int })
const Job = Program.make("Job", { input: Schema.String, failure: Schema.Unknown })

/** A tool whose service answers with `service.status`. */
const makeService = (status: number, contract: Contract.Contract = Contract.request()) => {
  const service = { status, requests: 0 }
  const tool = Tool.make("bank", {
    failure: HttpError,
    contract,
    handler: () => {
      service.requests++
      return service.status === 200 ? Effect.void : Effect.fail({ status: service.status })
    }
  })
  return { service, tool, call: Fanout.call(tool) }
}

const reasonOf = (request: Effect.Effect<unknown, unknown, Runner.Runner>) =>
  Effect.map(Effect.flip(request), (error) => Object(error).reason as Record<string, unknown>)

it.live("the status and the error of `run` tell the waits apart", () => {
  const Pay = Tool.make("pay", {
    parameters: HttpError,
    failure: HttpError,
    contract: Contract.request(),
    approval: ({ status }) => status === 1,
    handler: ({ status }) => (status === 0 ? Effect.never : status <= 200 ? Effect.void : Effect.fail({ status }))
  })
  const live = Job.layer((status) => Fanout.call(Pay, { status: Number(status) }))
  return Effect.gen(function* () {
    yield* Job.start("0", "0")
    assert.deepStrictEqual(yield* Job.status("0"), { _tag: "Running", input: "0" })
    assert.notProperty(yield* reasonOf(Job.run("1", "1")), "waitsFor")
    const refused = yield* reasonOf(Job.run("429", "429"))
    assert.include(refused, { _tag: "Suspended", waitsFor: "service" })
    assert.match(String(refused["why"]), /pay.*429/)
    assert.include(yield* reasonOf(Job.run("502", "502")), { _tag: "Suspended", waitsFor: "operator" })
    for (const id of ["200", "402"]) yield* Effect.exit(Job.run(id, id))
    const statuses = yield* Effect.forEach(["1", "429", "502", "200", "402", "unknown"], Job.status)
    assert.deepStrictEqual(
      statuses.map((status) => status?._tag),
      ["AwaitsAnswer", "AwaitsService", "AwaitsOperator", "Succeeded", "Failed", undefined]
    )
    assert.deepNestedPropertyVal(statuses[4], "error", { status: 402 })

    yield* approve("1")
    assert.notStrictEqual((yield* Job.status("1"))?._tag, "AwaitsAnswer")
    yield* awaitStatus(Job, "1", "Succeeded")
    yield* Job.stop("429")
    assert.nestedPropertyVal(yield* awaitStatus(Job, "429", "Failed"), "error.reason._tag", "Stopped")
  }).pipe(onRunner(live, ":memory:", { drain: 0 }))
})

describe("in an outage, a job", () => {
  for (const [kind, contract] of [
    ["write", Contract.request()],
    ["read, before the log has a tick", Contract.readOnly]
  ] as const)
    it.live(`continues after its first ${kind}, without an alert`, () => {
      const { call, service } = makeService(429, contract)
      const { alerts, onPerson } = makeAlerts()
      return Effect.gen(function* () {
        assert.include(yield* reasonOf(Job.run("job", "")), { waitsFor: "service" })
        service.status = 200
        yield* awaitStatus(Job, "job", "Succeeded")
        const { log } = yield* Runner.Runner
        yield* poll(Inbox.list(log), ({ items }) => items.length === 0)
        assert.isEmpty(alerts)
      }).pipe(onRunner(Job.layer(() => call, { inbox: { onPerson } })))
    })

  it.live("can be stopped before the log has a tick", () => {
    const { call, service } = makeService(429, Contract.readOnly)
    return Effect.gen(function* () {
      yield* Effect.flip(Job.run("job", ""))
      yield* Job.stop("job")
      service.status = 200
      assert.include(yield* reasonOf(Job.run("job", "")), { _tag: "Stopped" })
    }).pipe(onRunner(Job.layer(() => call)))
  })

  it.live("tells a person once after waitFor, and ends its tries after probeFor", () => {
    const { call, service } = makeService(429)
    const { alerts, onPerson } = makeAlerts()
    return Effect.gen(function* () {
      yield* Job.start("job", "")
      yield* awaitStatus(Job, "job", "AwaitsOperator")
      const { requests } = service
      yield* until(() => alerts.length > 0)
      yield* Effect.sleep("3 seconds")
      assert.isAtLeast(requests, 2)
      assert.deepStrictEqual([service.requests, alerts.length], [requests, 1])
    }).pipe(onRunner(Job.layer(() => call, { inbox: { onPerson, waitFor: "1 second", probeFor: "2 seconds" } })))
  })

  it.live("does not back off for ten minutes because its caller keeps asking", () => {
    const { call, service } = makeService(429)
    return Effect.gen(function* () {
      yield* Effect.replicateEffect(Effect.flip(Job.run("job", "")), 10)
      service.status = 200
      yield* awaitStatus(Job, "job", "Succeeded")
    }).pipe(onRunner(Job.layer(() => call)))
  })

  it.live("of toolscope serve gets its report instead", () => {
    const request = { document: { toolscope: 1, plan: { call: "bank" } }, approve: "never" } as const
    return Effect.map(Plans.Plans.run("plan", request), ({ status }) => assert.strictEqual(status, "failed")).pipe(
      onRunner(Plans.layer([makeService(429).tool as never]))
    )
  })
})

describe("a person is told at once", () => {
  const Count = Program.make("Count", { input: Schema.Int, success: Schema.Int })
  const faults = {
    "of a defect": { code: () => Effect.die(new Error("a bug")), words: "a bug" },
    "of a result that breaks its schema": { code: () => Effect.succeed(0.5), words: "integer" },
    "of services that cannot be made": {
      code: () => Effect.succeed(1),
      services: () => Layer.effectDiscard(Effect.die(new Error("no tenant"))),
      words: "no tenant"
    }
  }
  for (const [name, { code, words, ...options }] of Object.entries(faults))
    it.live(`${name}, and the job continues with mended code`, () =>
      Effect.gen(function* () {
        const file = yield* newFile
        const { alerts, onPerson } = makeAlerts()
        yield* Effect.gen(function* () {
          yield* Count.start("job", 1)
          yield* until(() => alerts.length > 0)
          assert.include(alerts[0]?.error, words)
          assert.strictEqual((yield* Count.status("job"))?._tag, "AwaitsOperator")
        }).pipe(onRunner(Count.layer(code, { ...options, inbox: { onPerson } }), file))
        assert.strictEqual(yield* Count.run("job", 1).pipe(onRunner(Count.layer(Effect.succeed), file)), 1)
      })
    )
})

describe("after a deploy", () => {
  const step = (name: string) => Session.step(name, Effect.void, { success: Schema.Void })

  it.live("a job whose code no longer fits continues after the roll-back", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      const { call, service } = makeService(429)
      const release = (name: string) => Job.layer(() => Effect.andThen(step(name), call))
      yield* Effect.flip(Job.run("job", "")).pipe(onRunner(release("old"), file))
      service.status = 200
      yield* awaitStatus(Job, "job", "AwaitsOperator").pipe(onRunner(release("new"), file))
      yield* awaitStatus(Job, "job", "Succeeded").pipe(onRunner(release("old"), file))
    })
  )

  it.live("neither a success nor a failure runs any code again", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      const runs: Array<string> = []
      const release = (name: string) =>
        Job.layer((input) => {
          runs.push(`${name} ${input}`)
          return Effect.andThen(step(name), input === "good" ? Effect.void : Effect.fail("declined"))
        })
      const both = Effect.forEach(["good", "bad"], (input) => Effect.exit(Job.run(input, input)))
      for (const name of ["old", "new"])
        assert.deepStrictEqual(yield* both.pipe(onRunner(release(name), file)), [Exit.void, Exit.fail("declined")])
      assert.sameMembers([...new Set(runs)], ["old good", "old bad"])
    })
  )

  it.live("a call with a longer drain than its runner has kept its answer", () =>
    Effect.gen(function* () {
      const file = yield* newFile
      const hasBegun = Latch.makeUnsafe()
      let charges = 0
      const Pay = Tool.make("pay", {
        contract: Contract.request({ interruption: "never" }),
        // longer than the five seconds that the cluster waits beyond the runner's drain
        handler: () =>
          Effect.andThen(
            Effect.andThen(
              Effect.sync(() => charges++),
              hasBegun.open
            ),
            Effect.sleep(5_500)
          )
      })
      const live = Job.layer(() => Fanout.call(Pay, {}, { drain: "30 seconds" }))
      yield* Effect.andThen(Job.start("job", ""), hasBegun.await).pipe(onRunner(live, file, { drain: 0 }))
      yield* Job.run("job", "").pipe(onRunner(live, file))
      assert.strictEqual(charges, 1)
    })
  )
})

it.live("the runner repeats a failed undo with the services of its job", () => {
  const undoneFor: Array<string> = []
  let isUp = false
  const Book = Tool.make("book", {
    parameters: Schema.Struct({ room: Schema.String }),
    contract: Contract.request({ effect: "additive", resource: ({ room }: { readonly room: string }) => room }),
    handler: () => Effect.void,
    compensate: () => (isUp ? CurrentUser.useSync((user) => void undoneFor.push(user)) : Effect.fail("refused"))
  })
  const decline = Plan.effect(Effect.delay(Effect.fail("declined"), 20), Contract.readOnly)
  const live = Job.layer(
    (_, room) => Effect.ignore(Fanout.run(Plan.atomic(Plan.all([Plan.call(Book, { room }), decline])))),
    {
      services: (user) => Layer.succeed(CurrentUser, user),
      tools: [Book]
    }
  )
  return Effect.gen(function* () {
    for (const user of ["Ada", "Bob"]) yield* Job.run(`of ${user}`, user)
    isUp = true
    yield* until(() => undoneFor.length === 2)
    assert.sameMembers(undoneFor, ["Ada", "Bob"])
  }).pipe(onRunner(live))
})

it.live("a job that makes no call has a result, and is listed for deletion", () =>
  Effect.gen(function* () {
    yield* Job.run("job", "")
    assert.strictEqual((yield* Job.status("job"))?._tag, "Succeeded")
    assert.lengthOf(yield* (yield* Runner.Runner).log.sessions, 1)
  }).pipe(onRunner(Job.layer(() => Effect.void)))
)

it.live("a stored failure gives way to the result of a retry", () => {
  const { call, service } = makeService(404, Contract.readOnly)
  return Effect.gen(function* () {
    yield* Effect.flip(Job.run("job", ""))
    assert.strictEqual((yield* Job.status("job"))?._tag, "Failed")
    service.status = 200
    yield* Session.retry((yield* Runner.Runner).log, "job")
    assert.notStrictEqual((yield* Job.status("job"))?._tag, "Failed")
    yield* awaitStatus(Job, "job", "Succeeded")
  }).pipe(onRunner(Job.layer(() => call)))
})
