/** A hotel whose service misbehaves on request, and helpers that run sessions and workers in virtual time. */
import { Contract, Fanout, Inbox, type Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { untilQuiet } from "../support.ts"

/** Lets seconds pass one by one, so that the fibers of each can finish. */
export const pass = (seconds: number, step = 1) =>
  Effect.replicateEffect(Effect.andThen(untilQuiet, TestClock.adjust(step * 1_000)), Math.ceil(seconds / step), {
    discard: true
  }).pipe(Effect.andThen(untilQuiet))

/** Runs a program to its end, however it ends. */
export const play = <A, E, R>(
  log: Log.Log,
  program: Effect.Effect<A, E, R>,
  options: Partial<Session.ProgramOptions> = {}
) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(Session.run(program, { id: "s", log, ifRunning: "takeOver", ...options }))
    for (let i = 0; i < 1_000 && fiber.pollUnsafe() === undefined; i++) yield* pass(0.1, 0.1)
    return yield* Fiber.await(fiber)
  })

export const all = ["approval", "question", "doubt", "undo", "error"] as const

export const open = (log: Log.Log) => Effect.map(Inbox.list(log, { kinds: all }), ({ items }) => items)
export const closed = (log: Log.Log) => Effect.map(Inbox.list(log, { kinds: all, closed: true }), ({ items }) => items)
export const summary = (log: Log.Log) =>
  Effect.map(open(log), (items) => items.map(({ kind, owner, tool }) => `${kind} ${tool} ${owner}`))

export const soldOut = Plan.effect(Effect.delay(Effect.fail("sold out"), 10), Contract.readOnly)

/** The first `failures` undos fail. Each undo takes `millis`. */
export const hotel = (
  failures: number,
  { millis = 0, name = "hotel", resource = undefined as string | undefined } = {}
) => {
  const world = { rooms: new Set<number>(), undos: [] as Array<unknown>, failures }
  const tool = Tool.make(name, {
    parameters: Schema.Struct({ room: Schema.Number }),
    success: Schema.Date,
    contract: Contract.make({ effect: "additive", ...(resource === undefined ? {} : { resource }) }),
    handler: ({ room }) => Effect.sync(() => (world.rooms.add(room), new Date(7))),
    compensate: ({ params, value }) =>
      Effect.gen(function* () {
        if (world.undos.push(value) <= world.failures) return yield* Effect.fail("403")
        yield* Effect.sleep(millis)
        world.rooms.delete(params.room)
      })
  })
  const plan = Plan.atomic(Plan.all({ hotel: Plan.call(tool, { room: 1 }), car: soldOut }))
  return { world, tool, plan, trip: Effect.ignore(Fanout.run(plan)) }
}
