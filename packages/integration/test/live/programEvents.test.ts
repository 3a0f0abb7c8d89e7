/** `Program.events` reads the progress of a job from its log. */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Fanout, Signal, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"

const Job = Program.make("Job", { input: Schema.String, success: Schema.String })
const Go = Signal.make("go", Schema.String)
type Event = Program.Event<string, string, never>

const onRunner = (code: Effect.Effect<string, unknown>) =>
  Effect.provide(
    Layer.provideMerge(
      Job.layer(() => Effect.orDie(code)),
      Runner.sqlite(":memory:")
    )
  )

const isStatus = (event: Event, tag: string): boolean => event.type === "job.status" && event.status._tag === tag

/** Follows the job, and returns once it has this status. */
const followUntil = Effect.fnUntraced(function* (tag: string) {
  const hasStatus = Latch.makeUnsafe()
  const events = Stream.tap(Job.events("job"), (event) => (isStatus(event, tag) ? hasStatus.open : Effect.void))
  const follower = yield* Effect.forkChild(Stream.runCollect(events))
  yield* Job.start("job", "")
  yield* hasStatus.await
  return follower
})

it.live("carries what an agent has said, lasts through a wait, and continues after every cursor", () => {
  const Writer = Agent.make("writer", { languageModel: ScriptedModel.make(["One moment.", "Done."]).layer })
  return Effect.gen(function* () {
    const follower = yield* followUntil("AwaitsSignal")
    yield* Go.send((yield* Runner.Runner).log, "job", "now", { id: "1" })
    const events = yield* Fiber.join(follower)
    const told = events.flatMap((event) => {
      if (event.type === "agent.said") return [`${event.agent}: ${event.text}`]
      return event.type === "job.status" && event.status._tag !== "Running" ? [event.status._tag] : []
    })
    assert.deepStrictEqual(told, ["writer: One moment.", "AwaitsSignal", "writer: Done.", "Succeeded"])

    const stored = events.filter(({ type }) => type !== "job.status")
    for (const [i, { cursor }] of stored.entries()) {
      const rest = yield* Stream.runCollect(Job.events("job", { after: cursor }))
      assert.deepStrictEqual(JSON.stringify(rest), JSON.stringify([...stored.slice(i + 1), events.at(-1)]))
    }
  }).pipe(
    onRunner(
      Effect.andThen(
        Writer.run("Begin"),
        Effect.flatMap(Go.await, (word) => Writer.run(word))
      )
    )
  )
})

it.live("keeps its cursors growing when a failed call is tried again", () => {
  let isDown = true
  const Read = Tool.make("read", {
    success: Schema.String,
    contract: Contract.readOnly,
    handler: () => (isDown ? Effect.die(Object.assign(new Error("down"), { status: 503 })) : Effect.succeed("up"))
  })
  return Effect.gen(function* () {
    const follower = yield* followUntil("AwaitsService")
    isDown = false
    const events = (yield* Fiber.join(follower)).filter(({ type }) => type !== "job.status")
    assert.isTrue(events.every(({ cursor }, i) => i === 0 || cursor > events[i - 1]!.cursor))
    assert.strictEqual(events.findLast((event) => event.type === "call.settled")?.outcome, "Succeeded")
  }).pipe(onRunner(Fanout.call(Read, {})))
})

it.live("ends with a stop", () =>
  Effect.gen(function* () {
    const follower = yield* followUntil("AwaitsSignal")
    yield* Job.stop("job")
    assert.isTrue(isStatus((yield* Fiber.join(follower)).at(-1)!, "Failed"))
  }).pipe(onRunner(Go.await))
)

it.live("fails if its job is deleted, even if another job takes the id at once", () =>
  Effect.gen(function* () {
    const follower = yield* followUntil("AwaitsSignal")
    yield* (yield* Runner.Runner).log.remove("job")
    yield* Job.start("job", "another user")
    assert.strictEqual((yield* Effect.flip(Fiber.join(follower))).reason._tag, "Deleted")
  }).pipe(onRunner(Go.await))
)

it.live("refuses a cursor that is none", () =>
  Effect.gen(function* () {
    const exit = yield* Effect.exit(Stream.runDrain(Job.events("job", { after: Number.NaN })))
    assert.include(String(exit), "after must be the cursor of an event, got NaN")
  }).pipe(onRunner(Go.await))
)
