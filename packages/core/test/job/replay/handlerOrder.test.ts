/**
 * A handler that runs again receives the results of its commits, questions and child runs in their stored order. So its
 * parallel branches get the same numbers as before.
 */
import { assert, describe, it } from "@effect/vitest"
import { Attempt, Commit, Contract, Fanout, Log, Plan, Question, Session, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import { scaled } from "../../../../../scripts/vitest/effort.ts"
import { dyingLog, runProcess } from "../process.ts"

interface Shop {
  readonly done: ReadonlyArray<string>
  readonly keys: ReadonlyMap<string, string>
  /** Records a change once per key, and returns its name after `millis`. */
  readonly request: (key: string, name: string, millis?: number) => Effect.Effect<string>
  readonly commit: (name: string, millis?: number, options?: Commit.Options<string>) => Effect.Effect<string>
}

const ask = (prompt: string) => Question.ask({ prompt, schema: Schema.String })
const keyed = { effect: "additive", commit: "marked", repeat: "keyed" } as const
const one = (handler: Effect.Effect<unknown, unknown>, contract = Contract.make(keyed)) =>
  Plan.effect(handler, contract)
const limited = (
  handler: Effect.Effect<unknown, unknown>,
  limits: Plan.CallOptions<never>,
  contract = Contract.make(keyed)
) => Plan.call(Tool.make("limited", { contract, handler: () => Effect.orDie(handler) }), {}, limits)
/** Reports progress every second. */
const work = (seconds: number) =>
  Effect.replicateEffect(Effect.delay(Attempt.progress({ done: 1 }), 1_000), seconds, { discard: true })
const each = <A>(item: (name: string, millis: number) => Effect.Effect<A, unknown>) =>
  Effect.all([item("a", 30), item("b", 10)], { concurrency: 2 })

/** Runs a plan to its end, and answers each question with its prompt. One process dies at the tick `crashAt`. */
const play = async (plan: (shop: Shop) => Plan.Plan<unknown, unknown>, crashAt = Infinity) => {
  const [memory, done, keys, asked] = [
    Log.memory(),
    [] as Array<string>,
    new Map<string, string>(),
    [] as Array<string>
  ]
  let hasCrashed = false
  for (;;) {
    const stored = Effect.runSync(memory.read("s")).length
    const { isAlive, log } = dyingLog(memory, hasCrashed ? Infinity : crashAt - stored)
    const request: Shop["request"] = (key, name, millis = 1) =>
      Effect.suspend(() => {
        if (!isAlive()) return Effect.never
        if (!keys.has(key) && done.push(name)) keys.set(key, name)
        return Effect.as(Effect.sleep(millis), keys.get(key)!)
      })
    const commit: Shop["commit"] = (name, millis, options) => Commit.run((key) => request(key, name, millis), options)
    const run = Session.run(Fanout.run(plan({ commit, done, keys, request })), { id: "s", log, ifRunning: "takeOver" })
    const { exit } = await runProcess(run, isAlive)
    hasCrashed ||= !isAlive()
    if (!isAlive()) continue
    const end: any = exit!._tag === "Success" ? exit!.value : Cause.squash(exit!.cause)
    if (end?._tag !== "Suspended") return { asked, done: done.toSorted(), end, hasCrashed, memory }
    for (const { id, prompt } of end.questions) {
      asked.push(prompt)
      Effect.runSync(Session.answer(memory, "s", id, prompt))
    }
  }
}

describe("each branch gets its own results, and acts and asks once, wherever the process dies", () => {
  type Case = readonly [plan: Parameters<typeof play>[0], end: unknown, done: ReadonlyArray<string>]
  const charged = ["charge a", "charge b"]
  const cases: Record<string, Case> = {
    "two commits per item": [
      ({ commit }) => one(each((name, millis) => Effect.flatMap(commit(name, millis), (id) => commit(`charge ${id}`)))),
      charged,
      ["a", "b", ...charged]
    ],
    "two commits per item that take equally long": [
      ({ commit }) => one(each((name) => Effect.flatMap(commit(name, 10), (id) => commit(`charge ${id}`, 10)))),
      charged,
      ["a", "b", ...charged]
    ],
    "a commit, a question and a commit per item": [
      ({ commit }) =>
        one(
          each((name, millis) =>
            commit(name, millis).pipe(
              Effect.flatMap(ask),
              Effect.flatMap((id) => commit(`charge ${id}`))
            )
          )
        ),
      charged,
      ["a", "b", ...charged]
    ],
    "a question for only one item": [
      ({ commit }) =>
        one(
          each((name) =>
            Effect.flatMap(name === "a" ? ask(name) : Effect.succeed(name), (id) => commit(`charge ${id}`))
          )
        ),
      charged,
      charged
    ],
    "two questions per item": [
      () => one(each((name) => Effect.all([ask(`size ${name}`), ask(`colour ${name}`)]))),
      [
        ["size a", "colour a"],
        ["size b", "colour b"]
      ],
      []
    ],
    "a commit and a child run per item": [
      ({ commit }) =>
        one(
          each((name, millis) => Effect.flatMap(commit(name, millis), (id) => Fanout.run(one(commit(`charge ${id}`)))))
        ),
      charged,
      ["a", "b", ...charged]
    ],
    "a race of commits": [
      ({ commit }) => one(Effect.tap(Effect.race(commit("slow", 50), commit("fast", 5)), ask("ok?"))),
      "fast",
      ["fast", "slow"]
    ],
    "a slow commit beside a question": [
      ({ commit }) => one(Effect.all([commit("upload", 5_000), ask("title")], { concurrency: 2 })),
      ["upload", "title"],
      ["upload"]
    ],
    "a promise tool whose probe confirms a commit": [
      ({ keys, request }) => {
        const send = (name: string) => (key: string) => Effect.runPromise(request(key, name, 0))
        const tool = Tool.fromPromise("order", {
          contract: Contract.make({ ...keyed, probe: ({ key }) => Effect.succeed(keys.has(key)) }),
          execute: (_, { commit }) =>
            Promise.all(["a", "b"].map(async (name) => commit(send(`charge ${await commit(send(name))}`))))
        })
        return Plan.call(tool)
      },
      charged,
      ["a", "b", ...charged]
    ]
  }
  for (const [name, [plan, ...expected]] of Object.entries(cases))
    it(name, async () => {
      for (let crashAt = 0, hasCrashed = true; hasCrashed; crashAt++) {
        const { asked, done, end, ...played } = await play(plan, crashAt)
        assert.deepStrictEqual([end, done], expected, `after ${crashAt} ticks`)
        assert.strictEqual(new Set(asked).size, asked.length, `after ${crashAt} ticks: ${asked.join()}`)
        hasCrashed = played.hasCrashed
      }
    })
})

it("a session is not suspended while a commit that cannot be repeated runs beside a question", async () => {
  const { end } = await play(({ commit }) =>
    one(
      Effect.all([commit("upload", 5_000), ask("title")], { concurrency: 2 }),
      Contract.make({ ...keyed, repeat: "never" })
    )
  )
  assert.deepStrictEqual(end, ["upload", "title"])
})

it("a result waits for a branch whose lookup is slower on replay", async () => {
  const { done, end } = await play(({ commit, done }) => {
    const a = Effect.flatMap(ask("a"), (id) => commit(`charge ${id}`))
    const b = Effect.suspend(() => Effect.delay(commit("charge b"), done.length === 0 ? 0 : 3_000))
    return one(Effect.all([b, a], { concurrency: 2 }))
  })
  assert.deepStrictEqual([end, done.length], [["charge b", "charge a"], 2])
})

it("a result waits for a branch that took as long in the first run", async () => {
  const { end } = await play(({ commit }) => {
    const both = Effect.all([Effect.delay(commit("remind"), 12_000), commit("upload", 15_000)], { concurrency: 2 })
    return one(Effect.tap(both, ask("ok?")))
  })
  assert.deepStrictEqual(end, ["remind", "upload"])
})

it("a result waits for a branch that took as long in the first run, even beyond the timeout of its call", async () => {
  for (const lookup of [work(20), Effect.sleep(9_500), Effect.sleep(20_000)]) {
    const { end } = await play(({ commit }) => {
      const branches = [Effect.andThen(lookup, commit("remind")), Commit.run(Effect.as(work(25), "upload"))]
      return limited(Effect.tap(Effect.all(branches, { concurrency: 2 }), ask("ok?")), { timeout: 10_000 })
    })
    assert.deepStrictEqual(end, ["remind", "upload"])
  }
})

it("a branch does not take the child run of a sibling that is much slower on replay", async () => {
  const { done, end } = await play(({ commit, done }) => {
    const child = (name: string) => Fanout.run(one(commit(name)))
    const slow = Effect.suspend(() => Effect.delay(child("create"), done.length === 0 ? 0 : 15_000))
    return one(Effect.all([slow, Effect.andThen(Effect.delay(ask("ok?"), 10), child("charge"))], { concurrency: 2 }))
  })
  assert.deepStrictEqual([end._tag, done], ["Diverged", ["create"]])
})

it("a commit that never ends delays a suspension only until the timeout of its call", async () => {
  const { asked } = await play(() => one(Effect.all([Commit.run(Effect.never), ask("ok?")], { concurrency: 2 })))
  assert.deepStrictEqual(asked, ["ok?"])
})

it("a commit that reports progress delays a suspension beyond the timeout of its call", async () => {
  const both = Effect.all([Commit.run(Effect.as(work(40), "upload")), ask("title")], { concurrency: 2 })
  const { end } = await play(() => limited(both, { timeout: 10_000 }, Contract.make({ ...keyed, repeat: "never" })))
  assert.deepStrictEqual(end, ["upload", "title"])
})

it("a commit that never ends delays a suspension only until the total timeout of its call", async () => {
  for (const [forward, timeout] of [
    [Effect.never, "Infinity"],
    [Effect.forever(work(1)), 5_000]
  ] as const) {
    const both = Effect.all([Commit.run(forward), ask("ok?")], { concurrency: 2 })
    const run = Session.run(Fanout.run(limited(both, { timeout, totalTimeout: 10_000 })), {
      id: "s",
      log: Log.memory()
    })
    let seconds = 0
    const { exit } = await runProcess(Effect.flip(run), () => seconds++ < 60)
    assert.strictEqual(exit?._tag === "Success" && exit.value._tag, "Suspended")
  }
})

it("progress does not revive an overdue commit", async () => {
  const late = Commit.run(Effect.andThen(Effect.delay(work(1), 11_000), Effect.never))
  const both = limited(Effect.all([late, ask("ok?")], { concurrency: 2 }), { timeout: 10_000 })
  const run = Session.run(Fanout.run(one(Fanout.run(Plan.all([both, one(Effect.sleep(15_000))])))), {
    id: "s",
    log: Log.memory()
  })
  let seconds = 0
  const { exit } = await runProcess(Effect.flip(run), () => seconds++ < 60)
  assert.strictEqual(exit?._tag === "Success" && exit.value._tag, "Suspended")
})

it("random branches get their own results, and act and ask once, wherever the process dies", async () => {
  const kinds = ["commit", "failed commit", "question", "step", "child run"] as const
  for (let seed = 0; seed < scaled(100); seed++) {
    const drawn = Effect.gen(function* () {
      const step = Effect.all([Random.nextIntBetween(0, kinds.length - 1), Random.nextIntBetween(0, 3)])
      const branches = yield* Effect.replicateEffect(Effect.replicateEffect(step, 3), 3)
      const named = branches.map((steps, b) =>
        steps.map(([kind, time], i) => ({ kind: kinds[kind]!, millis: 10 * time, name: `${b}.${i}` }))
      )
      return [named, yield* Random.nextIntBetween(0, 50)] as const
    })
    const [branches, crashAt] = Effect.runSync(Random.withSeed(drawn, seed))
    const { asked, done, end } = await play(({ commit }) => {
      const perform = ({ kind, millis, name }: (typeof branches)[number][number]): Effect.Effect<unknown, unknown> =>
        ({
          commit: commit(name, millis),
          "failed commit": Effect.flip(Commit.run(Effect.delay(Effect.fail(name), millis))),
          question: ask(name),
          step: Session.step(`wait ${name}`, Effect.as(Effect.sleep(millis), name), { success: Schema.String }),
          "child run": Fanout.run(one(commit(name, millis)))
        })[kind]
      return one(Effect.forEach(branches, (steps) => Effect.forEach(steps, perform), { concurrency: 3 }))
    }, crashAt)
    const namesOf = (...wanted: ReadonlyArray<string>) =>
      branches.flat().flatMap(({ kind, name }) => (wanted.includes(kind) ? [name] : []))
    assert.deepStrictEqual(
      [end, done, asked.toSorted()],
      [branches.map((steps) => steps.map(({ name }) => name)), namesOf("commit", "child run"), namesOf("question")],
      `seed ${seed}`
    )
  }
})

describe("a handler that takes another path", () => {
  it("dies instead of taking a stored commit for a new one", async () => {
    const { done, end } = await play(({ commit, done }) => {
      const create = Effect.suspend(() => (done.length === 0 ? commit("create") : Effect.void))
      return one(create.pipe(Effect.andThen(ask("charge?")), Effect.andThen(commit("charge"))))
    })
    assert.include(end.message, "it took a different path on replay")
    assert.deepStrictEqual(done, ["create"])
  })

  it("may leave out a question", async () => {
    let runs = 0
    const { done, end } = await play(({ commit }) => {
      const login = Effect.suspend(() => (++runs < 3 ? ask("password") : Effect.void))
      return one(login.pipe(Effect.andThen(commit("hold")), Effect.andThen(ask("ok?")), Effect.andThen(commit("book"))))
    })
    assert.deepStrictEqual([end, done], ["book", ["book", "hold"]])
  })

  it("does not time out while it waits for a question that it leaves out", async () => {
    let runs = 0
    const { end } = await play(({ commit }) => {
      const handler = Effect.gen(function* () {
        if (++runs < 3) yield* ask("password")
        yield* Effect.delay(commit("hold", 45_000), 8_000)
        return yield* Effect.andThen(ask("ok?"), commit("book"))
      })
      return limited(handler, { timeout: 60_000 })
    })
    assert.strictEqual(end, "book")
  })

  it("does not mistake a new child run for a stored one", async () => {
    const { done, end } = await play(({ commit, done }) => {
      const create = Effect.suspend(() => (done.length === 0 ? Fanout.run(one(commit("create"))) : Effect.void))
      return one(create.pipe(Effect.andThen(ask("charge?")), Effect.andThen(Fanout.run(one(commit("charge"))))))
    })
    assert.deepStrictEqual([end._tag, done], ["Diverged", ["create"]])
  })

  it("may leave out a step", async () => {
    let runs = 0
    const { end } = await play(({ commit }) => {
      const step = Session.step("lookup", Effect.void, { success: Schema.Void })
      const cached = Effect.suspend(() => (++runs === 1 ? step : Effect.void))
      return one(cached.pipe(Effect.andThen(ask("ok?")), Effect.andThen(commit("book"))))
    })
    assert.strictEqual(end, "book")
  })

  it("after a stop does not give the undo of its finalizer to a stored commit", async () => {
    const undone: Array<string> = []
    const { memory } = await play(({ commit, done }) => {
      const undoable = (name: string) => commit(name, 1, { compensate: () => Effect.sync(() => undone.push(name)) })
      const lookup = Effect.suspend(() => (done.length === 0 ? Effect.void : Effect.never))
      const handler = lookup.pipe(Effect.andThen(undoable("book")), Effect.andThen(ask("ok?")))
      return Plan.atomic(
        one(Effect.ensuring(handler, undoable("audit")), Contract.make({ ...keyed, compensate: "atCommit" }))
      )
    })
    const [run] = Effect.runSync(Session.runs(memory, "s"))
    assert.deepStrictEqual([undone, run!.report.calls[0]!.effects[0]!.state], [[], "compensationFailed"])
  })
})
