import { assert, describe, it } from "@effect/vitest"
import { Commit, Contract, Fanout, Log, Plan, Report, Session, Tool } from "@toolscope/core"
import * as Judgement from "@toolscope/core/internal/shared/judgement"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { atEveryCrash, booked, finish, linesOf, sessionOf, type Shop, shopOf, SoldOut } from "./shop.ts"

const reportOf = (plan: Plan.Plan<unknown, unknown>, options?: Fanout.Options) =>
  Effect.scoped(Effect.flatMap(Fanout.start(plan, options), ({ report }) => report))

const callOf = async (tool: Tool.Tool<string, {}, unknown, unknown, never>, options?: Fanout.Options) =>
  ((await finish(reportOf(Plan.call(tool), options))) as Report.Report).calls[0]!

const messageOf = ({ outcome }: Report.CallReport) => ("error" in outcome ? (outcome.error as Error).message : "")

const tripOf = ({ Book, book }: Shop) =>
  Tool.composite("trip", { tools: [Book], handler: () => Effect.andThen(book("flight"), book("hotel")) })

describe("the contract of a tool made of tools", () => {
  const { Book, Full, Mail } = shopOf()
  const contractOf = (...tools: Array<Tool.Any>) =>
    Contract.toData(Tool.composite("all", { tools, handler: () => Effect.void }).contract)

  it("only reads if all its tools do", () => {
    assert.deepStrictEqual(contractOf(Full), { effect: "none", asserted: "operator", composite: true })
  })

  it("promises only what all its tools promise", () => {
    assert.deepInclude(contractOf(Full, Book), { effect: "additive", repeat: "keyed", compensate: "atCommit" })
    assert.deepInclude(contractOf(Book, Mail), { effect: "destructive", repeat: "never", commit: "marked" })
    assert.notProperty(contractOf(Book, Mail), "compensate")
    const foreign = Tool.make("foreign", { contract: Contract.unknown })
    assert.deepInclude(contractOf(Book, foreign), { asserted: "default", openWorld: true })
  })

  it("refuses a wrong list at once", () => {
    assert.throws(() => contractOf(Book, "mail" as never), /tools\[1\] must be a tool, got "mail"/)
    assert.throws(() => contractOf(Book, shopOf().Book), /two tools are named "book"/)
  })

  it("lets Plan.atomic undo it only if all its tools can be undone", async () => {
    const shop = shopOf()
    const late = Plan.call(shop.Full, { what: "car", millis: 100 })
    const report = await finish(reportOf(Plan.atomic(Plan.all([Plan.call(tripOf(shop)), late]))))
    assert.deepStrictEqual(shop.ledger, ["book flight", "book hotel", "cancel hotel", "cancel flight"])
    assert.deepStrictEqual(linesOf(report.calls[0]), ["book Succeeded compensated", "book Succeeded compensated"])
    const mailing = Tool.composite("mailing", { tools: [Book, Mail], handler: () => Effect.void })
    assert.strictEqual((await finish(Fanout.run(Plan.atomic(Plan.call(mailing))))).faults[0]._tag, "UndoForbidden")
  })
})

describe("the handler of a tool made of tools", () => {
  it("may not call a tool that is not listed, not even in a step", async () => {
    const { Book, ledger, Mail } = shopOf()
    const mail = Fanout.run(Plan.call(Mail))
    const direct = await callOf(Tool.composite("trip", { tools: [Book], handler: () => mail }))
    assert.match(messageOf(direct), /"trip" may call only the tools that it lists: add "mail" to its tools/)
    const step = Session.step("step", mail, { success: Schema.Void })
    const inStep = Fanout.run(Plan.call(Tool.composite("trip", { tools: [Book], handler: () => step })))
    assert.match((await finish(Session.run(inStep, { id: "s", log: Log.memory() }))).message, /add "mail" to its tools/)
    assert.deepStrictEqual(ledger, [])
  })

  it("may not change the world in any other way", async () => {
    const { act, Book, ledger } = shopOf()
    const inline = () => Fanout.run(Plan.effect(act("inline"), Contract.irreversible))
    assert.match(messageOf(await callOf(Tool.composite("a", { tools: [Book], handler: inline }))), /make it a tool/)
    const commit = () => Commit.run(act("commit"))
    assert.match(messageOf(await callOf(Tool.composite("a", { tools: [Book], handler: commit }))), /only through/)
    const Namesake = Tool.make("book", { contract: Contract.irreversible, handler: () => act("namesake") })
    const other = () => Fanout.run(Plan.call(Namesake))
    assert.match(messageOf(await callOf(Tool.composite("a", { tools: [Book], handler: other }))), /another contract/)
    assert.deepStrictEqual(ledger, [])
  })

  it("has no timeout of its own, and its calls get that of the fan-out", async () => {
    const { Book, book } = shopOf()
    const handler = () => Effect.andThen(Effect.sleep(5_000), book("flight", 2_000))
    const call = await callOf(Tool.composite("trip", { tools: [Book], handler }), { timeout: 1_000 })
    assert.strictEqual(messageOf(call), "a call inside it failed: book: no answer within 1000 ms")
    const limited = await callOf(Tool.composite("trip", { tools: [Book], handler, timeout: 100 }))
    assert.strictEqual(messageOf(limited), "no answer within 100 ms")
  })

  it("needs no approval under a fan-out's rule, but its calls do", async () => {
    const shop = shopOf()
    const askedBy = async (tool: Tool.Tool<string, {}, unknown, unknown, never>) =>
      (await finish(Fanout.run(Plan.call(tool), { approval: "always" }))).reason.questions.map(({ tool }: any) => tool)
    assert.deepStrictEqual(await askedBy(tripOf(shop)), ["book"])
    const asking = Tool.composite("trip", { tools: [], approval: "always", handler: () => Effect.void })
    assert.deepStrictEqual(await askedBy(asking), ["trip"])
  })

  it("keeps the answer of an uninterruptible handler that is stopped", async () => {
    const handler = () => Effect.uninterruptible(Effect.delay(Effect.succeed("late"), 50))
    const report = await finish(reportOf(Plan.deadline(Plan.call(Tool.composite("a", { tools: [], handler })), 10)))
    assert.deepStrictEqual(report.calls[0].outcome, { _tag: "Succeeded", value: "late" })
  })

  it("advises the developer, and not the model, to add the undo that its plan lacks", async () => {
    const { Mail } = shopOf()
    const Trip = Tool.composite("trip", { tools: [Mail], handler: () => Fanout.atomic(Fanout.run(Plan.call(Mail))) })
    const Holiday = Tool.composite("holiday", { tools: [Trip], handler: () => Fanout.run(Plan.call(Trip)) })
    for (const plan of [Plan.call(Trip), Plan.call(Holiday)]) {
      const call = Report.toJson(await finish(reportOf(plan))).calls[0]!
      assert.include(call.error!.message, "give its contract a compensate")
      const read = JSON.stringify([Judgement.of(call), Judgement.linesInside(call), Judgement.forModel(call).error])
      assert.include(read, "cannot be undone, but it runs inside an atomic scope: the application planned it this way")
      assert.notInclude(read, "compensate")
    }
  })

  it("fails with its own typed error", async () => {
    const handler = () => Effect.fail(new SoldOut({ what: "car" }))
    const { outcome } = await callOf(Tool.composite("trip", { tools: [], failure: SoldOut, handler }))
    assert.deepStrictEqual(outcome, { _tag: "Failed", error: new SoldOut({ what: "car" }) })
  })
})

describe("the report of a tool made of tools", () => {
  it("lists its calls when it is stopped from outside", async () => {
    const call = (await finish(reportOf(Plan.deadline(Plan.call(tripOf(shopOf())), 15)))).calls[0]
    assert.deepStrictEqual(linesOf(call), ["book Succeeded committed", "book Unknown unknown"])
    assert.deepStrictEqual(linesOf(Report.callToJson(call)), linesOf(call))
    assert.notStrictEqual(call.calls[0].runId, call.calls[1].runId)
  })

  it("lists the same calls, with typed values and errors, after every crash and in the log", async () => {
    const program = (shop: Shop) => {
      const [Trip, step] = [tripOf(shop), Session.step("step", Effect.void, { success: Schema.Void })]
      const handler = () => Effect.all([step, Fanout.run(Plan.call(Trip)), shop.soldOut("car")])
      return reportOf(Plan.call(Tool.composite("holiday", { tools: [Trip, shop.Full], handler })))
    }
    await atEveryCrash(program, async (session, when) => {
      const [call] = ((await session.run()) as Report.Report).calls
      const [trip, car] = call!.calls!
      assert.deepStrictEqual(linesOf(call!), ["trip Succeeded committed committed", "full Failed"], when)
      assert.deepStrictEqual(trip!.calls![1]!.outcome, { _tag: "Succeeded", value: new Date(0) }, when)
      assert.instanceOf((car!.outcome as { error: unknown }).error, SoldOut, when)
      assert.deepStrictEqual(linesOf(session.runs()[0]!.report.calls[0]!), linesOf(call!), when)
      assert.deepStrictEqual(session.violations(), [], when)
    })
  })

  it("stores no secret of its calls in the error of a fan-out around it", async () => {
    const success = Schema.Struct({ token: Schema.RedactedFromValue(Schema.String) })
    const Login = Tool.fromPromise("login", {
      success,
      contract: Contract.readOnly,
      execute: async () => ({ token: "hunter2" })
    })
    const session = sessionOf(({ Full, soldOut }) => {
      const handler = () => Effect.andThen(Fanout.run(Plan.call(Login)), soldOut("car"))
      const inner = Fanout.run(Plan.call(Tool.composite("trip", { tools: [Login, Full], handler })))
      return Session.step("step", inner, { success: Schema.Unknown })
    })
    await session.run()
    const [call] = (await session.run()).report.calls
    assert.deepStrictEqual(linesOf(call), ["login Succeeded", "full Failed"])
    assert.deepStrictEqual(call.calls[0].outcome.value, { token: "<redacted>" })
  })
})

describe("a stored tool made of tools", () => {
  const asking = ({ Approved, approved, Book, book }: Shop) =>
    Tool.composite("trip", {
      tools: [Book, Approved],
      handler: () => Effect.andThen(book("flight"), approved("hotel"))
    })

  it("is suspended, and continues after a yes", async () => {
    const session = sessionOf((shop) => Fanout.run(Plan.call(asking(shop))))
    assert.strictEqual((await session.run())._tag, "Suspended")
    const lines = linesOf(session.runs()[0]!.report.calls[0]!)
    assert.deepStrictEqual(lines, ["book Succeeded committed", "approved Suspended"])
    session.answer(true)
    assert.deepStrictEqual(await session.run(), new Date(0))
    assert.deepStrictEqual(session.ledger, ["book flight", "book hotel"])
  })

  it("is denied after a no", async () => {
    const session = sessionOf((shop) => Fanout.run(Plan.call(asking(shop))))
    await session.run()
    session.answer(false)
    const [call] = (await session.run()).report.calls
    assert.strictEqual(call.outcome._tag, "Denied")
    assert.deepStrictEqual(linesOf(call), ["book Succeeded committed", "approved Denied"])
  })

  it("lists no call as suspended once it has been stopped", async () => {
    const session = sessionOf((shop) => Fanout.run(Plan.atomic(Plan.call(asking(shop)))))
    await session.run()
    await session.run(Infinity, { stop: true })
    const lines = linesOf(session.runs()[0]!.report.calls[0]!)
    assert.deepStrictEqual(lines, ["book Succeeded compensated", "approved Skipped"])
    assert.deepStrictEqual(booked(session.ledger), [])
  })

  it("is undone after every crash, at any depth, although Session.run got no tools", async () => {
    const program = (shop: Shop) => {
      const Trip = tripOf(shop)
      const Holiday = Tool.composite("holiday", { tools: [Trip], handler: () => Fanout.run(Plan.call(Trip)) })
      return Fanout.run(Plan.atomic(Plan.all([Plan.call(Holiday), Plan.call(shop.Full, { what: "car", millis: 50 })])))
    }
    await atEveryCrash(program, async (session, when) => {
      assert.strictEqual((await session.run())._tag, "FanoutError", when)
      assert.deepStrictEqual(booked(session.ledger), [], when)
      assert.deepStrictEqual(session.violations(), [], when)
    })
  })
})
