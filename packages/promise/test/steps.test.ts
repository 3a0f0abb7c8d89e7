/**
 * Steps that depend on each other: atomic scopes, and tools made of tools.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  answer,
  atomic,
  AtomicError,
  all,
  call,
  composite,
  contract,
  deadline,
  openLog,
  openSession,
  type Plan,
  type Report,
  run,
  runAtomic,
  runCall,
  runSession,
  type SessionContext,
  SuspendedError,
  type Tool,
  tool,
  unwrap
} from "@toolscope/promise"
import { Judgement } from "@toolscope/promise/internal/shared/adapters"
import * as z from "zod"

const errorOf = (promise: Promise<unknown>): Promise<any> =>
  promise.then(
    () => assert.fail("fulfilled"),
    (error: unknown) => error
  )

const untilAborted = (signal: AbortSignal) =>
  new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)))

const shop = () => {
  const ledger: Array<string> = []
  let hang = () => {}
  const isHanging = new Promise<void>((resolve) => (hang = resolve))
  const booking = {
    parameters: z.object({ what: z.string() }),
    contract: { effect: "additive", failure: "nothing" },
    compensate: ({ params }: { params: { what: string } }) => void ledger.push(`cancel ${params.what}`),
    execute: async ({ what }: { what: string }, { signal }: { signal: AbortSignal }) => {
      if (what === "car") throw new RangeError("sold out")
      ledger.push(`book ${what}`)
      if (what !== "slow") return what
      hang()
      return untilAborted(signal)
    }
  } as const
  const book = tool({ ...booking, name: "book" })
  const approved = tool({ ...booking, name: "approved", approval: "always" })
  const mail = tool({ name: "mail", contract: contract.irreversible, execute: () => void ledger.push("mail") })
  return { approved, book, isHanging, ledger, mail }
}

const linesOf = ({ calls: [first] }: Report) =>
  first!.calls!.map(({ effects, outcome, tool }) => [tool, outcome, ...effects.map(({ state }) => state)].join(" "))

describe("runAtomic", () => {
  it("returns the value of its function, and keeps the changes", async () => {
    const { book, ledger } = shop()
    assert.strictEqual((await runAtomic(() => runCall(book, { what: "hotel" }))).toUpperCase(), "HOTEL")
    assert.deepStrictEqual(ledger, ["book hotel"])
  })

  it("undoes runs, nested scopes and the fan-outs of a session, last first", async () => {
    const { book, ledger } = shop()
    await using session = await openSession({ tools: [book] })
    const error = await errorOf(
      runAtomic(async () => {
        await runCall(book, { what: "flight" })
        await session.fanout(call(book, { what: "train" }))
        await runAtomic(() => runCall(book, { what: "hotel" }))
        await runAtomic(() => runCall(book, { what: "car" }))
      })
    )
    assert.instanceOf(error, AtomicError)
    assert.instanceOf(error.reason, RangeError)
    assert.deepStrictEqual([error.undone.length, error.remaining], [3, []])
    assert.deepStrictEqual(ledger.slice(3), ["cancel hotel", "cancel train", "cancel flight"])
  })

  it("stops the other branches of a Promise.all, and starts none of their later steps", async () => {
    const { book, isHanging, ledger } = shop()
    let branch!: Promise<unknown>
    const trip = runAtomic(() => {
      branch = run(call(book, { what: "slow" })).then(() => runCall(book, { what: "later" }))
      return Promise.all([branch, isHanging.then(() => runCall(book, { what: "car" }))])
    })
    await errorOf(trip)
    assert.match((await errorOf(branch)).message, /starts nothing more/)
    assert.deepStrictEqual(ledger, ["book slow", "cancel slow"])
  })

  it("is undone when its signal is aborted, and leaves a parallel scope alone", async () => {
    const { book, isHanging, ledger } = shop()
    const lost = new AbortController()
    const loser = errorOf(runAtomic(() => runCall(book, { what: "slow" }), { signal: lost.signal }))
    await runAtomic(() => isHanging.then(() => runCall(book, { what: "hotel" })))
    lost.abort("the other one won")
    assert.strictEqual((await loser).reason, "the other one won")
    assert.deepStrictEqual(ledger, ["book slow", "book hotel", "cancel slow"])
  })

  it("refuses a tool without an undo, but not in the undo or the handler of another tool", async () => {
    const { ledger, mail } = shop()
    assert.match((await errorOf(runAtomic(() => runCall(mail)))).message, /"mail" cannot be undone/)
    const execute = () => runCall(mail)
    const invite = tool({ name: "invite", contract: { effect: "additive" }, compensate: execute, execute })
    await errorOf(runAtomic(() => runCall(invite).then(() => Promise.reject(new Error("no room")))))
    assert.deepStrictEqual(ledger, ["mail", "mail"])
  })

  it("refuses wrong arguments, and fan-outs that it could not undo", async () => {
    const { book, ledger } = shop()
    assert.match((await errorOf(runAtomic(7 as never))).message, /must be a function, got 7/)
    assert.match((await errorOf(runAtomic(() => {}, { undo: Infinity }))).message, /undo must be finite/)
    await using log = await openLog()
    const stored = await errorOf(runAtomic(() => runSession(() => {}, { id: "s", log, tools: [] })))
    assert.match(stored.message, /runSession\(\): the atomic scope around this call could not undo it/)
    const trip = tool({
      name: "trip",
      contract: { effect: "additive" },
      execute: (_, { fanout }) => runAtomic(() => fanout(call(book, { what: "hotel" })))
    })
    assert.match(
      (await errorOf(runCall(trip, {}, { tools: [book] }))).message,
      /a tool uses the atomic\(\) and fanout\(\) of its context/
    )
    assert.deepStrictEqual(ledger, [])
  })
})

describe("a tool made of tools", () => {
  it("refuses a run of its own, whose changes neither its report nor a scope around it would know", async () => {
    const { book, ledger } = shop()
    const hotel = () => runCall(book, { what: "hotel" })
    const ways: Array<() => unknown> = [hotel, () => run(call(book, { what: "hotel" })), () => runAtomic(hotel)]
    ways.push(async () => (await openSession({ tools: [book] })).fanout(call(book, { what: "hotel" })))
    ways.push(async () =>
      runSession(({ run }) => run(call(book, { what: "hotel" })), { id: "s", log: await openLog(), tools: [book] })
    )
    for (const execute of ways) {
      const error = await errorOf(runCall(composite({ name: "trip", tools: [book], execute })))
      assert.match(error.message, /cannot be called inside the composite "trip".*fanout\(\)/)
    }
    assert.deepStrictEqual(ledger, [])
  })

  it("advises the developer, and not the model, to add the undo that a plan inside it lacks", async () => {
    const mail = tool({ name: "mail", contract: { effect: "additive" }, execute: () => "sent" })
    const over = (name: string, inner: Tool, plan: Plan) =>
      composite({ name, tools: [inner], execute: async (_, { fanout }) => unwrap(await fanout(plan)) })
    const trip = over("trip", mail, atomic(call(mail)))
    for (const outer of [trip, over("holiday", trip, call(trip))]) {
      const failed = (await run(call(outer))).calls[0]!
      assert.include(failed.error!.message, "compensate")
      const read = JSON.stringify([
        Judgement.of(failed),
        Judgement.linesInside(failed),
        Judgement.forModel(failed).error
      ])
      assert.include(read, "the application planned it this way")
      assert.notInclude(read, "compensate")
    }
  })

  it("lets the tools that it calls, and their undos, start runs of their own", async () => {
    const { book, ledger } = shop()
    const inner = tool({
      name: "inner",
      contract: { effect: "additive" },
      execute: () => runCall(book, { what: "hotel" }),
      compensate: () => runCall(book, { what: "refund" })
    })
    const trip = composite({
      name: "trip",
      tools: [inner, book],
      execute: (_, { fanout }) => fanout(atomic(all([call(inner), call(book, { what: "car" })])), { concurrency: 1 })
    })
    await run(call(trip))
    assert.deepStrictEqual(ledger, ["book hotel", "book refund"])
  })

  const tripOf = ({ approved, book }: ReturnType<typeof shop>, last: "car" | "slow" | "approved" | "taxi") =>
    composite({
      name: "trip",
      tools: [book, approved],
      execute: (_, { atomic, fanout }) =>
        atomic(async () => {
          unwrap(await fanout(call(book, { what: "flight" })))
          return unwrap(await fanout(call(last === "approved" ? approved : book, { what: last })))
        })
    })

  it("fails with the error of the tool inside, and lists its calls with their errors", async () => {
    const report = await run(call(tripOf(shop(), "car")))
    assert.deepStrictEqual(linesOf(report), ["book Succeeded compensated", "book Failed"])
    assert.instanceOf(report.calls[0]!.error!.cause, RangeError)
    assert.instanceOf(report.calls[0]!.calls![1]!.error!.cause, RangeError)
  })

  it("undoes its scope when it is stopped", async () => {
    const own = shop()
    const stop = new AbortController()
    void own.isHanging.then(() => stop.abort())
    const report = await run(deadline(call(tripOf(own, "slow")), "1 minute"), { signal: stop.signal })
    assert.strictEqual(report.calls[0]!.outcome, "Cancelled")
    assert.deepStrictEqual(linesOf(report), ["book Succeeded compensated", "book Cancelled compensated"])
  })

  it("may call only its own tools, even if the run has more", async () => {
    const { book, ledger, mail } = shop()
    const trip = composite({
      name: "trip",
      tools: [book],
      execute: async (_, { fanout }) => unwrap(await fanout(call(mail), { tools: [mail] }))
    })
    const { calls } = await run(call(trip), { tools: [trip, mail] })
    assert.match(calls[0]!.error!.message, /add "mail" to its tools/)
    assert.deepStrictEqual(ledger, [])
    assert.throws(() => composite({ name: "a", tools: [book, shop().book], execute: () => {} }), /two tools are named/)
    assert.throws(() => composite({ name: "a", contract: contract.readOnly } as never), /unknown option "contract"/)
  })

  it("is suspended with its changes in place, and is denied and undone after a no", async () => {
    const own = shop()
    await using log = await openLog()
    const again = () => run(call(tripOf(own, "approved")), { session: { id: "s", log } })
    const suspended = await again()
    assert.deepStrictEqual([suspended.status, own.ledger], ["suspended", ["book flight"]])
    await answer(log, "s", suspended.questions[0]!.id, false)
    const report = await again()
    assert.strictEqual(report.calls[0]!.outcome, "Denied")
    assert.deepStrictEqual(linesOf(report), ["book Succeeded compensated", "approved Denied"])
  })

  it("is undone after a suspension by a plan around it, whose run does not list the tools inside", async () => {
    const own = shop()
    await using log = await openLog()
    const plan = atomic(all([call(tripOf(own, "taxi")), call(own.approved, { what: "car" })]))
    const suspended = await run(plan, { session: { id: "s", log } })
    await answer(log, "s", suspended.questions[0]!.id, true)
    await run(plan, { session: { id: "s", log } })
    assert.deepStrictEqual(own.ledger, ["book flight", "book taxi", "cancel taxi", "cancel flight"])
  })

  it("undoes a scope that it has not awaited, before its call settles", async () => {
    const { book, ledger } = shop()
    const trip = composite({
      name: "trip",
      tools: [book],
      execute: (_, { atomic, fanout }) =>
        new Promise((resolve) => {
          void atomic(async () => {
            resolve(unwrap(await fanout(call(book, { what: "hotel" }))))
            await new Promise(() => {})
          })
        })
    })
    assert.deepStrictEqual(linesOf(await run(call(trip))), ["book Succeeded compensated"])
    assert.deepStrictEqual(ledger, ["book hotel", "cancel hotel"])
  })

  it("refuses a commit inside an atomic scope", async () => {
    const pay = tool({
      name: "pay",
      contract: { effect: "additive", commit: "marked" },
      execute: (_, { atomic, commit }) => atomic(() => commit(() => assert.fail("committed")))
    })
    assert.match((await errorOf(runCall(pay))).message, /commit\(\): cannot be called inside an atomic scope/)
  })
})

describe("an atomic scope in runSession", () => {
  it("survives a suspension, runs its function again, and is undone once", async () => {
    const { approved, book, ledger } = shop()
    await using log = await openLog()
    const trip = async ({ atomic, run, step }: SessionContext) => {
      const seen: Array<unknown> = []
      const error = await errorOf(
        atomic(async () => {
          seen.push(unwrap(await run(call(book, { what: "flight" }))), await step("choose", () => ledger.length))
          unwrap(await run(call(approved, { what: "car" })))
        })
      )
      return [seen, error.message]
    }
    const again = () => runSession(trip, { id: "s", log, tools: [book, approved] })
    const suspended = await errorOf(again())
    assert.instanceOf(suspended, SuspendedError)
    assert.deepStrictEqual(ledger, ["book flight"])
    await answer(log, "s", suspended.questions[0]!.id, true)
    const end = [["flight", 1], "RangeError: sold out; undone: book; nothing remains"]
    assert.deepStrictEqual([await again(), await again()], [end, end])
    assert.deepStrictEqual(ledger, ["book flight", "cancel flight"])
  })

  it("is undone before a stopped program ends, and kept by one that is handed over", async () => {
    for (const onAbort of ["stop", "handOver"] as const) {
      const { book, isHanging, ledger } = shop()
      await using log = await openLog()
      const abort = new AbortController()
      void isHanging.then(() => abort.abort())
      const trip = ({ atomic, run }: SessionContext) =>
        atomic(async () => [await run(call(book, { what: "flight" })), await run(call(book, { what: "slow" }))])
      await errorOf(runSession(trip, { id: "s", log, tools: [book], signal: abort.signal, onAbort, drain: 10 }))
      assert.deepStrictEqual(ledger.slice(2), onAbort === "stop" ? ["cancel slow", "cancel flight"] : [])
    }
  })
})
