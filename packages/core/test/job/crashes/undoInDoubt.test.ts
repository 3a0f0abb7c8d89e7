/**
 * An effect stays in doubt once its undo has begun, however often the process dies.
 */
import { assert, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { ok } from "../../support.ts"
import { dyingLog, runProcess } from "../process.ts"

it("a child's effect stays in doubt once its caller has begun to undo it", async () => {
  const booked = new Set<string>()
  const memory = Log.memory()
  // the first process dies in the handler's own commit, and the second one in the undo of the child's effect
  for (const ticks of [7, 8, Infinity]) {
    const { isAlive, log } = dyingLog(memory, ticks)
    const request = (change: () => unknown) =>
      Effect.suspend(() => (isAlive() ? Effect.andThen(Effect.sync(change), Effect.sleep(7)) : Effect.never))
    const compensate = ({ key }: Contract.Done) => request(() => booked.delete(key))
    const book = (key: string) => request(() => booked.add(key))
    const marked = { effect: "additive", commit: "marked" } as const
    const Book = Tool.make("book", {
      contract: Contract.make({ ...marked, compensate }),
      handler: () => Commit.run(book)
    })
    const handler = Effect.all([Effect.sleep(4), Fanout.run(Plan.call(Book)), Commit.run(book, { compensate })])
    const caller = Plan.effect(handler, Contract.make({ ...marked, compensate: "atCommit" }))
    const plan = Plan.quorum(1, [caller, ok(1, ticks === Infinity ? 1 : 100)])
    await runProcess(Session.run(Fanout.run(plan), { id: "s", log, tools: [Book] }), isAlive)
  }
  const { effects } = Effect.runSync(Session.runs(memory, "s"))[0]!.report.calls[0]!
  assert.isNotEmpty(effects)
  assert.deepStrictEqual(
    effects.filter(({ key, state }) => state === "committed" && !booked.has(key)),
    []
  )
})
