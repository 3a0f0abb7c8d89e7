import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { atEveryCrash, booked, sessionOf, type Shop, shopOf } from "./shop.ts"

type Code = (shop: Shop) => Effect.Effect<unknown, any>

const inHandler =
  (code: Code): Code =>
  (shop) => {
    const tools = [shop.Book, shop.Approved, shop.Full]
    return Fanout.run(Plan.call(Tool.composite("trip", { tools, handler: () => code(shop) })))
  }

const places = { "a program": (code: Code) => code, "a handler": inHandler }

const statesIn = (session: ReturnType<typeof sessionOf>) =>
  session.runs().flatMap(({ report }) => report.calls.flatMap(({ effects }) => effects.map(({ state }) => state)))

describe.each(Object.entries(places))("an atomic scope in %s", (_, at) => {
  it("leaves nothing booked after any crash, and its code assigns the same values", async () => {
    const trip: Code = ({ book, soldOut }) => {
      const seen: Array<string> = []
      const note = (what: string) => Effect.map(book(what), () => seen.push(what))
      const booking = Fanout.atomic(Effect.all([note("flight"), note("hotel"), soldOut("car")]))
      return Effect.map(Effect.flip(booking), ({ remaining, undone }) => [seen, undone.length, remaining.length])
    }
    await atEveryCrash(at(trip), async (session, when) => {
      assert.deepStrictEqual(await session.run(), [["flight", "hotel"], 2, 0], when)
      assert.deepStrictEqual(
        [...new Set(session.ledger)],
        ["book flight", "book hotel", "cancel hotel", "cancel flight"],
        when
      )
      assert.deepStrictEqual(booked(session.ledger), [], when)
      assert.deepStrictEqual(statesIn(session), ["compensated", "compensated"], when)
      assert.deepStrictEqual(session.violations(), [], when)
      const [ticks, lines] = [session.ticks(), session.ledger.length]
      await session.run()
      assert.deepStrictEqual([session.ticks(), session.ledger.length], [ticks, lines], when)
    })
  })

  it("keeps only the winner of a race after any crash", async () => {
    const race: Code = ({ book }) => {
      const trip = (name: string, millis: number) =>
        Effect.as(Fanout.atomic(Effect.all([book(`${name}1`), book(`${name}2`, millis)])), name)
      return Effect.tap(Effect.race(trip("a", 20), trip("b", 40)), book("taxi"))
    }
    await atEveryCrash(at(race), async (session, when) => {
      const winner = await session.run()
      assert.deepStrictEqual(booked(session.ledger), [`${winner}1`, `${winner}2`, "taxi"], when)
      assert.strictEqual(await session.run(), winner, when)
      assert.deepStrictEqual(session.violations(), [], when)
    })
  })

  it("replays a slow undo in its stored order with a parallel branch", async () => {
    const both: Code = ({ book }) => {
      const failing = Effect.ignore(Fanout.atomic(Effect.andThen(book("hotel"), Effect.fail("no car"))))
      const branches = [Effect.andThen(failing, book("hostel")), Effect.andThen(book("train", 12), book("taxi"))]
      return Effect.as(Effect.all(branches, { concurrency: 2 }), "done")
    }
    await atEveryCrash(at(both), async (session, when) => {
      assert.deepStrictEqual([await session.run(), await session.run()], ["done", "done"], when)
      assert.sameMembers([...booked(session.ledger)], ["train", "hostel", "taxi"], when)
    })
  })

  const asking: Code = ({ approved, book }) => Fanout.atomic(Effect.andThen(book("flight"), approved("hotel")))

  it("keeps its changes across a suspension, and undoes them after a no", async () => {
    for (const answer of [true, false]) {
      const session = sessionOf(at(asking))
      assert.strictEqual((await session.run())._tag, "Suspended")
      assert.deepStrictEqual(session.ledger, ["book flight"])
      session.answer(answer)
      await session.run()
      assert.deepStrictEqual(session.ledger, ["book flight", answer ? "book hotel" : "cancel flight"])
      assert.deepStrictEqual(session.violations(), [])
    }
  })

  it("is undone if its suspended session is stopped, even if that process crashes", async () => {
    for (let ticks = 0, hasCrashed = true; hasCrashed; ticks++) {
      const session = sessionOf(at(asking))
      await session.run()
      hasCrashed = (await session.run(ticks, { stop: true })) === "crashed"
      await session.run(Infinity, { stop: true })
      assert.deepStrictEqual([...new Set(session.ledger)], ["book flight", "cancel flight"], `after ${ticks} ticks`)
      assert.deepStrictEqual(session.violations(), [], `after ${ticks} ticks`)
    }
  })

  it("is all or nothing after a stop or a handover at any moment, and a crash", async () => {
    const trip: Code = ({ book }) => Fanout.atomic(Effect.all([book("flight"), Effect.sleep(10), book("hotel")]))
    for (const millis of [5, 15, 25])
      await atEveryCrash(
        at(trip),
        async (session, when) => {
          await session.run()
          assert.include(["", "flight,hotel"], booked(session.ledger).join(), `${millis} ms, ${when}`)
        },
        Effect.timeout(millis)
      )
    for (const millis of [5, 15, 25]) {
      const session = sessionOf(at(trip))
      await session.run(Infinity, { onInterrupt: "handOver" }, Effect.timeout(millis))
      await session.run()
      assert.deepStrictEqual(session.ledger, ["book flight", "book hotel"], `${millis} ms`)
    }
  })

  it("is all or nothing, and undone last first, if its session is stopped after any crash", async () => {
    const trip: Code = ({ book }) => Fanout.atomic(Effect.all([book("flight"), book("hotel"), book("car")]))
    await atEveryCrash(at(trip), async (session, when) => {
      await session.run(Infinity, { stop: true })
      const of = (verb: string) => session.ledger.flatMap((line) => (line.startsWith(verb) ? line.split(" ")[1]! : []))
      assert.include(["", "flight,hotel,car"], booked(session.ledger).join(), when)
      assert.deepStrictEqual(
        of("cancel"),
        ["car", "hotel", "flight"].filter((one) => of("cancel").includes(one)),
        when
      )
      assert.deepStrictEqual(session.violations(), [], when)
    })
  })

  it("is never undone once it has succeeded, even if its replay is stopped", async () => {
    const session = sessionOf(at((shop) => Effect.andThen(Fanout.atomic(shop.book("flight")), shop.approved("hotel"))))
    await session.run()
    await session.run(Infinity, { stop: true })
    assert.deepStrictEqual(session.ledger, ["book flight"])
  })

  it("finishes an undo that a handover has cut short", async () => {
    const trip: Code = ({ book }) => Fanout.atomic(Effect.all([book("flight"), book("hotel"), Effect.fail("no car")]))
    const session = sessionOf(at(trip))
    await session.run(Infinity, { onInterrupt: "handOver" }, Effect.timeout(22))
    await session.run()
    assert.deepStrictEqual(session.ledger, ["book flight", "book hotel", "cancel hotel", "cancel flight"])
  })
})

describe("a stored atomic scope", () => {
  it("starts nothing and cannot succeed once it has been undone", async () => {
    for (const rest of [(shop: Shop) => shop.book("hotel"), () => Effect.void]) {
      let isBroken = true
      const session = sessionOf((shop) =>
        Fanout.atomic(
          Effect.andThen(shop.book("flight"), (): Effect.Effect<unknown, unknown> =>
            isBroken ? Effect.die("bug") : rest(shop)
          )
        )
      )
      await session.run()
      isBroken = false
      assert.match((await session.run()).message, /atomic scope (has been|was) undone/)
      assert.deepStrictEqual(session.ledger, ["book flight", "cancel flight"])
    }
  })

  it("diverges if a deployment removes a scope that was undone", async () => {
    let around = (effect: Effect.Effect<unknown, unknown>): Effect.Effect<unknown, unknown> => Fanout.atomic(effect)
    const session = sessionOf(({ book }) => around(Effect.andThen(book("flight"), Effect.fail("no car"))))
    await session.run()
    around = (effect) => effect
    assert.match((await session.run()).message, /now runs outside that scope/)
  })

  it("undoes the fan-outs of a part that ended before a crash", async () => {
    const trip = ({ Book, soldOut }: Shop) =>
      Effect.gen(function* () {
        const session = yield* Session.make()
        yield* session.once(session.fanout(Plan.call(Book, { what: "flight", millis: 1 })), { success: Schema.Date })
        yield* soldOut("car")
      }).pipe(Fanout.atomic)
    await atEveryCrash(trip, async (session, when) => {
      await session.run()
      assert.deepStrictEqual(booked(session.ledger), [], when)
    })
  })

  it("is undone by its call if the handler never runs again", async () => {
    const trip = ({ book }: Shop) => {
      const handler = Fanout.atomic(Effect.all([book("flight"), book("hotel")]))
      const Outer = Tool.make("outer", { contract: Contract.irreversible, handler: () => Effect.orDie(handler) })
      return Effect.ignore(Fanout.run(Plan.call(Outer)))
    }
    await atEveryCrash(trip, async (session, when) => {
      await session.run(Infinity, { tools: [shopOf(session.ledger).Book] })
      assert.include(["", "flight,hotel"], booked(session.ledger).join(), when)
      assert.deepStrictEqual(session.violations(), [], when)
    })
  })
})
