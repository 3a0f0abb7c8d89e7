/** A runner leaves, as in a deploy, while an undo of its job finds its service away. */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Inbox, Tool } from "@toolscope/core"
import { Effect, Latch, Schedule, Schema } from "effect"
import { Program, Runner } from "../../src/index.ts"
import { onRunner } from "./checkout.ts"
import { newFile } from "./files.ts"

const Job = Program.make("Job", { input: Schema.Void, success: Schema.String })

it.live(
  "the next runner repeats that undo, and the job finishes without an alert",
  () =>
    Effect.gen(function* () {
      const hotel = { isDown: true, rooms: 0 }
      const undoHasBegun = Latch.makeUnsafe()
      const loseAnswer = Effect.delay(Effect.fail({ status: 504 }), 500)
      const Book = Tool.make("book", {
        contract: Contract.request(),
        handler: () => Effect.sync(() => ++hotel.rooms),
        compensate: () =>
          hotel.isDown ? Effect.andThen(undoHasBegun.open, loseAnswer) : Effect.sync(() => (hotel.rooms = 0))
      })
      const code = Fanout.atomic(Effect.andThen(Fanout.call(Book), Effect.fail("declined" as const))).pipe(
        Fanout.unwrap,
        Effect.catch((error) => (error === "declined" ? Effect.succeed(error) : Effect.die(error)))
      )
      const withRunner = onRunner(
        Job.layer(() => code),
        yield* newFile
      )
      yield* withRunner(Effect.andThen(Job.start("job", undefined), undoHasBegun.await))

      hotel.isDown = false
      yield* withRunner(
        Effect.gen(function* () {
          const end = yield* Effect.repeat(Job.status("job"), {
            until: (job) => job?._tag === "Succeeded" || job?._tag === "AwaitsOperator",
            schedule: Schedule.spaced(200)
          })
          const { items } = yield* Inbox.list((yield* Runner.Runner).log)
          assert.deepStrictEqual([end?._tag, hotel.rooms, items], ["Succeeded", 0, []])
        })
      )
    }),
  60_000
)
