/**
 * A nested program and the value of a handle are not runs of the program, but they may race with its runs.
 */
import { assert, it } from "@effect/vitest"
import { Fanout, Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { setImmediate } from "node:timers/promises"
import { prng } from "../../support.ts"
import { runProcess, wrapLog } from "../process.ts"
import { read, step } from "../replays.ts"

const isAlways = async (expected: unknown, program: Effect.Effect<unknown, unknown>) => {
  const log = Log.memory()
  for (const time of ["first", "second", "third"])
    assert.deepStrictEqual((await runProcess(Session.run(program, { id: "s", log }))).exit, expected, time)
}
const nested = (name: string, millis: number, log: Log.Log) =>
  Session.run(Effect.as(step(millis), name), { id: name, log })

it("the same nested program wins a race on replay", () => {
  const log = Log.memory()
  return isAlways(Exit.succeed("fast"), Effect.raceFirst(nested("slow", 20, log), nested("fast", 10, log)))
})

it("a nested program interrupted by a failure adds no defect on replay", () => {
  const failing = Effect.andThen(step(10), Effect.fail("sold out"))
  const both = Effect.all([nested("slow", 20, Log.memory()), failing], { concurrency: 2 })
  return isAlways(Exit.fail("sold out"), both)
})

it("the value of a handle wins or loses a race as it did before, however long each write to the log takes", async () => {
  const race = Effect.flatMap(Fanout.start(read(Effect.sleep(10))), ({ value }) =>
    Effect.raceFirst(Effect.as(value, "value"), Effect.as(step(10), "step"))
  )
  for (let seed = 0; seed < 60; seed++) {
    const random = prng(seed)
    const write = Effect.promise(async () => {
      for (let turns = random.pick([1, 4, 12]); turns > 0; turns--) await setImmediate()
    })
    const run = Session.run(Effect.scoped(race), { id: "s", log: wrapLog(Log.memory(), () => ({ flush: write })) })
    const { exit } = await runProcess(run, undefined, 100)
    assert.deepStrictEqual((await runProcess(run, undefined, 100)).exit, exit, `seed ${seed}`)
  }
})

it("a nested program that loses a race is stopped for good only after the log has stored the winner", async () => {
  const unavailable = new Log.LogError({ reason: new Log.Unavailable({ cause: "offline" }) })
  for (let ticks = 0; ticks < 6; ticks++) {
    const [memory, own] = [Log.memory(), Log.memory()]
    let left = ticks
    const failing = wrapLog(memory, ({ append }) => ({
      append: (tick) => {
        if (left-- > 0) append(tick)
      },
      flush: Effect.suspend(() => (left < 0 ? Effect.fail(unavailable) : Effect.void))
    }))
    const race = Effect.raceFirst(nested("slow", 20, own), nested("fast", 10, own))
    await runProcess(Session.run(race, { id: "s", log: failing }))
    const { exit } = await runProcess(Session.run(race, { id: "s", log: memory }))
    assert.deepStrictEqual(Exit.asVoid(exit!), Exit.void, `after ${ticks} ticks`)
  }
})

it("a replay delivers the value of a handle whose scope closed just as its call succeeded", () => {
  const log = Log.memory()
  const value = Effect.flatMap(Fanout.start(read(Effect.sleep(10))), ({ value }) => value)
  const program = Effect.andThen(Effect.forkChild(value), nested("beside", 10, log))
  return isAlways(Exit.succeed("beside"), Effect.scoped(program))
})
