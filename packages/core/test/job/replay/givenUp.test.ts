/**
 * Work that a job has given up stays given up, and work that it has only paused continues.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Ref from "effect/Ref"
import * as Schema from "effect/Schema"
import { readFileSync } from "node:fs"
import { io, makeShop } from "../shop.ts"

type Shop = ReturnType<typeof makeShop>
type Work = Effect.Effect<string, any, Log.Current>

const booking = ({ write }: Shop) => Session.resumable(Effect.andThen(write("book", 6_000), write("pay")), "booking")
const orApology = (shop: Shop) =>
  Effect.catchTag(Effect.timeout(booking(shop), "5 seconds"), "TimeoutError", () => shop.write("apology"))

const owners = {
  job: (work: Work): Work => work,
  step: (work: Work): Work => Session.step("work", work, { success: Schema.String })
}

const logWithoutNotes = (): Log.Log => {
  const memory = Log.memory()
  const withoutNotes = (tick: unknown) =>
    JSON.parse(JSON.stringify(tick), (key, value) =>
      key === "after" ? value.filter((turn: string) => !turn.startsWith("~note")) : value
    )
  const open: Log.Log["open"] = (id) =>
    Effect.map(memory.open(id), (opened) => ({ ...opened, append: (tick) => opened.append(withoutNotes(tick)) }))
  return { ...memory, open }
}

describe("a nested job that has lost a timeout", () => {
  it.each(["job", "step"] as const)("does not pay when its %s runs again", async (owner) => {
    const shop = makeShop()
    const job = (end: Effect.Effect<void>) => Session.resumable(owners[owner](Effect.tap(orApology(shop), end)), "job")
    await shop.inProcess(job(shop.kill))
    for (const _ of [1, 2]) assert.strictEqual((await shop.inProcess(job(Effect.void))).value, "apology")
    assert.deepStrictEqual(shop.done, ["book", "apology"])
  })

  it("does not pay when its parent replays that failure", async () => {
    const shop = makeShop()
    const job = Session.resumable(Effect.timeout(booking(shop), "5 seconds"), "job")
    for (const _ of [1, 2]) assert.strictEqual((await shop.inProcess(job)).error._tag, "TimeoutError")
    assert.deepStrictEqual(shop.done, ["book"])
  })

  it("does not pay in a log without notes", async () => {
    const shop = makeShop(logWithoutNotes())
    for (const _ of [1, 2]) await shop.inProcess(Session.resumable(orApology(shop), "job"))
    assert.deepStrictEqual(shop.done, ["book", "apology"])
  })

  it("continues if its parent asks for it again", async () => {
    const shop = makeShop()
    const job = Session.resumable(Effect.retry(Effect.timeout(booking(shop), "5 seconds"), { times: 1 }), "job")
    for (const _ of [1, 2]) assert.strictEqual((await shop.inProcess(job)).value, "pay")
    assert.deepStrictEqual(shop.done, ["book", "pay"])
  })
})

describe.each(["job", "step"] as const)("a nested job of a %s hands a value to its sibling, which ends", (owner) => {
  const siblings = ({ write }: Shop, meanwhile: Effect.Effect<void>, nest: (work: Work, id: string) => Work) =>
    Effect.gen(function* () {
      const number = yield* Deferred.make<string>()
      const placed = Effect.tap(write("order"), (made) => Deferred.succeed(number, made))
      const order = Effect.andThen(Effect.all([placed, io(5_000), meanwhile]), write("close"))
      const mail = Effect.flatMap(Deferred.await(number), (made) => write(`mail ${made}`))
      yield* Effect.all([Session.resumable(order, "order"), nest(mail, "mail")], { concurrency: 2 })
      return "finished"
    })
  const nests = {
    resumable: (work: Work, id: string): Work => Session.resumable(work, id),
    run: (work: Work, id: string): Work => Session.run(work, { id }),
    deeper: (work: Work, id: string): Work => Session.resumable(Session.resumable(work, `${id}/inner`), id)
  }

  it.each(Object.entries(nests))("and both finish after a kill: %s", async (_, nest) => {
    const shop = makeShop()
    const job = (meanwhile: Effect.Effect<void>) =>
      Session.resumable(owners[owner](siblings(shop, meanwhile, nest)), "job")
    await shop.inProcess(job(shop.kill))
    for (const _ of [1, 2]) {
      const { value, warnings } = await shop.inProcess(job(Effect.void))
      assert.deepStrictEqual([value, warnings], ["finished", []])
    }
    assert.deepStrictEqual(shop.done, ["order", "mail order", "close"])
  })
})

describe("a nested job that has lost a race does not pay, in a log without notes", () => {
  const runTwice = async (slowLog: number, slowCode: number) => {
    const shop = makeShop(logWithoutNotes())
    const job = Effect.flatMap(Log.Current, (log) => {
      const slowly =
        <A, E>(load: (id: string) => Effect.Effect<A, E>) =>
        (id: string) =>
          Effect.andThen(io(slowLog), load(id))
      const winner = Session.run(Effect.andThen(io(slowCode), shop.write("quick")), {
        id: "quick",
        log: { ...log, open: slowly(log.open), read: slowly(log.read) }
      })
      const loser = Session.resumable(
        Effect.andThen(
          Effect.suspend(() => hold),
          shop.write("pay")
        ),
        "loser"
      )
      return Effect.andThen(Effect.raceFirst(loser, winner), shop.write("end"))
    }).pipe(Session.resumable("job"))
    let hold: Effect.Effect<void> = Effect.never
    await shop.inProcess(job)
    hold = Effect.void
    assert.strictEqual((await shop.inProcess(job)).value, "end")
    assert.deepStrictEqual(shop.done, ["quick", "end"])
  }

  it("while the winner waits for its log", () => runTwice(60_000, 0))
  it("while the winner's own code is slow", () => runTwice(0, 20_000))
})

const counting = (shop: Shop, attempts: number) =>
  Effect.gen(function* () {
    const count = yield* Ref.make(0)
    const send = (name: string) =>
      Effect.all([shop.write(name), Ref.update(count, (n) => n + 1), Effect.sleep("3 seconds")])
    const batch = Session.resumable(Effect.forEach(["a", "b", "c", "d"], send), "batch")
    for (let i = 0; i < attempts; i++) {
      yield* Effect.andThen(Ref.set(count, 0), Effect.timeoutOption(batch, "4 seconds"))
      yield* shop.write(`sent ${yield* Ref.get(count)}`)
    }
    return "ok"
  }).pipe(Session.resumable("job"))

describe("what an abandoned job did in memory happens again", () => {
  const nests = {
    resumable: (work: Work, id: string): Work => Session.resumable(work, id),
    run: (work: Work, id: string): Work => Session.run(work, { id })
  }
  const payLater = ({ write }: Shop) => Effect.andThen(Effect.sleep("1 minute"), write("pay"))

  it.each([
    ["resumable", "job"],
    ["resumable", "step"],
    ["run", "job"],
    ["run", "step"]
  ] as const)("if it ends its own race, under %s in a %s", async (kind, owner) => {
    const shop = makeShop()
    const nest = nests[kind]
    const work = Effect.gen(function* () {
      const quote = yield* Deferred.make<string>()
      const offer = Effect.flatMap(nest(shop.write("quote"), "quote"), (text) => Deferred.succeed(quote, text))
      const deal = nest(Effect.andThen(offer, payLater(shop)), "deal")
      return yield* shop.write(`show ${yield* Effect.raceFirst(deal, Deferred.await(quote))}`)
    })
    const job = (end: Effect.Effect<void>) => Session.resumable(owners[owner](Effect.tap(work, end)), "job")
    await shop.inProcess(job(shop.kill))
    for (const _ of [1, 2]) assert.strictEqual((await shop.inProcess(job(Effect.void))).value, "show quote")
    assert.deepStrictEqual(shop.done, ["quote", "show quote"])
  })

  it("as far as it had come at each timeout", async () => {
    const shop = makeShop()
    for (const _ of [1, 2]) assert.strictEqual((await shop.inProcess(counting(shop, 2))).value, "ok")
    assert.deepStrictEqual(shop.done, ["a", "b", "sent 2", "c", "sent 3"])
  })

  it("in a log without notes", async () => {
    const shop = makeShop(logWithoutNotes())
    for (const _ of [1, 2]) assert.strictEqual((await shop.inProcess(counting(shop, 1))).value, "ok")
    assert.deepStrictEqual(shop.done, ["a", "b", "sent 2"])
  })

  it("while its log stays as it is, and no write or undo begins", async () => {
    const shop = makeShop()
    const compensate = () => Effect.sync(() => void shop.done.push("undo"))
    const Hold = Tool.make("hold", {
      contract: Contract.make({ effect: "additive", compensate }),
      handler: () => Effect.void
    })
    const booking = Session.resumable(Fanout.atomic(Effect.andThen(Fanout.call(Hold), payLater(shop))), "booking")
    const job = Session.resumable(Effect.andThen(Effect.timeoutOption(booking, "5 seconds"), shop.write("end")), "job")
    await shop.inProcess(job)
    const before = Effect.runSync(shop.memory.read("booking"))
    assert.strictEqual((await shop.inProcess(job)).value, "end")
    assert.deepStrictEqual([Effect.runSync(shop.memory.read("booking")), shop.done], [before, ["end"]])
  })
})

it("a replay warns, and does not pay, if the signal that abandoned a job does not come again", async () => {
  const shop = makeShop()
  const job = (signal: Effect.Effect<void>) =>
    Session.resumable(Effect.andThen(Effect.raceFirst(booking(shop), signal), shop.write("apology")), "job")
  await shop.inProcess(job(io(5_000)))
  assert.include((await shop.inProcess(job(Effect.never))).warnings.join(), "the interruption of job booking")
  assert.deepStrictEqual(shop.done, ["book", "apology"])
})

it("a replay waits for a signal that abandons a job later than in the first run", async () => {
  const shop = makeShop()
  const job = (millis: number) =>
    Session.resumable(Effect.andThen(Effect.raceFirst(booking(shop), io(millis)), shop.write("apology")), "job")
  for (const millis of [5_000, 60_000]) assert.strictEqual((await shop.inProcess(job(millis))).value, "apology")
  assert.deepStrictEqual(shop.done, ["book", "apology"])
})

describe.each(["job", "step"] as const)("a step that was cut off when a %s abandoned its job", (owner) => {
  const step = (effect: Effect.Effect<unknown, any, Log.Current>) =>
    Session.step("serve", Effect.asVoid(effect), { success: Schema.Void })
  const runThrice = async (shop: Shop, work: Work) => {
    const job = (end: Effect.Effect<void>) => Session.resumable(owners[owner](Effect.tap(work, end)), "job")
    await shop.inProcess(job(shop.kill))
    for (const _ of [1, 2]) {
      const { value, warnings } = await shop.inProcess(job(Effect.void))
      assert.deepStrictEqual([value, warnings], ["end", []])
    }
  }

  it.each([
    ["before a call", ["test"]],
    ["to interrupt it", []]
  ])("runs again, and starts no call, if the parent waits for its signal %s", async (_, calls) => {
    const shop = makeShop()
    const work = Effect.gen(function* () {
      const ready = yield* Deferred.make<void>()
      const serve = Effect.all([Deferred.succeed(ready, undefined), io(10_000), shop.write("late")])
      const server = yield* Effect.forkChild(Session.resumable(step(serve), "server"))
      yield* Deferred.await(ready)
      yield* Effect.forEach(calls, (name) => shop.write(name))
      yield* Fiber.interrupt(server)
      return yield* shop.write("end")
    })
    await runThrice(shop, work)
    assert.deepStrictEqual(shop.done, [...calls, "end"])
  })

  it("does not run again if the timeout comes as before", async () => {
    const shop = makeShop()
    const slow = step(Effect.suspend(() => (shop.done.push("step"), io(60_000))))
    const work = Effect.timeoutOption(Session.resumable(slow, "slow"), "5 seconds")
    await runThrice(shop, Effect.andThen(work, shop.write("end")))
    assert.deepStrictEqual(shop.done, ["step", "end"])
  })
})

describe("a handler that was cut off when its job was abandoned does not run again", () => {
  const runTwice = async (awaitSignal: (signal: Effect.Effect<void>) => Effect.Effect<void, any, any>) => {
    const shop = makeShop()
    const job = Effect.gen(function* () {
      const ready = yield* Deferred.make<void>()
      const Serve = Tool.make("serve", {
        contract: Contract.readOnly,
        handler: () => Effect.andThen(Deferred.succeed(ready, undefined), io(10_000))
      })
      const server = yield* Effect.forkChild(Session.resumable(Fanout.call(Serve), "server"))
      yield* awaitSignal(Deferred.await(ready))
      yield* shop.write("test")
      yield* Fiber.interrupt(server)
      return yield* shop.write("end")
    }).pipe(Session.resumable("job"))
    await shop.inProcess(job)
    const replay = await shop.inProcess(job)
    assert.deepStrictEqual(shop.done, ["test", "end"])
    return replay
  }

  it("so a parent that waits for its signal is told to use a step", async () => {
    const { warnings } = await runTwice((signal) => signal)
    assert.include(warnings.join(), "into a Session.step of its own")
  })

  it("and a parent that waits in a step finishes", async () => {
    const { value, warnings } = await runTwice((signal) => Session.step("ready", signal, { success: Schema.Void }))
    assert.deepStrictEqual([value, warnings], ["end", []])
  })
})

it("a step that runs again for a late interruption starts no call, and its job does not continue", async () => {
  const { done, inProcess, write } = makeShop()
  const step = (effect: Work) => Session.step("slow", effect, { success: Schema.String })
  const job = (effect: Work, millis: number) =>
    Effect.raceFirst(Session.resumable(Effect.andThen(step(effect), write("pay")), "order"), io(millis)).pipe(
      Effect.andThen(write("end")),
      Session.resumable("job")
    )
  await inProcess(job(Effect.never, 1_000))
  const nested = Session.resumable(write("nested"), "inner")
  for (const effect of [Effect.succeed("done"), write("inside"), nested])
    assert.strictEqual((await inProcess(job(effect, 20_000))).value, "end")
  assert.deepStrictEqual(done, ["end"])
})

describe("a batch of nested jobs heals after one log was unavailable", () => {
  const away = new Log.LogError({ reason: new Log.Unavailable({ cause: "connection reset" }) })
  const items = ["a", "b", "c"]
  const batches = {
    "fails with that error": (item: (name: string) => Work) => Effect.validate(items, item),
    "succeeds with its counts": (item: (name: string) => Work) => Effect.partition(items, item)
  }

  it.each(Object.entries(batches))("if the parent %s", async (_, batch) => {
    const { done, inProcess, memory, write } = makeShop()
    const itemWith = (log: Log.Log) => (id: string) => Session.run(write(id), { id, log: id === "b" ? log : memory })
    for (const log of [{ ...memory, open: () => Effect.fail(away) }, memory])
      await inProcess(Session.resumable<unknown, unknown, Log.Current>(batch(itemWith(log)), "batch"))
    assert.deepStrictEqual(done, ["a", "c", "b"])
  })
})

it("a batch of nested jobs continues after each of two questions", async () => {
  const shop = makeShop()
  const Refund = Tool.make("refund", { contract: Contract.request(), approval: "always", handler: () => Effect.void })
  const item = (name: string) =>
    Session.resumable(
      Effect.andThen(shop.write(name, name === "a" ? 1 : 500), name === "c" ? shop.write("end") : Fanout.call(Refund)),
      name
    )
  const job = Session.resumable(Effect.as(Effect.forEach(["a", "b", "c"], item, { concurrency: 3 }), "all"), "job")
  for (const asker of ["a", "b"]) {
    const { error } = await shop.inProcess(job)
    assert.strictEqual(error.session, asker)
    await Effect.runPromise(Session.answer(shop.memory, asker, error.questions[0].id, true))
  }
  assert.strictEqual((await shop.inProcess(job)).value, "all")
  assert.deepStrictEqual(shop.done, ["a", "b", "c", "end"])
})

const report = ({ read }: Shop) => Session.run(read("report", 100), { id: "report" })
const takeOver = ({ memory }: Shop) => Effect.andThen(io(50), memory.open("report"))

describe("a nested job that another process takes over", () => {
  it.each(["job", "step"] as const)("fails again in the same words, if its %s has continued", async (owner) => {
    const shop = makeShop()
    const work = Effect.catchTag(report(shop), "LogError", ({ message }) => shop.write(message))
    const job = (end: Effect.Effect<void>) => Session.resumable(owners[owner](Effect.tap(work, end)), "job")
    await shop.inProcess(Effect.all([job(shop.kill), takeOver(shop)], { concurrency: 2 }))
    assert.deepStrictEqual([(await shop.inProcess(job(Effect.void))).value], shop.done)
  })

  it("repeats what it did in memory before that", async () => {
    const shop = makeShop()
    const job = Effect.gen(function* () {
      const draft = yield* Ref.make("none")
      const noted = Effect.flatMap(shop.read("draft"), (text) => Ref.set(draft, text))
      yield* Effect.ignore(Session.run(Effect.andThen(noted, shop.read("report", 100)), { id: "report" }))
      return yield* shop.write(yield* Ref.get(draft))
    }).pipe(Session.resumable("job"))
    await shop.inProcess(Effect.all([job, takeOver(shop)], { concurrency: 2 }))
    assert.deepStrictEqual([(await shop.inProcess(job)).value, shop.done], ["draft", ["draft"]])
  })

  it("continues if its parent has failed with that error", async () => {
    const shop = makeShop()
    const job = Session.resumable(Effect.timeout(report(shop), "1 hour"), "job")
    const first = await shop.inProcess(Effect.all([job, takeOver(shop)], { concurrency: 2 }))
    assert.strictEqual(first.error.reason._tag, "Replaced")
    assert.strictEqual((await shop.inProcess(job)).value, "report")
  })
})

const shopWith = async (golden: string) => {
  const shop = makeShop()
  const text = readFileSync(new URL(`../../golden/nestedJobs/${golden}`, import.meta.url), "utf8")
  for (const [id, ticks] of Object.entries<Array<Schema.Json>>(JSON.parse(text))) {
    const opened = await Effect.runPromise(shop.memory.open(id))
    for (const tick of ticks) opened.append(tick)
  }
  return shop
}

it("the golden log of version 1 replays with all its notes", async () => {
  const shop = await shopWith("1.json")
  const job = (archive: Log.Log) =>
    Effect.gen(function* () {
      const replaced = yield* Effect.flip(report(shop))
      const unavailable = yield* Effect.flip(Session.run(shop.read("archive"), { id: "archive", log: archive }))
      return [replaced.message.slice(0, 26), unavailable.message, yield* orApology(shop)]
    }).pipe(Session.resumable("job"))
  const { value } = await shop.inProcess(job(Log.memory()))
  assert.deepStrictEqual(value, ["another run has taken over", "the log cannot be used: it is away", "apology"])
  assert.isEmpty(shop.done)
})

it("the golden log of version 1 with ticks replays its nested job only as far as each note says", async () => {
  const shop = await shopWith("1-ticks.json")
  assert.strictEqual((await shop.inProcess(counting(shop, 2))).value, "ok")
  assert.isEmpty(shop.done)
})
