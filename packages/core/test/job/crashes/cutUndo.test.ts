/**
 * A process may die after an undo has reached its service, and before the log has its end. The effect is then in doubt.
 */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { sample } from "../../../../../scripts/vitest/effort.ts"
import { no, ok } from "../../support.ts"
import { dyingLog, runProcess } from "../process.ts"

/** Each request changes the world at once, and answers after 7 ms. */
const toolOf = (booked: Set<string>, isAlive: () => boolean) => {
  const request = (change: () => unknown) =>
    Effect.suspend(() => (isAlive() ? Effect.andThen(Effect.sync(change), Effect.sleep(7)) : Effect.never))
  const book = Commit.run((key) => request(() => booked.add(key)))
  const compensate = ({ key }: Contract.Done) => request(() => booked.delete(key))
  const contract = Contract.make({ effect: "additive", commit: "marked", compensate })
  return Tool.make("book", { contract, handler: () => Effect.andThen(book, book) })
}

const children = {
  "an orphan": (book: Plan.Plan<unknown>) => book,
  "an atomic": (book: Plan.Plan<unknown>) => Plan.atomic(Plan.all([book, no("sold out", 1)]))
}

/** Returns the effects that the report calls committed, although they are gone. */
const play = async (child: keyof typeof children, hasTools: boolean, crashes: ReadonlyArray<number>) => {
  const booked = new Set<string>()
  const memory = Log.memory()
  for (const ticks of [...crashes, Infinity]) {
    const { isAlive, log } = dyingLog(memory, ticks)
    const Book = toolOf(booked, isAlive)
    const handler = Fanout.run(children[child](Plan.call(Book)))
    const caller = Plan.effect(handler, Contract.make({ effect: "additive", commit: "marked" }))
    const program = Fanout.run(Plan.quorum(1, [caller, ok(1, 10)]))
    await runProcess(Session.run(program, { id: "s", log, tools: hasTools ? [Book] : [] }), isAlive)
  }
  const { effects } = Effect.runSync(Session.runs(memory, "s"))[0]!.report.calls[0]!
  return effects.filter(({ key, state }) => state === "committed" && !booked.has(key))
}

for (const child of ["an orphan", "an atomic"] as const)
  for (const hasTools of [false, true])
    it(`a stopped caller reports no effect as committed if the undo of ${child} had begun (tools: ${hasTools})`, async () => {
      for (const first of sample([...Array(14).keys()], 3))
        for (let second = 0; second < 16; second++)
          assert.isEmpty(await play(child, hasTools, [first, second]), `crashes after ${first} and ${second} ticks`)
    })
