/**
 * A fiber or a finalizer may outlive its program, for example in a scope that was opened around `Session.run`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Fanout, Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Scope } from "effect/Scope"
import { runProcess } from "./process.ts"
import { act, step } from "./replays.ts"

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
