/**
 * Pictures of real runs. After a change, look at the files in `pictures/` before you commit them: `npx vitest … -u` writes them.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import { Svg, Trace } from "@toolscope/trace"
import { journalOf, mail, many, planner, question, searches, trip, undoFails } from "./runs.ts"
import { Commit, Contract, Fanout, Journal, Log, Plan, Question, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"

const draw = (events: Iterable<Trace.Event>): string => Trace.make(events).map(Svg.render).join("")

describe("draws", () => {
  const runs = {
    "searches, of which one is no longer needed": ["searches", searches],
    "a retry, a booking that is undone, and a handler with a plan of its own": ["../../../../docs/images/trip", trip],
    "a mail that may have been sent": ["mail", mail],
    "a question that waits for half an hour": ["question", question],
    "400 calls in 10 lanes": ["many", () => many(400)]
  } as const
  for (const [title, [name, run]] of Object.entries(runs))
    it(title, async () => {
      await expect(draw(await run())).toMatchFileSnapshot(`pictures/${name}.svg`)
    })
})

it("draws the same log in the same way, whatever the clock and the language of the reader", async () => {
  const events = await trip()
  assert.strictEqual(draw(events), draw(JSON.parse(JSON.stringify(events)) as typeof events))
})

describe("shows", () => {
  it("the real times of a read that an agent has started early", async () => {
    const events = await searches()
    const ended = events.find((event) => event.type === "attempt.ended" && event.result === "success")!
    const early = { startedAt: events[0]!.time - 700, endedAt: events[0]!.time - 450 }
    const [trace] = Trace.make(events.map((event) => (event === ended ? { ...event, early } : event)))
    const [fanout] = trace!.fanouts
    const lane = fanout!.rows.find(
      (row) => row.kind === "call" && "call" in ended && row.path === ended.call
    ) as Trace.Lane
    assert.deepStrictEqual(
      [fanout!.startedAt, lane.endedAt, ...lane.spans.map(({ from, to }) => [from, to])],
      [early.startedAt, early.endedAt, [early.startedAt, early.endedAt]]
    )
    assert.include(Svg.render(trace!), "started while the model was writing")
  })

  it("that a journal ends before its run", async () => {
    const events = await searches()
    const cut = events.slice(
      0,
      events.findIndex(({ type }) => type === "policy.decided")
    )
    const svg = draw(cut)
    assert.include(svg, "Not finished: the journal ends after 52 ms")
    assert.include(svg, "Nobody knows whether all calls have ended")
  })

  it("time in which no process ran", async () => {
    const events = await searches()
    const [opened, ...rest] = events
    const at = rest.findIndex(({ time }) => time > opened!.time)
    const later = rest.slice(at).map((event) => ({ ...event, time: event.time + 60_000 }))
    const resumed = { ...later[0]!, type: "fanout.resumed", time: opened!.time + 60_000 } as Trace.Event
    assert.include(draw([opened!, ...rest.slice(0, at), resumed, ...later]), "nothing recorded: no process ran (1 min)")
  })

  it("that a change could not be undone, instead of a sound run", async () => {
    const svg = draw(await undoFails())
    assert.include(svg, ">1 change could not be undone<")
    assert.notInclude(svg, "Nothing was left running")
  })

  it("how long stopped calls took, not how long the run went on after that", async () => {
    const svg = draw(
      await journalOf(
        Plan.all({
          first: Plan.firstSuccess({
            fast: Plan.effect(Effect.sleep(10), Contract.readOnly, { name: "fast" }),
            slow: Plan.effect(
              Effect.onInterrupt(Effect.never, () => Effect.sleep(30)),
              Contract.readOnly,
              { name: "slow" }
            )
          }),
          long: Plan.effect(Effect.sleep(900), Contract.readOnly, { name: "long" })
        })
      )
    )
    assert.include(svg, "stopped calls ended within 30 ms")
  })

  it("that a call left behind has not ended", async () => {
    const svg = draw(await mail())
    assert.include(svg, "waited 200 ms for stopped calls")
    assert.notInclude(svg, "stopped calls ended")
    assert.include(svg, ">did not end in time<")
  })

  it("every limit of the budget, with its exact amount", async () => {
    const budget = { calls: 1_234, wallClock: 60_000, costs: { usd: 0.0125, tokens: 128_500 } }
    const svg = draw(await journalOf(Plan.effect(Effect.void, Contract.readOnly), { budget }))
    for (const words of ["calls 1 of 1,234", "of 1 min", "usd 0 of 0.0125", "tokens 0 of 128,500"])
      assert.include(svg, words)
  })

  it("how many calls of a folded lane ran at the same time, and that their tools differ", async () => {
    const calls = Array.from({ length: 400 }, (_, i) =>
      Plan.effect(Effect.sleep(5), Contract.readOnly, { name: `tool${i}` })
    )
    const svg = draw(await journalOf(Plan.all(calls), { concurrency: 2 }))
    assert.deepStrictEqual([...svg.match(/up to \d+ of 400/g)!], ["up to 2 of 400"])
    assert.include(svg, ">various tools × 400<")
  })

  it("a plan that is a single call", async () => {
    const svg = draw(await journalOf(Plan.effect(Effect.succeed(1), Contract.readOnly, { name: "ping" })))
    assert.include(svg, ">ping</tspan>")
  })
})

it("lets no time run backwards if the clock was set back between two fan-outs", async () => {
  const events = await planner()
  const third = events.findIndex((event) => event.type === "fanout.opened" && event.epoch === 3)
  const setBack = events.map((event, i) => (i < third ? event : { ...event, time: event.time - 5_000 }))
  assert.deepStrictEqual(Trace.make(setBack), Trace.make(events))
})

it("leaves no time of a call blank, wherever its journal ends", async () => {
  for (const run of [searches, trip, mail, question, undoFails, planner, () => many(40)]) {
    const events = await run()
    for (let end = 1; end <= events.length; end++)
      for (const { fanouts } of Trace.make(events.slice(0, end)))
        for (const { lastAt, rows } of fanouts)
          for (const row of rows) {
            if (row.kind === "policy" || row.spans.length === 0) continue
            const { endedAt = lastAt, path, spans } = row
            // a call that has answered, or was undone, may wait for others
            const holes = spans.filter(
              ({ kind, result, to }, i) =>
                kind !== "undo" && result !== "success" && to < (spans[i + 1]?.from ?? Math.min(endedAt, lastAt))
            )
            assert.deepStrictEqual(holes, [], `${path} after event ${end} of ${events.length}`)
          }
  }
})

it.effect("does not draw a handover as a wait for an answer", () =>
  Effect.gen(function* () {
    const journal = Journal.memory()
    const program = Fanout.run(Plan.all({ mail: Plan.effect(Effect.sleep(900), Contract.irreversible) }))
    const run = Session.run(program, { id: "trip", log: Log.memory(), onInterrupt: "handOver", drain: 50 }).pipe(
      Effect.provideService(Journal.Current, journal)
    )
    const first = yield* Effect.forkChild(run)
    yield* TestClock.adjust(10)
    yield* Effect.forkChild(Fiber.interrupt(first))
    yield* TestClock.adjust("1 minute")
    assert.include(draw(journal.events), ">Waits for its next owner<")
    yield* Effect.exit(run)
    assert.notInclude(draw(journal.events), "waits for an answer")
    assert.include(draw(journal.events), "no process ran")
  })
)

it("does not count a change as in doubt once it has been undone", async () => {
  const contract = Contract.make({ effect: "additive", commit: "marked", compensate: () => Effect.void })
  const book = Plan.effect(Commit.run(Effect.uninterruptible(Effect.sleep(900))), contract)
  const fails = Plan.effect(Effect.delay(Effect.fail("no"), 10), Contract.readOnly)
  const events = await journalOf(Plan.atomic(Plan.all({ book, fails })), { drain: 50 })
  assert.include(
    draw(
      events.slice(
        0,
        events.findIndex(({ type }) => type === "response.late")
      )
    ),
    "1 change in doubt"
  )
  assert.include(draw(events), "1 change undone")
  assert.notInclude(draw(events), "in doubt")
})

it("does not call a run sound if a failed call may have changed something", async () => {
  const svg = draw(await journalOf(Plan.effect(Effect.fail("connection reset"), Contract.irreversible)))
  assert.include(svg, "1 change in doubt; Check 1 call before you repeat it")
})

it("asks for no check if the outer plan has undone the unknown call of a child run", async () => {
  const book = Plan.effect(Effect.never, Contract.compensable({ compensate: () => Effect.void }))
  const agent = Plan.effect(Fanout.run(Plan.all({ book })), Contract.compensable({ compensate: "atCommit" }))
  const fails = Plan.effect(Effect.delay(Effect.fail("no"), 10), Contract.readOnly)
  const svg = draw(await journalOf(Plan.atomic(Plan.all({ agent, fails }))))
  assert.include(svg, "1 unknown; 1 change undone; Nothing was left running")
})

it.effect("ends the calls of a suspended child run with their caller, if the session is stopped", () =>
  Effect.gen(function* () {
    const [log, journal] = [Log.memory(), Journal.memory()]
    const room = Plan.effect(Question.ask({ prompt: "Which room?", schema: Schema.Number }), Contract.readOnly)
    const program = Fanout.run(Plan.all({ agent: Plan.effect(Fanout.run(Plan.all({ room })), Contract.readOnly) }))
    for (const stop of [false, true])
      yield* Session.run(program, { id: "trip", log, stop }).pipe(
        Effect.provideService(Journal.Current, journal),
        Effect.exit
      )
    for (const events of [journal.events, yield* Session.journal(log, "trip")])
      assert.include(draw(events), "1 cancelled; 1 ended with caller; Nothing was left running")
  })
)

it.effect("does not draw the call of a child run as running while no process ran", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const child = Fanout.run(Plan.all({ search: Plan.effect(Effect.sleep(100), Contract.readOnly) }))
    // the next process must not run this handler again, so the child run never continues
    const program = Fanout.run(Plan.all({ agent: Plan.effect(child, Contract.irreversible) }))
    for (let i = 0; i < 2; i++) {
      const running = yield* Effect.forkChild(Session.run(program, { id: "s", log, onInterrupt: "handOver", drain: 0 }))
      yield* TestClock.adjust(10)
      running.interruptUnsafe()
      yield* TestClock.adjust("1 hour")
    }
    const [trace] = Trace.make(yield* Session.journal(log, "s"))
    const kinds = trace!.fanouts[0]!.rows.flatMap((row) =>
      row.kind === "call" ? [row.spans.map(({ kind }) => kind)] : []
    )
    assert.deepStrictEqual(kinds, [
      ["attempt", "gap"],
      ["attempt", "gap"]
    ])
  })
)
