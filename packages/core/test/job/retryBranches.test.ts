/** Parallel branches meet an outage. The log is slow, so a branch often begins a write before the job has received the failure. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Log, Session, Tool } from "@toolscope/core"
import { Effect, Exit, Fiber, Latch, Random, Schema } from "effect"
import { scaled } from "../../../../scripts/vitest/effort.ts"
import { pass } from "../inbox/support.ts"

const withSlowFlush = (log: Log.Log, millis: number): Log.Log => ({
  ...log,
  open: (id) => Effect.map(log.open(id), (opened) => ({ ...opened, flush: Effect.delay(opened.flush, millis) }))
})

const play = Effect.fnUntraced(function* (isComposite: boolean) {
  const done: Array<string> = []
  const writes: Array<string> = []
  const failing: Array<string> = []
  const tools: Array<Tool.Any> = []
  let isDown = true
  // calls that wait for the same beat end in one tick, as responses do that arrive together
  const beat = Latch.makeUnsafe()
  yield* Effect.forkScoped(Effect.forever(Effect.delay(beat.release, 25)))
  const step = Effect.fnUntraced(function* (name: string, isWrite: boolean, isFailing: boolean) {
    const latency = (yield* Random.nextBoolean) ? beat.await : Effect.sleep(yield* Random.nextIntBetween(0, 40))
    const answer = Effect.suspend(() =>
      isDown && isFailing ? Effect.fail({ status: 429 }) : Effect.asVoid(Effect.sync(() => isWrite && done.push(name)))
    )
    const tool = Tool.make(name, {
      contract: isWrite ? Contract.request() : Contract.readOnly,
      success: Schema.Void,
      failure: Schema.Unknown,
      handler: () => Effect.uninterruptible(Effect.andThen(latency, answer))
    })
    tools.push(tool)
    if (isFailing) failing.push(name)
    if (isWrite) writes.push(name)
    return Fanout.call(tool)
  })
  const branches = yield* Effect.forEach([0, 1, 2, 3], (branch) =>
    Effect.forEach([0, 1, 2], (index) =>
      Effect.gen(function* () {
        const isFailing = (branch === 1 && index === 1) || (yield* Random.next) < 0.05
        return yield* step(`b${branch}s${index}`, yield* Random.nextBoolean, isFailing)
      })
    )
  )
  const all = Effect.forEach(branches, (steps) => Effect.all(steps), { concurrency: 3, discard: true })
  const work = isComposite
    ? Fanout.call(Tool.composite("all", { tools, failure: Schema.Unknown, handler: () => all }))
    : all
  const log = withSlowFlush(Log.memory(), yield* Random.nextIntBetween(1, 30))
  const run = Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(Session.run(work, { id: "job", log }))
    while (fiber.pollUnsafe() === undefined) yield* pass(0.01, 0.01)
    return Exit.isSuccess(yield* Fiber.await(fiber))
  })
  const during = [yield* run, yield* run]
  isDown = false
  // a write that gets its 429 after it was stopped is in doubt
  for (const { id, tool } of (yield* Inbox.list(log)).items) {
    assert.include(failing, tool)
    yield* Inbox.close(log, id, "notHappened")
  }
  return { ends: [...during, yield* run, yield* run], done: done.toSorted(), writes }
}, Effect.scoped)

for (const [where, isComposite] of [
  ["a job", false],
  ["a composite tool", true]
] as const)
  it.effect(`the branches of ${where} continue after an outage, and make each write once`, () =>
    Effect.gen(function* () {
      const wrong: Array<string> = []
      for (let seed = 0; seed < scaled(200); seed++) {
        const { done, ends, writes } = yield* Random.withSeed(play(isComposite), seed)
        if (`${ends}` !== "false,false,true,true" || `${done}` !== `${writes}`)
          wrong.push(`${seed}: ${ends} ${done} of ${writes}`)
      }
      assert.deepStrictEqual(wrong, [])
    })
  )
