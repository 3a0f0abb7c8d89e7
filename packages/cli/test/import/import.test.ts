/**
 * Every snapshot that a release has written is imported, and continues as it did under that release's `resume`.
 */
import { describe, expect, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Fanout, Log, PlanDocument, Report, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { casesFor as oldCasesFor } from "../../../core/test/legacy/cases.ts"
import { documentOf, toolsFor } from "../../../core/test/legacy/world.ts"
import { toolsFor as tripToolsFor } from "../../../agent/test/legacy/trip.ts"
import { ticksOfAgent, ticksOfFanout, promptOf } from "../../src/internal/snapshots/ticks.ts"
import { agentEndOf, agentsFor, casesFor, replyOf, stage } from "./cases.ts"
import { readJson, readLines } from "./files.ts"

/** Skips the file and the database, which `live/import.test.ts` covers. */
const imported = Effect.fnUntraced(function* (file: any) {
  const isAgent = "history" in file
  const home = { log: Log.memory(), id: (isAgent ? file.snapshot : file).snapshot as string }
  const { append } = yield* home.log.open(home.id)
  for (const tick of isAgent ? ticksOfAgent(file) : ticksOfFanout(file)) append(tick as never)
  return home
})

/** Gives one reply for each run of the job, until it has ended. */
const finish = Effect.fnUntraced(function* (
  job: Effect.Effect<unknown, unknown>,
  snapshot: unknown,
  firstRound: number
) {
  const home = yield* imported(snapshot)
  for (let round = firstRound; ; round++) {
    const { answer, id } = replyOf(yield* Session.questions(home.log, home.id), round)
    yield* answer === undefined ? Session.deny(home.log, home.id, id) : Session.answer(home.log, home.id, id, answer)
    const { end, isSuspended } = yield* stage(Session.run(job, home))
    if (isSuspended !== true) return end
  }
})

describe.each([
  ["7669f81", readLines("../../../core/test/legacy/golden/7669f81.ndjson")],
  ["0.12", readLines("golden/0.12.0/seeded.ndjson")]
])("seeded plans of %s", (_, runs) => {
  it.effect.each(runs)("plan $seed ends with the same effects, keys and outcomes", (run) =>
    Effect.gen(function* () {
      const ledger = [...run.before]
      const { plan } = yield* PlanDocument.decode(documentOf(run.seed), toolsFor(ledger))
      const end = yield* finish(Fanout.run(plan), run.snapshot, run.round ?? run.seed)
      expect({ end, ledger }).toEqual({ end: run.end, ledger: [...run.before, ...run.after] })
    })
  )
})

describe("a snapshot of 0.12", () => {
  const runs = readLines("golden/0.12.0/cases.ndjson")
  const named = (name: string) => runs.find((run) => run.name === name)
  const special = ["unknownAgreement", "budgetOfWaitingCall"]
  const continueCase = Effect.fnUntraced(function* ({ name, round, snapshot }: any) {
    const after: Array<string> = []
    const { options: { authorize } = {}, plan } = casesFor(after)[name]!
    return { end: yield* finish(Fanout.run(plan, authorize ? { authorize } : {}), snapshot, round), after }
  })

  it.effect.each(runs.filter(({ name }) => !special.includes(name)))("continues with its $name", (run) =>
    Effect.map(continueCase(run), (result) => expect(result).toEqual({ end: run.end, after: run.after }))
  )

  // 0.12 charged the call a second time, and so refused to continue it
  it.effect("keeps the budget that a waiting call has used", () =>
    Effect.map(continueCase(named("budgetOfWaitingCall")), (result) => {
      const { after, end } = named("budgetOfWaitingCall")
      expect(result).toEqual({ after, end: { ...end, calls: ["/0 Failed  committed", "/1 Skipped "] } })
    })
  )

  it("is refused if only the function of a quorum can compare its results", () => {
    expect(() => ticksOfFanout(named("unknownAgreement").snapshot)).toThrow("only its function agree can compare them")
  })

  it.effect("hides its results from readers, who still see the later ones", () =>
    Effect.gen(function* () {
      const { snapshot } = named("secret")
      const home = yield* imported(snapshot)
      const read = Effect.all([Session.journal(home.log, home.id), Session.runs(home.log, home.id)])
      expect(JSON.stringify(yield* read)).not.toContain("token-secret")
      yield* Session.answer(home.log, home.id, snapshot.questions[0].id, true)
      yield* Session.run(Fanout.run(casesFor([])["secret"]!.plan), home)
      const [journal, [run]] = yield* read
      expect(JSON.stringify([journal, run])).not.toContain("token-secret")
      expect(run!.report.calls.map(({ value }) => value)).toEqual(["<redacted>", { token: "<redacted>" }])
    })
  )

  it.effect("keeps the secrets of parameters from readers, and those of results from the report", () =>
    Effect.gen(function* () {
      const { snapshot } = named("secret")
      const home = yield* imported(snapshot)
      expect(JSON.stringify(yield* Session.journal(home.log, home.id))).not.toContain("password-secret")
      yield* Session.answer(home.log, home.id, snapshot.questions[0].id, true)
      const { plan } = casesFor([])["secret"]!
      const report = yield* Session.run(
        Effect.flatMap(Fanout.start(plan), ({ report }) => report),
        home
      )
      expect(JSON.stringify(Report.toJson(report))).not.toContain("-secret")
    })
  )
})

describe("a snapshot of 7669f81", () => {
  const snapshots = readJson("../../../core/test/legacy/golden/7669f81.json")
  const trip = { book: "book done", pay: "pay done" }

  it.effect.each([
    ["trip", "trip", trip, ["pay"]],
    ["budget", "trip", trip, ["pay"]],
    ["signed", "trip", trip, ["pay"]],
    ["room", "room", { book: "book done", room: 7 }, []],
    ["afterChildRead", "afterChildRead", { outer: 7 }, []]
  ] as const)("continues the case %s", ([name, plan, value, after]) =>
    Effect.gen(function* () {
      const ledger: Array<string> = []
      const job = Fanout.run<unknown, unknown, never, unknown>(oldCasesFor(ledger)[plan])
      expect([yield* finish(job, snapshots[name], 7), ledger]).toEqual([{ value }, after])
    })
  )

  const wrongForms = ["with its runId", "with another runId", "in a session"]

  it.effect.each(wrongForms)("starts no call %s, and still continues without", (form) =>
    Effect.gen(function* () {
      const ledger: Array<string> = []
      const { trip: plan } = oldCasesFor(ledger)
      const home = yield* imported(snapshots.trip)
      yield* Session.answer(home.log, home.id, "r/pay?approval", true)
      const job: Effect.Effect<unknown, unknown> =
        form === "in a session"
          ? Effect.scoped(Effect.flatMap(Session.make(), (session) => session.fanout(plan)))
          : Fanout.run(plan, { runId: form === "with its runId" ? "r" : "another" })
      const error = yield* Effect.flip(Session.run(job, home))
      expect([error, ledger]).toMatchObject([
        { _tag: "Diverged", message: expect.stringContaining("without a runId") },
        []
      ])
      expect([yield* Session.run(Fanout.run(plan), home), ledger]).toEqual([trip, ["pay"]])
    })
  )
})

describe("the state of an agent", () => {
  const approved = Effect.fnUntraced(function* (state: any) {
    const home = yield* imported(state)
    yield* Session.answer(home.log, home.id, state.snapshot.questions[0].id, true)
    return home
  })

  it.effect.each(readLines("golden/0.12.0/agents.ndjson"))(
    "of 0.12 continues with its $name",
    ({ after, end, name, state }) =>
      Effect.gen(function* () {
        const ledger: Array<string> = []
        const { model, options } = agentsFor(ledger)[name as "lastTurns"]
        const job = Effect.provide(Agent.run({ ...options, prompt: promptOf(state) as never }), model)
        const home = yield* approved(state)
        expect([agentEndOf(yield* Session.run(job, home)), ledger]).toEqual([end, after])
        // the finished job replays
        expect([agentEndOf(yield* Session.run(job, home)), ledger]).toEqual([end, after])
      })
  )

  it.effect.each(["legacy/7669f81.json", "golden/0.11.0/suspendedState.json"])("in %s repeats no call", (file) =>
    Effect.gen(function* () {
      const ledger: Array<string> = []
      const job = Agent.run({ prompt: "Rome, please", tools: tripToolsFor(ledger) })
      const end = yield* Session.run(job, yield* approved(readJson(`../../../agent/test/${file}`)))
      expect([end._tag, end.turns, ledger]).toEqual(["Answered", 2, ["pay"]])
      const results: Array<any> = end.history.content.flatMap((message) =>
        message.role === "tool" ? message.content : []
      )
      expect(results.sort((a, b) => a.id.localeCompare(b.id))).toMatchObject([
        { result: "book Rome" },
        { result: "pay Rome" },
        { result: { outcome: "Refused" } }
      ])
    }).pipe(Effect.provide(ScriptedModel.layer(["Done."])))
  )

  it.effect("hides the results of its tools from readers, but not the model's response", () =>
    Effect.gen(function* () {
      const { state } = readLines("golden/0.12.0/agents.ndjson").find(({ name }) => name === "secretResult")
      const { id, log } = yield* imported(state)
      const runs = JSON.stringify(yield* Session.runs(log, id))
      expect([runs.includes("token-secret"), runs.includes("tool-calls")]).toEqual([false, true])
    })
  )

  it.effect("is refused under another prompt, before any call starts", () =>
    Effect.gen(function* () {
      const ledger: Array<string> = []
      const [{ state }] = readLines("golden/0.12.0/agents.ndjson")
      const { model, options } = agentsFor(ledger).severalTurns
      const error = yield* Effect.flip(Session.run(Effect.provide(Agent.run(options), model), yield* approved(state)))
      expect([error.message, ledger]).toEqual([expect.stringContaining("this session began with the prompt"), []])
    })
  )
})
