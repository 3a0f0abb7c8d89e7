/**
 * A branch that computes for long yields to the scheduler. A replay delivers results sooner than the first run did, so
 * another branch could overtake it and take its numbers.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { MaxOpsBeforeYield } from "effect/Scheduler"
import * as Schema from "effect/Schema"
import { setImmediate } from "node:timers/promises"
import { dyingLog, runProcess } from "../process.ts"
import { act, step } from "../replays.ts"

const keyed = Contract.make({ effect: "additive", commit: "marked", repeat: "keyed" })

/** A service that answers after some turns of the event loop, and records a change once per key. */
const service = () => {
  const changes = new Map<string, string>()
  const commit = (name: string, turns = 0) =>
    Commit.run((key) =>
      Effect.promise(async () => {
        if (!changes.has(key)) changes.set(key, name)
        for (let turn = 0; turn < turns; turn++) await setImmediate()
        return changes.get(key)!
      })
    )
  return { changes, commit }
}

const nothing = Effect.sync(() => {})
/** Effect's default is 2,048 operations, which would only make these tests slower. */
const yieldingOften = Effect.provideService(MaxOpsBeforeYield, 128)

/** Each of these keeps a fiber busy for about `turns` turns of the event loop. */
const workloads: Record<string, (turns: number) => Effect.Effect<unknown>> = {
  "a long loop": (turns) => Effect.replicateEffect(nothing, 128 * turns, { discard: true }),
  "explicit yields": (turns) => Effect.replicateEffect(Effect.yieldNow, turns)
}

type Branch = <A, E>(commit: Effect.Effect<A, E>) => Effect.Effect<A, unknown>
const inCall = <A, E>(effect: Effect.Effect<A, E>) => Fanout.run(Plan.effect(effect, keyed))
const owners: Record<string, readonly [whole: Branch, each: Branch]> = {
  handler: [inCall, (commit) => commit],
  program: [(program) => program, inCall]
}

for (const [owner, [whole, each]] of Object.entries(owners))
  describe(`the branches of a ${owner} keep their results on replay`, () => {
    for (const [name, work] of Object.entries(workloads))
      it(`if they are busy with ${name}`, async () => {
        for (let crashAt = 0, hasCrashed = true; hasCrashed; crashAt++) {
          const [{ changes, commit }, memory] = [service(), Log.memory()]
          const branch = (name: string, wait: number, busy: number) =>
            Effect.gen(function* () {
              yield* each(commit(name, wait))
              yield* work(busy)
              return yield* each(commit(`charge ${name}`))
            })
          const program = yieldingOften(
            whole(Effect.all([branch("a", 0, 60), branch("b", 45, 30)], { concurrency: 2 }))
          )
          const { isAlive, log } = dyingLog(memory, crashAt)
          await runProcess(Session.run(program, { id: "s", log }), isAlive)
          hasCrashed = !isAlive()
          const { exit } = await runProcess(Session.run(program, { id: "s", log: memory }))
          assert.deepStrictEqual(
            [exit?._tag === "Success" && exit.value, [...changes.values()].sort()],
            [
              ["charge a", "charge b"],
              ["a", "b", "charge a", "charge b"]
            ],
            `after ${crashAt} ticks`
          )
        }
      })
  })

it("a result reaches a branch even if a sibling keeps polling for it", async () => {
  const { commit } = service()
  let result: string | undefined
  const poll = Effect.repeat(Effect.yieldNow, { until: () => result !== undefined })
  const both = Effect.all([Effect.map(commit("a"), (name) => (result = name)), poll], { concurrency: 2 })
  await Effect.runPromise(Session.run(inCall(both), { id: "s", log: Log.memory() }))
  assert.strictEqual(result, "a")
})

// the padding moves the point at which the fiber yields, and a forked fiber starts in that gap
for (const [owner, [whole, each]] of Object.entries(owners))
  it(`a ${owner} and the fibers that it forks keep their results on replay`, async () => {
    for (let padding = 0; padding < 128; padding++) {
      const [{ commit }, log] = [service(), Log.memory()]
      const body = Effect.gen(function* () {
        yield* Effect.replicateEffect(each(commit("look")), 2)
        yield* Effect.replicateEffect(nothing, padding)
        const forked = yield* Effect.forkChild(each(commit("forked")))
        const results = [yield* each(commit("own")), yield* Fiber.join(forked)]
        yield* each(Question.ask({ prompt: "ok?", schema: Schema.String }))
        return results
      })
      const run = yieldingOften(Session.run(whole(body), { id: "s", log }))
      await runProcess(run)
      const [question] = Effect.runSync(Session.questions(log, "s"))
      Effect.runSync(Session.answer(log, "s", question!.id, "yes"))
      const { exit } = await runProcess(run)
      assert.deepStrictEqual(exit, Exit.succeed(["own", "forked"]), `after ${padding} operations`)
    }
  })

it("a stop starts no call in a branch whose result is held back", async () => {
  const done: Array<string> = []
  const calls = Effect.forEach(["look", "pay"], (name) => Fanout.run(act(done, name)))
  const program = Effect.all([calls, Effect.forever(Effect.yieldNow)], { concurrency: 2 })
  const fiber = Effect.runFork(Session.run(program, { id: "s", log: Log.memory() }))
  for (let turn = 0; turn < 20; turn++) await setImmediate()
  await Effect.runPromise(Fiber.interrupt(fiber))
  assert.deepStrictEqual(done, ["look"])
})

it("a result waits for a busy branch even if an earlier result has given up waiting", async () => {
  const order: Array<string> = []
  const note = (name: string) => Effect.sync(() => order.push(name))
  const steps = Effect.forEach(["first", "second"], (name) => Effect.andThen(step(0), note(name)))
  const busy = Effect.andThen(Effect.replicateEffect(Effect.yieldNow, 1_500), note("busy"))
  await Effect.runPromise(Session.run(Effect.all([steps, busy], { concurrency: 2 }), { id: "s", log: Log.memory() }))
  assert.deepStrictEqual(order, ["first", "busy", "second"])
})
