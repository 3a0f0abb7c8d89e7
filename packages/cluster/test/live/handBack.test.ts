/** An operator has mended the cause of a job's defect, and hands its entry back. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Tool } from "@toolscope/core"
import { Effect, Layer, Queue, Schema } from "effect"
import { Program, Runner } from "../../src/index.ts"

const Job = Program.make("Job", { input: Schema.Void })

/** Begins a job with one payment, which the bank refuses with `world.status`. Returns after the first alert. */
const begin = Effect.fnUntraced(function* (status: number, onRefusal: (error: unknown) => Effect.Effect<void>) {
  const world = { status, requests: 0 }
  const Pay = Tool.make("pay", {
    failure: Schema.Struct({ status: Schema.Int }),
    contract: Contract.request(),
    handler: () => (world.requests++, world.status === 200 ? Effect.void : Effect.fail({ status: world.status }))
  })
  const alerts = yield* Queue.unbounded<Inbox.Entry>()
  const live = Job.layer(() => Fanout.call(Pay).pipe(Effect.asVoid, Effect.catch(onRefusal)), {
    inbox: { onPerson: (entry) => Effect.asVoid(Queue.offer(alerts, entry)) }
  })
  const withRunner = Effect.provide(yield* Layer.build(Layer.provideMerge(live, Runner.sqlite(":memory:"))))
  const { log } = yield* withRunner(Runner.Runner)
  yield* withRunner(Job.start("job", undefined))
  let entry = yield* Queue.take(alerts)
  const handBack = Effect.suspend(() => Inbox.retry(log, entry.id))
  const awaitAlert = Effect.map(Queue.take(alerts), (next) => void (entry = next))
  const readTag = Effect.map(withRunner(Job.status("job")), (job) => job?._tag)
  const awaitRest = Effect.repeat(Effect.delay(readTag, 50), { while: (tag) => tag === "Running" })
  return { awaitAlert, awaitRest, handBack, world }
})

it.live("sends a refused write once more for each hand-back, until the job succeeds", () =>
  Effect.gen(function* () {
    const { awaitAlert, awaitRest, handBack, world } = yield* begin(403, Effect.die)
    yield* handBack
    yield* awaitAlert
    assert.strictEqual(world.requests, 2)
    world.status = 200
    yield* handBack
    assert.deepStrictEqual([yield* awaitRest, world.requests], ["Succeeded", 3])
  })
)

it.live("does not send a declined payment again if the mended code accepts that decline", () =>
  Effect.gen(function* () {
    let isMended = false
    const { awaitRest, handBack, world } = yield* begin(402, () => (isMended ? Effect.void : Effect.die("a bug")))
    isMended = true
    yield* handBack
    assert.deepStrictEqual([yield* awaitRest, world.requests], ["Succeeded", 1])
  })
)
