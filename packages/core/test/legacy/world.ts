/**
 * Tools and seeded plans that run under 7669f81 and under this release. `golden/record.ts` ran them under 7669f81.
 */
import { Commit, Contract, Fanout, PlanDocument, Question, Snapshot, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"

class Busy extends Schema.TaggedError<Busy>()("Busy", { n: Schema.Number }) {}

const parameters = Schema.Struct({ n: Schema.Number })
const ask = (prompt: string) => Question.ask({ prompt, schema: Schema.Number })

/** Every change, and every call that must not run twice, is a line of the ledger. */
export const toolsFor = (ledger: Array<string>) => {
  const write = (line: string) => Effect.sync(() => (ledger.push(line), line))
  const compensate = ({ key, value }: Contract.Done) => write(`undo ${key} of ${JSON.stringify(value)}`)
  const commit = (what: string) => Commit.run((key) => write(`${what} ${key}`))
  const common = { parameters, success: Schema.String, failure: Busy }
  const readOnly = { ...common, contract: Contract.readOnly }
  const undoable = { ...common, contract: Contract.make({ effect: "mutating", compensate }) }
  const gated = { ...common, contract: Contract.make({ effect: "mutating", commit: "marked", compensate }) }
  return [
    Tool.make("read", { ...readOnly, handler: ({ n }) => Effect.delay(write(`read ${n}`), 7 * n) }),
    Tool.make("fail", { ...readOnly, handler: ({ n }) => Effect.delay(Effect.fail(new Busy({ n })), 7 * n) }),
    Tool.make("hang", { ...readOnly, timeout: 503, handler: () => Effect.never }),
    Tool.make("book", { ...undoable, handler: ({ n }) => Effect.delay(write(`book ${n}`), 7 * n) }),
    Tool.make("pay", { ...undoable, approval: "always", handler: ({ n }) => write(`pay ${n}`) }),
    Tool.make("ask", {
      ...readOnly,
      handler: () => Effect.map(Effect.all([ask("Which?"), ask("How many?")]), (answers) => answers.join())
    }),
    Tool.make("hold", {
      ...gated,
      handler: () => Effect.map(Effect.all([commit("hold"), ask("Which?"), commit("confirm")]), (parts) => parts.join())
    }),
    Tool.make("flaky", {
      ...readOnly,
      retry: 1,
      handler: ({ n }) =>
        ledger.includes(`flaky ${n}`)
          ? Effect.map(ask("Again?"), String)
          : Effect.andThen(write(`flaky ${n}`), Effect.fail(new Busy({ n })))
    })
  ]
}

export const documentOf = (seed: number) => {
  let state = seed * 7919
  const below = (limit: number) => (state = (state * 48271) % 2147483647) % limit
  let calls = 0
  const names = ["read", "fail", "hang", "book", "book", "pay", "pay", "ask", "hold", "hold", "flaky"]
  const list = (depth: number, isAll = false) =>
    Array.from({ length: 2 + below(2) }, (_, i) => ({
      id: "abc"[i],
      ...(isAll && i > 0 && below(4) === 0 ? { advisory: node(depth), grace: 211 } : node(depth))
    }))
  const node = (depth: number): object => {
    if (depth === 0 || (depth < 3 && below(3) === 0))
      return { call: names[below(names.length)], params: { n: ++calls } }
    return [
      () => ({ all: list(depth - 1, true) }),
      () => ({ all: list(depth - 1, true) }),
      () => ({ quorum: 2, of: list(depth - 1), surplus: "undo" }),
      () => ({ firstSuccess: list(depth - 1), stagger: [101, "infinity"][below(2)] }),
      () => ({ settled: node(depth - 1) }),
      () => ({ atomic: node(depth - 1) }),
      () => ({ deadline: [307, 1009][below(2)], of: node(depth - 1) })
    ][below(7)]!()
  }
  return { toolscope: 1, plan: node(3), concurrency: [1, 2, 8][below(3)] }
}

/** Runs an effect in virtual time, and returns the snapshot if it was suspended, or else how it has ended. */
const stage = (effect: Effect.Effect<unknown, any>) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(Effect.result(effect))
    while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust(1_000)
    const result = yield* Fiber.join(fiber)
    if (result._tag === "Success") return { end: JSON.parse(JSON.stringify({ value: result.success })) }
    if (result.failure._tag !== "FanoutError") return yield* Effect.die(result.failure)
    const { reason, report } = result.failure
    if (reason._tag === "Suspended") return { snapshot: JSON.parse(JSON.stringify(reason.snapshot)) }
    const calls = report.calls.map((call: any) =>
      [call.id, call.outcome._tag, call.outcome.error?._tag, ...call.effects.map(({ state }: any) => state)].join(" ")
    )
    return { end: { reason: reason._tag, calls } }
  }) as Effect.Effect<{ readonly end?: unknown; readonly snapshot?: unknown }>

const decoded = (seed: number, ledger: Array<string>) =>
  Effect.orDie(PlanDocument.decode(documentOf(seed), toolsFor(ledger)))

export const begin = (seed: number, ledger: Array<string>) =>
  Effect.flatMap(decoded(seed, ledger), ({ plan, settings }) => stage(Fanout.run(plan, { ...settings, runId: "r" })))

/** Replies to one question per resume, until the run has ended. */
export const finish = (seed: number, ledger: Array<string>, first: unknown) =>
  Effect.gen(function* () {
    const { plan } = yield* decoded(seed, ledger)
    let last: Effect.Success<ReturnType<typeof stage>> = { snapshot: first }
    for (let round = seed; last.snapshot !== undefined; round++) {
      const snapshot = yield* Effect.orDie(Snapshot.decode(last.snapshot))
      const open = snapshot.questions.filter(({ state }) => state === "open")
      const { id, kind } = open.sort((a, b) => (a.call < b.call ? -1 : 1))[round % open.length]!
      const reply = round % 6 === 0 ? { deny: [id] } : { answers: { [id]: kind === "approval" || round } }
      last = yield* stage(Fanout.resume(plan, snapshot, reply))
    }
    return last.end
  })
