import { assert, it } from "@effect/vitest"
import { Attempt, Commit, Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { hangs, no, ok } from "../../support.ts"
import { afterEveryCrash, play, type World } from "../everyCrash.ts"
import { runProcess } from "../process.ts"
import { withoutLateRequests } from "../../lateRequests.ts"

it("finishes the undo of an orphan in a child run, even if its caller is stopped and the process dies again", async () => {
  const log = Log.memory()
  const undos: Array<string> = []
  const Book = Tool.make("book", {
    contract: Contract.compensable({
      compensate: () =>
        Effect.gen(function* () {
          undos.push("began")
          yield* Effect.sleep(50)
          undos.push("ended")
        })
    }),
    handler: () => Effect.sleep(100)
  })
  const plan = Plan.all({
    agent: Plan.effect(Fanout.run(Plan.call(Book, {})), Contract.make({ effect: "additive", commit: "marked" })),
    check: Plan.effect(Effect.delay(Effect.fail("no"), 20), Contract.readOnly)
  })
  const trip = withoutLateRequests(
    Session.run(Fanout.run(plan), { id: "s", log, tools: [Book], ifRunning: "takeOver" })
  )
  const diesAfter = (millis: number) => {
    let isAlive = true
    const dies = Effect.map(Effect.sleep(millis), () => (isAlive = false))
    return runProcess(Effect.andThen(Effect.forkChild(dies), trip), () => isAlive)
  }
  await diesAfter(10)
  await diesAfter(30)
  assert.deepStrictEqual(undos, ["began"])
  await runProcess(trip)
  assert.deepStrictEqual(undos, ["began", "began", "ended"])
  const [run] = await Effect.runPromise(Session.runs(log, "s"))
  assert.strictEqual(run!.report.calls[0]!.outcome, "Cancelled")
})

it("starts no other call before it has undone the atomic of a child run that cannot continue", async () => {
  const program = ({ act, reserve }: World) => {
    const child = Fanout.run(Plan.atomic(Plan.all([reserve, no("no", 20)])))
    const agent = Plan.settled(Plan.effect(child, Contract.irreversible))
    return Fanout.run(Plan.all([agent, Plan.effect(act("next"), Contract.irreversible)]), { concurrency: 1 })
  }
  assert.deepStrictEqual((await play(program, [3])).done, ["reserve", "undo reserve", "next"])
})

const atCommit = { effect: "additive", commit: "marked", compensate: "atCommit" } as const

it("reports an effect as compensated if a child run has undone it after two attempts", async () => {
  const program = ({ reserve }: World) => {
    const failsOnce = Effect.flatMap(Attempt.current, ({ attempt }) =>
      attempt === 1 ? Effect.fail("busy") : Effect.void
    )
    const handler = Effect.andThen(Fanout.run(reserve), failsOnce)
    const retried = Plan.effect(handler, Contract.make({ ...atCommit, repeat: "keyed" }), { retry: Schedule.recurs(1) })
    const child = Fanout.run(Plan.atomic(Plan.all([retried, no("no", 10)])))
    return Fanout.run(Plan.effect(Effect.andThen(Effect.ignore(child), Effect.sleep(10)), Contract.irreversible))
  }
  // the process dies after the undo, and before the child run reports to its caller
  const { done, runs } = await play(program, [15])
  assert.deepStrictEqual(done, ["reserve", "reserve", "undo reserve"])
  assert.deepStrictEqual(
    runs[0]!.report.calls[0]!.effects.map(({ state }) => state),
    ["unknown", "compensated"]
  )
})

it("does not repeat an undo that a child run has finished after it reported to its caller", async () => {
  const program = ({ reserve }: World) => {
    const deaf = Effect.andThen(Fanout.run(reserve), Effect.uninterruptible(Effect.sleep(30)))
    const discarded = Plan.atomic(Plan.all([Plan.effect(deaf, Contract.make(atCommit)), no("no", 10)]))
    const agent = Plan.effect(Effect.ignore(Fanout.run(discarded, { drain: 0 })), Contract.make(atCommit))
    const run = Fanout.run(Plan.atomic(Plan.all([agent, no("late", 100)])))
    return Effect.andThen(Effect.ignore(run), Effect.sleep(50))
  }
  // the process dies after the late undo, and before the outer atomic fails
  assert.deepStrictEqual((await play(program, [14])).done, ["reserve", "undo reserve"])
})

it("a stopped caller keeps its own effect when it undoes the atomic of its child run after a crash", () =>
  afterEveryCrash(
    ({ act, book }) => {
      const contract = Contract.make({
        effect: "additive",
        commit: "marked",
        repeat: "keyed",
        compensate: () => act("undo own")
      })
      const handler = Effect.andThen(
        Commit.run(act("own")),
        Fanout.run(Plan.atomic(Plan.all([book("inner"), hangs()])))
      )
      return Fanout.run(Plan.quorum(1, [Plan.effect(handler, contract), ok(1, 10)]))
    },
    ({ done }) => done.includes("undo own"),
    false
  ))
