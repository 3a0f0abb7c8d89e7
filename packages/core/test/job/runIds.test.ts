/**
 * A run id that the program chooses never collides with a place that Toolscope generates.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { act, ask, finish, read, runOnce } from "./replays.ts"

it.effect("two runs with one run id give their child runs different question ids", () =>
  Effect.gen(function* () {
    const agent = (name: string) =>
      Plan.all({
        a: read(Effect.forEach([1, 2], (n) => Fanout.run(Plan.all({ x: ask(name + n) })), { concurrency: 2 }))
      })
    const program = Effect.forEach(["A", "B"], (name) => Fanout.run(agent(name), { runId: "job" }), { concurrency: 2 })
    const log = Log.memory()
    yield* runOnce(program, log)
    const prompts = (yield* Session.questions(log, "s")).map(({ prompt }) => prompt)
    const end = yield* finish(program, log)
    assert.sameMembers(prompts, ["A1", "A2", "B1", "B2"], JSON.stringify({ prompts, end }))
  })
)

for (const ids of [
  ["job", "job", "job~2"],
  ["s~1.1", "session"],
  ["s~pause1", "pause"]
])
  it.effect(`the run ids ${ids.join()} get their own results`, () =>
    Effect.gen(function* () {
      const program = Effect.forEach(ids, (runId, i) => {
        const plan = read(Effect.succeed(i))
        if (runId === "pause") return Effect.as(Effect.sleep(1), i)
        return runId === "session"
          ? Effect.scoped(Effect.flatMap(Session.make(), ({ fanout }) => fanout(plan)))
          : (Fanout.run(plan, { runId }) as Effect.Effect<number, unknown>)
      })
      const log = Log.memory()
      for (const _ of [1, 2])
        assert.deepStrictEqual(
          yield* runOnce(program, log),
          ids.map((_, i) => i)
        )
    })
  )

it.effect("the child runs of the run ids orders and orders/eu get their own results", () =>
  Effect.gen(function* () {
    const agent = (name: string) => read(Fanout.run(ask(name)))
    const program = Effect.all([
      Effect.map(Fanout.run(Plan.all({ eu: agent("first") }), { runId: "orders" }), (all) => all.eu),
      Fanout.run(agent("second"), { runId: "orders/eu" })
    ])
    assert.deepStrictEqual(yield* finish(program), ["first", "second"])
  })
)

it.effect("a run id may end in ~pause", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* finish(Fanout.run(ask("go"), { runId: "lunch~pause" })), "go")
  })
)

for (const runId of ["V1StGXR8-", "order~invalid"])
  it.effect(`parallel branches replay in their stored order if a run id is ${runId}`, () =>
    Effect.gen(function* () {
      const log = Log.memory()
      const branch = (runId: string, millis: number) =>
        Effect.andThen(Fanout.run(read(Effect.sleep(millis)), { runId }), Fanout.run(act([], runId)))
      const program = Effect.all([branch("slow", 2_000), branch(runId, 1_000)], { concurrency: 2 })
      for (const _ of [1, 2]) assert.deepStrictEqual(yield* runOnce(program, log), ["slow", runId])
    })
  )

it.effect("a run id that ends in ~message3 hides no message", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const program = Effect.gen(function* () {
      const session = yield* Session.make()
      yield* Fanout.run(ask("go"), { runId: "chat~message3" })
      return (yield* session.receive).map(({ content }) => content)
    }).pipe(Effect.scoped)
    yield* Session.send(log, "s", "hello")
    assert.deepStrictEqual(yield* finish(program, log), ["hello"])
  })
)

it.effect("the log of a tool named __proto__ can be read", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const tool = Tool.make("__proto__", { contract: Contract.readOnly, handler: () => Effect.succeed(1) })
    yield* runOnce(Fanout.run(Plan.call(tool)), log)
    const [stored] = yield* Session.runs(log, "s")
    assert.strictEqual(stored!.report.calls[0]!.contract.effect, "none")
  })
)

it.effect("the handle of the run bob does not list the questions of bob@example.com", () =>
  Effect.gen(function* () {
    const program = Effect.gen(function* () {
      const bob = yield* Fanout.start(ask("own"), { runId: "bob" })
      yield* Fanout.start(ask("other"), { runId: "bob@example.com" })
      return bob.questions().map(({ prompt }) => prompt)
    })
    assert.deepStrictEqual(yield* runOnce(Effect.scoped(program), Log.memory()), ["own"])
  })
)
