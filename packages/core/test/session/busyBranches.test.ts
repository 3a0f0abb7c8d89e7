/**
 * A branch that computes for long yields to the scheduler. A replay delivers results sooner than the first run did, so
 * another branch could overtake it and take its numbers.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { setImmediate } from "node:timers/promises"
import { dyingLog, runProcess } from "./process.ts"
import { act } from "./replays.ts"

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

/** Each of these keeps a fiber busy for about `turns` turns of the event loop. */
const workloads: Record<string, (turns: number) => Effect.Effect<unknown>> = {
  "a long loop": (turns) => Effect.whileLoop({ while: countdown(2_048 * turns), body: nothing, step: () => {} }),
  "explicit yields": (turns) => Effect.replicateEffect(Effect.yieldNow, turns)
}
const nothing = () => Effect.sync(() => {})
const countdown = (left: number) => () => left-- > 0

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
          const program = whole(Effect.all([branch("a", 0, 60), branch("b", 45, 30)], { concurrency: 2 }))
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

    /** Requests some results, forks a commit, and computes before its own commit. Both runs must see the same names. */
    const forksAfter = async (earlier: Effect.Effect<unknown, unknown>, operations: number) => {
      const [memory, seen] = [Log.memory(), [] as Array<string>]
      const commit = (name: string) => each(Commit.run(Effect.succeed(name)))
      const program = Effect.gen(function* () {
        yield* earlier
        const child = yield* Effect.forkChild(commit("child"))
        for (let left = operations; left > 0; left--) yield* nothing()
        seen.push([yield* commit("parent"), yield* Fiber.join(child)].join())
        return yield* Effect.never
      })
      for (const count of [1, 2])
        await runProcess(Session.run(whole(program), { id: "s", log: memory }), () => seen.length < count)
      assert.deepStrictEqual(seen, ["parent,child", "parent,child"])
    }

    it("if a replay of many results would use up the time slice of a fiber", async () => {
      for (let results = 0; results < 200; results += 10)
        await forksAfter(Effect.replicateEffect(each(Commit.run(Effect.void)), results), 200)
    })

    it("if a computation ends close to the end of a time slice", async () => {
      const slow = each(Commit.run(Effect.promise(() => setImmediate())))
      for (let operations = 1_950; operations < 2_050; operations += 5) await forksAfter(slow, operations)
    })
  })

it("a result reaches a branch even if a sibling keeps polling for it", async () => {
  const { commit } = service()
  let result: string | undefined
  const poll = Effect.repeat(Effect.yieldNow, { until: () => result !== undefined })
  const both = Effect.all([Effect.map(commit("a"), (name) => (result = name)), poll], { concurrency: 2 })
  await Effect.runPromise(Session.run(inCall(both), { id: "s" }))
  assert.strictEqual(result, "a")
})

it("a stop starts no call in a branch whose result is held back", async () => {
  const done: Array<string> = []
  const calls = Effect.forEach(["look", "pay"], (name) => Fanout.run(act(done, name)))
  const program = Effect.all([calls, Effect.forever(Effect.yieldNow)], { concurrency: 2 })
  const fiber = Effect.runFork(Session.run(program, { id: "s" }))
  for (let turn = 0; turn < 20; turn++) await setImmediate()
  await Effect.runPromise(Fiber.interrupt(fiber))
  assert.deepStrictEqual(done, ["look"])
})
