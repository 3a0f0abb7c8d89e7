/**
 * A fiber or a finalizer may outlive its program, for example in a scope that was opened around `Session.run`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Fanout, Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type { Json } from "effect/Schema"
import type { Scope } from "effect/Scope"
import { runProcess, wrapLog } from "./process.ts"
import { act, ask, step } from "./replays.ts"

type Task = Effect.Effect<unknown>

describe("a program keeps its result and its status, even if it is outlived by", () => {
  const leftovers: Record<string, (mail: Task) => Effect.Effect<unknown, never, Scope>> = {
    "a finalizer": (mail) => Effect.addFinalizer(() => mail),
    "a fiber that runs a plan": (mail) => Effect.forkScoped(Effect.delay(mail, 50)),
    "a fiber that keeps pausing": (mail) => Effect.forkScoped(Effect.andThen(mail, Effect.forever(Effect.sleep(20))))
  }
  for (const [name, leave] of Object.entries(leftovers))
    it(name, async () => {
      const [log, done] = [Log.memory(), [] as Array<string>]
      const program = Effect.as(Effect.andThen(leave(Effect.orDie(Fanout.run(act(done, "mail")))), step(10)), "booked")
      const service = Effect.scoped(Effect.tap(Session.run(program, { id: "s", log }), Effect.sleep(100)))
      for (const time of ["first", "second", "third"]) {
        assert.deepStrictEqual((await runProcess(service)).exit, Exit.succeed("booked"), time)
        assert.strictEqual(Effect.runSync(Session.status(log, "s")), "succeeded", time)
        assert.deepStrictEqual(done, ["mail"], time)
      }
    })
})

it("the log stores no pause that begins after its program has ended", async () => {
  const log = Log.memory()
  const program = Effect.andThen(Effect.forkScoped(Effect.forever(Effect.sleep(20))), step(10))
  const sizeAfter = (millis: number) => Effect.delay(log.read("s"), millis).pipe(Effect.map(({ length }) => length))
  const sizes = Effect.andThen(Session.run(program, { id: "s", log }), Effect.all([sizeAfter(50), sizeAfter(100)]))
  const { exit } = await runProcess(Effect.scoped(sizes))
  assert(exit?._tag === "Success")
  assert.strictEqual(exit.value[1], exit.value[0])
})

describe("if a detached fiber asks a question", () => {
  const program = Effect.flatMap(Effect.forkDetach(Fanout.run(ask("sure?"))), Fiber.await)
  /** Runs the program on a log that stores its ticks only in a slow flush. */
  const runWith = async (store: (hasQuestion: boolean) => Effect.Effect<void, Log.LogError>) => {
    const memory = Log.memory()
    const ticks: Array<Json> = []
    const log = wrapLog(memory, (opened) => ({
      append: (tick) => void ticks.push(tick),
      flush: Effect.suspend(() => store(JSON.stringify(ticks).includes("sure?"))).pipe(
        Effect.map(() => ticks.splice(0).forEach(opened.append)),
        Effect.delay(10)
      )
    }))
    const ended = Effect.all([Effect.flip(Session.run(program, { id: "s", log })), Session.questions(log, "s")])
    return (await runProcess(Effect.map(ended, ([{ _tag }, { length }]) => [_tag, length]))).exit
  }

  it("the log holds the question before the program is suspended", async () => {
    assert.deepStrictEqual(await runWith(() => Effect.void), Exit.succeed(["Suspended", 1]))
  })

  it("the program fails if the log cannot store the question", async () => {
    const full = Effect.fail(new Log.LogError({ reason: new Log.Full({ cause: undefined }) }))
    const exit = await runWith((hasQuestion) => (hasQuestion ? full : Effect.void))
    assert.deepStrictEqual(exit, Exit.succeed(["LogError", 0]))
  })
})
