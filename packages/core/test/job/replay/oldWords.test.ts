/**
 * A program that diverges after a reworded phrase replays in the old words, and the first replay cuts off no call.
 */
import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Inbox, Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { Words } from "../../../src/internal/data/wording/storedWords.ts"
import { nameOpenCall, postStopRequest } from "../../../src/internal/shared/stops.ts"
import { withoutLateRequests } from "../../lateRequests.ts"

type Step = Effect.Effect<unknown, unknown, any>

const makeShop = () => {
  const did: Array<string> = []
  const log = Log.memory()
  const note = (what: string) => Effect.sync(() => void did.push(what))
  const isPaying = Latch.makeUnsafe()
  const pay = Effect.all([note("paying"), isPaying.open, Effect.sleep("10 seconds"), note("paid")], { discard: true })
  const write = (name: string, more = {}) =>
    Tool.make(name, { parameters: Schema.String, contract: Contract.irreversible, handler: () => note(name), ...more })
  const state = { release: "0.5", replays: 0 }
  const shop = {
    did,
    log,
    state,
    isPaying,
    Pay: Tool.make("pay", { contract: Contract.irreversible, approval: "always", handler: () => pay }),
    Marked: Tool.make("pay", {
      contract: Contract.make({ effect: "additive", commit: "marked" }),
      approval: "always",
      handler: () => Commit.run(pay)
    }),
    Mail: write("mail", { approval: "always" }),
    Archive: write("archive"),
    Strict: write("strict", { parameters: Schema.Literal("old") }),
    Picky: write("picky", { parameters: Schema.Literal("new") }),
    Book: write("book", { contract: Contract.make({ effect: "additive", compensate: () => note("cancel") }) }),
    /** A later release reaches the phrase only when the payment is under way. */
    phrase: Effect.suspend(() =>
      state.release === "0.5"
        ? Effect.succeed("old")
        : Effect.andThen(
            isPaying.await,
            Words.useSync((words) => words("new", "old"))
          )
    ),
    start: (program: Step, options = {}) => {
      const counted = Effect.suspend(() => (state.replays++, program)) as Effect.Effect<unknown, unknown>
      const run = Session.run(counted, { id: "job", log, ...options })
      return Effect.forkChild(Effect.match(run, { onFailure: (error) => Object(error), onSuccess: () => "done" }))
    },
    run: (program: Step): Effect.Effect<any> =>
      Effect.gen(function* () {
        const fiber = yield* shop.start(program)
        for (let i = 0; i < 60 && fiber.pollUnsafe() === undefined; i++) yield* pass(1)
        assert.isDefined(fiber.pollUnsafe(), `replay ${state.replays} of ${state.release} hangs`)
        return yield* Fiber.join(fiber)
      }),
    /** Stores the program up to its approvals, and gives them. */
    store: (program: Step, ids = ["job"]) =>
      Effect.gen(function* () {
        assert.strictEqual((yield* shop.run(program))._tag, "Suspended")
        for (const id of ids)
          for (const question of yield* Session.questions(log, id)) yield* Session.answer(log, id, question.id, true)
        Object.assign(state, { release: "0.7", replays: 0 })
        did.length = 0
      })
  }
  return shop
}
type Shop = ReturnType<typeof makeShop>

const pass = (seconds: number) =>
  Effect.forEach(Array(seconds), () =>
    Effect.andThen(Effect.repeat(Effect.yieldNow, { times: 20 }), TestClock.adjust(1_000))
  )

const call = (tool: Tool.Any, text: string): Step => Fanout.call(tool, text as never)
const both = (...steps: ReadonlyArray<Step>): Step => Effect.all(steps, { concurrency: "unbounded" })

/** Each runs before the mail, and diverges in another way when its text is "new". */
const divergences: Record<string, (shop: Shop, text: string) => Step> = {
  "another plan": ({ Archive }, text) => call(Archive, text),
  "a plan with a fault": ({ Archive, Strict }, text) =>
    Effect.catch(call(Strict, text), () => call(Archive, "fallback")),
  "a fault that fails the program": ({ Strict }, text) => call(Strict, text),
  "a plan that was refused before": ({ Archive, Picky }, text) =>
    Effect.catch(call(Picky, text), () => call(Archive, "")),
  "a session's plan with a fault": ({ Strict }, text) =>
    Effect.scoped(Effect.flatMap(Session.make(), (session) => session.fanout(Plan.call(Strict, text)))),
  "a result that its schema rejects": ({ did }, text) => {
    const handler = () => Effect.sync(() => (did.push("read"), text))
    return Fanout.call(Tool.make("read", { success: Schema.Literal(text), contract: Contract.readOnly, handler }))
  },
  "a run that has left its atomic scope": ({ Book }, text) =>
    text === "old" ? Effect.ignore(Fanout.atomic(Effect.andThen(call(Book, ""), Effect.fail("no")))) : call(Book, "")
}

const mailing = (shop: Shop, before: (shop: Shop, text: string) => Step = divergences["another plan"]!): Step =>
  Effect.flatMap(shop.phrase, (text) => Effect.andThen(before(shop, text), call(shop.Mail, "")))

const inHandler = ({ Archive, Book, Mail, Pay, Picky, Strict }: Shop, step: Step) => {
  const Read = Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.void })
  const tools = [Archive, Book, Mail, Pay, Picky, Read, Strict]
  return Tool.composite("desk", { tools, handler: () => Effect.orDie(Effect.asVoid(step)) })
}

const continues = Effect.fnUntraced(function* (shop: Shop, program: Step, expected = ["paying", "paid", "mail"]) {
  assert.strictEqual(yield* shop.run(program), "done")
  assert.strictEqual(shop.state.replays, 2)
  assert.sameMembers(shop.did.splice(0), expected)
  assert.isEmpty((yield* Inbox.list(shop.log)).items)
  assert.strictEqual(yield* shop.run(program), "done")
  assert.isEmpty(shop.did)
})

const places: Record<string, (shop: Shop, step: Step) => Step> = {
  "in the program": (shop, step) => both(Fanout.call(shop.Pay), step),
  "in a handler": (shop, step) => both(Fanout.call(shop.Pay), Fanout.call(inHandler(shop, step))),
  "in the plan of the payment": (shop, step) =>
    Fanout.run(Plan.all([Plan.call(shop.Pay), Plan.call(inHandler(shop, step))])),
  "in the handler that pays": (shop, step) => Fanout.call(inHandler(shop, both(Fanout.call(shop.Pay), step)))
}

describe.each(Object.entries(places))(
  "a payment ends, and the old words continue, after a divergence %s",
  (_, place) => {
    it.effect.each(Object.entries(divergences))("at %s", ([, before]) =>
      Effect.gen(function* () {
        const shop = makeShop()
        const program = place(shop, mailing(shop, before))
        yield* shop.store(program)
        yield* continues(shop, program)
      })
    )
  }
)

const others: Record<string, (shop: Shop) => Step> = {
  "the program returns before a stored run": (shop) =>
    Effect.gen(function* () {
      const paying = yield* Effect.forkDetach(Fanout.call(shop.Pay), { startImmediately: true })
      if ((yield* shop.phrase) === "old") yield* both(call(shop.Mail, ""), Fiber.join(paying))
    }),
  "the payment marks its commit": (shop) => both(Fanout.call(shop.Marked), mailing(shop)),
  "the payment has a handle": (shop) =>
    Effect.suspend(() =>
      // a run with a handle would wait for its approval, and never be suspended
      shop.state.release === "0.5"
        ? both(Fanout.call(shop.Pay), mailing(shop))
        : Effect.scoped(Effect.flatMap(Fanout.start(Plan.call(shop.Pay)), ({ result }) => both(mailing(shop), result)))
    )
}

it.effect.each(Object.entries(others))("a payment ends although %s", ([, make]) =>
  Effect.gen(function* () {
    const shop = makeShop()
    const program = make(shop)
    yield* shop.store(program)
    yield* continues(shop, program)
  })
)

it.effect("the payment of a nested program ends too", () =>
  Effect.gen(function* () {
    const shop = makeShop()
    const program = both(
      Effect.ignore(Session.run(Fanout.call(shop.Pay), { id: "inner", log: shop.log })),
      mailing(shop)
    )
    yield* shop.store(program, ["job", "inner"])
    yield* continues(shop, program)
  })
)

it.effect("a phrase of a nested program explains the divergence of the program around it", () =>
  Effect.gen(function* () {
    const shop = makeShop()
    const phrase = Session.run(shop.phrase, { id: "inner", log: shop.log })
    const program = Effect.flatMap(phrase, (text) => call(shop.Mail, text))
    yield* shop.store(program)
    yield* shop.isPaying.open
    yield* continues(shop, program, ["mail"])
  })
)

it.effect("nothing starts between the replays, and nothing is undone", () =>
  Effect.gen(function* () {
    const shop = makeShop()
    const Next = Tool.make("next", {
      contract: Contract.irreversible,
      handler: () => Effect.sync(() => void shop.did.push(`next in replay ${shop.state.replays}`))
    })
    const Confirm = Tool.make("confirm", {
      contract: Contract.readOnly,
      approval: "always",
      handler: () => Effect.void
    })
    const program = both(
      Effect.andThen(Fanout.call(shop.Pay), Fanout.call(Next)),
      Fanout.atomic(Effect.andThen(call(shop.Book, ""), Fanout.call(Confirm))),
      mailing(shop)
    )
    yield* shop.store(program)
    yield* continues(shop, program, ["paying", "paid", "mail", "next in replay 2"])
  })
)

it.effect("a waiting stop of the call that diverges takes effect in the second replay", () =>
  Effect.gen(function* () {
    const shop = makeShop()
    const [kept, stopped] = [Plan.settled(Plan.call(shop.Archive, "")), Plan.settled(Plan.call(shop.Mail, ""))]
    const mail = Effect.flatMap(shop.phrase, (text) =>
      Fanout.run(Plan.all(text === "old" ? { kept, stopped } : { stopped, kept }))
    )
    const program = both(Fanout.call(shop.Pay), mail)
    yield* shop.store(program)
    const name = yield* nameOpenCall(shop.log, "job", { runId: "job.2", earlier: 0, path: "/stopped" })
    yield* postStopRequest(shop.log, "job", { name: name!, reason: "wrong address" })
    yield* continues(shop, program, ["paying", "paid"])
  })
)

it.effect("a read that waits for the program delays the second replay only by the drain", () =>
  Effect.gen(function* () {
    const shop = makeShop()
    const mailed = Latch.makeUnsafe()
    const handler = () => Effect.andThen(shop.isPaying.open, mailed.await)
    const Watch = Tool.make("watch", { contract: Contract.readOnly, approval: "always", timeout: "1 day", handler })
    const program = both(Fanout.call(Watch), Effect.andThen(mailing(shop), mailed.open))
    yield* shop.store(program)
    yield* continues(shop, program, ["mail"])
  })
)

it.effect.each(["stop", "handOver"])("an interruption between the replays keeps to its drain (%s)", (onInterrupt) =>
  Effect.gen(function* () {
    const shop = makeShop()
    const program = both(Fanout.call(shop.Pay), mailing(shop))
    yield* shop.store(program)
    const fiber = yield* shop.start(program, { onInterrupt })
    yield* pass(1)
    fiber.interruptUnsafe()
    yield* pass(6)
    assert.isDefined(fiber.pollUnsafe())
    yield* pass(10)
    assert.deepStrictEqual(shop.did, ["paying"])
    yield* shop.run(program)
    // the stop was stored, and the payment was cut off as by any interruption
    assert.deepStrictEqual(shop.did, onInterrupt === "stop" ? ["paying"] : ["paying", "mail"])
  }).pipe(withoutLateRequests)
)

describe("a changed program reports its first divergence", () => {
  it.effect.each([
    ["diverges elsewhere", (shop: Shop) => Effect.andThen(call(shop.Archive, "old"), call(shop.Mail, "changed"))],
    ["fails", () => Effect.fail("cannot read the old words")]
  ] as const)("if in the old words it %s", ([, inOldWords]) =>
    Effect.gen(function* () {
      const shop = makeShop()
      yield* shop.store(mailing(shop))
      yield* shop.isPaying.open
      const changed = Effect.flatMap(shop.phrase, (text) =>
        text === "old" ? inOldWords(shop) : call(shop.Archive, text)
      )
      assert.containSubset(yield* shop.run(changed), { _tag: "Diverged", run: "job.1" })
      assert.deepStrictEqual([shop.state.replays, shop.did], [2, []])
    })
  )

  it.effect("without a second replay, if no phrase differs", () =>
    Effect.gen(function* () {
      const shop = makeShop()
      yield* shop.store(mailing(shop))
      const changed = Words.use((words) => call(shop.Archive, words("same", "same")))
      assert.strictEqual((yield* shop.run(changed))._tag, "Diverged")
      assert.strictEqual(shop.state.replays, 1)
    })
  )
})
