/** A failure never counts as a success: neither one that a write returns, nor a failed run in an atomic scope. */
import { assert, describe, it } from "@effect/vitest"
import * as z from "zod"
import {
  answer,
  AtomicError,
  call,
  composite,
  contract,
  type ExecuteContext,
  isPlainRefusal,
  openLog,
  openSession,
  type Plan,
  Refusal,
  type Report,
  run,
  runAtomic,
  runCall,
  runSession,
  tool
} from "../src/index.ts"

const rejectionOf = (promise: Promise<unknown>): Promise<any> =>
  promise.then(
    () => assert.fail("it has succeeded"),
    (error: unknown) => error
  )

describe("a write that returns a failure", () => {
  const declined = () => new Response("declined", { status: 402 })
  type Send = () => unknown
  const gated = { commit: "marked" } as const

  it.each([
    ["as its value", {}, (send: Send) => send()],
    ["from its commit", gated, (send: Send, { commit }: ExecuteContext) => commit(send).then(() => "paid")]
  ] as const)("%s fails with that value, and its order can still be paid", async (_, more, execute) => {
    const responses = [declined(), { data: null, error: { code: "23505" } }, "receipt"]
    let requests = 0
    const pay = tool({
      name: "pay",
      parameters: z.object({ order: z.number() }),
      contract: contract.once(["order"], { isAnswer: isPlainRefusal, ...more }),
      execute: (_, context) => execute(() => responses[requests++], context)
    })
    await using log = await openLog()
    const payAs = (id: string) => runCall(pay, { order: 7 }, { session: { id, log } })
    assert.deepInclude(await rejectionOf(payAs("first")), { status: 402, value: responses[0] })
    assert.strictEqual((await rejectionOf(payAs("second"))).value, responses[1])
    for (const id of ["third", "fourth"]) await payAs(id)
    assert.strictEqual((await rejectionOf(payAs("first"))).status, 402)
    assert.strictEqual(requests, 3)
  })

  const payTwice = async (value: unknown, more: object = {}) => {
    let requests = 0
    const send = () => (requests++, value)
    const pay = tool({
      name: "pay",
      parameters: z.object({ order: z.number() }),
      contract: contract.once(["order"], { landsWithin: 0, ...more }),
      execute: (_, { commit }) => ("commit" in more ? commit(send) : send())
    })
    await using log = await openLog()
    const payAs = (id: string) => run(call(pay, { order: 7 }), { session: { id, log } })
    return [(await payAs("first")).status, (await payAs("second")).status, requests]
  }

  it.each([
    [{ ok: false, error: "card_declined" }, {}],
    [{ success: false }, gated],
    [{ error: { code: "card_declined" }, message: "No funds" }, {}],
    // a handler that catches every error may return this after the bank has charged
    [{ error: "timeout" }, { failure: "nothing" }]
  ])("such as %j is no receipt under once, and frees no order", async (value, more) =>
    assert.deepStrictEqual(await payTwice(value, more), ["failed", "failed", 1])
  )

  it.each([
    { ok: true },
    { id: "ch_1", error: null },
    { id: "ch_1", error: "no receipt was mailed" },
    { error: [] },
    "Error: 7"
  ])("is not seen in the receipt %j", async (value) =>
    assert.deepStrictEqual(await payTwice(value), ["succeeded", "succeeded", 1])
  )

  it("in a shape of its own stays a value without once", async () => {
    const post = tool({ name: "post", contract: contract.request(), execute: () => ({ ok: false }) })
    assert.deepStrictEqual(await runCall(post), { ok: false })
  })

  it("after a redirect is no plain refusal", async () => {
    const execute = () => Object.defineProperty(declined(), "redirected", { value: true })
    assert.isFalse(
      isPlainRefusal(await rejectionOf(runCall(tool({ name: "pay", contract: contract.request(), execute }))))
    )
  })

  it("from a commit lets its handler fall back, also after a restart", async () => {
    const requests: Array<string> = []
    const save = tool({
      name: "save",
      contract: { effect: "mutating", isAnswer: isPlainRefusal, ...gated },
      execute: async (_, { ask, commit }) => {
        const { error } = await commit(() => (requests.push("update"), { data: null, error: { status: 404 } }))
        await ask({ prompt: "Create it?", schema: z.boolean() })
        return error.status === 404 && commit(() => (requests.push("create"), "created"))
      }
    })
    await using log = await openLog()
    const start = () => run(call(save), { session: { id: "save", log } })
    for (const { id } of (await start()).questions) await answer(log, "save", id, true)
    assert.deepStrictEqual([(await start()).value, requests], ["created", ["update", "create"]])
  })

  it("is a value if its tool only reads", async () => {
    assert.strictEqual(
      (await runCall(tool({ name: "get", contract: contract.readOnly, execute: declined }))).status,
      402
    )
  })
})

describe("inside an atomic scope", () => {
  type Run = (plan: Plan, options?: { readonly final: boolean }) => Promise<Report>
  let did: Array<string> = []
  const booking = (name: string, execute: () => unknown) =>
    tool({ name, contract: { effect: "additive" }, execute, compensate: () => did.push(`cancel ${name}`) })
  const flight = booking("flight", () => did.push("flight"))
  const hotel = booking("hotel", () => Promise.reject(new Refusal("sold out")))
  const pay = tool({ name: "pay", contract: contract.request(), execute: () => did.push("pay") })
  const tools = [flight, hotel, pay]

  const scopes: Record<string, (steps: (run: Run) => Promise<unknown>) => Promise<unknown>> = {
    runAtomic: (steps) => runAtomic(() => steps(run)),
    "a job": async (steps) => {
      await using log = await openLog()
      return await runSession(({ atomic, run }) => atomic(() => steps(run)), { id: "trip", log, tools })
    },
    "a session": async (steps) => {
      await using session = await openSession({ tools })
      return await runAtomic(() => steps(session.fanout))
    },
    "a composite tool": (steps) =>
      runCall(composite({ name: "trip", tools, execute: (_, { atomic, fanout }) => atomic(() => steps(fanout)) }))
  }

  it.each(Object.keys(scopes))("of %s, a failed run rejects, so nothing is paid", async (scope) => {
    did = []
    const error = await rejectionOf(
      scopes[scope]!(async (run) => {
        await run(call(flight))
        await run(call(hotel))
        await run(call(pay), { final: true })
      })
    )
    assert.include(error.message, "sold out")
    assert.deepStrictEqual(did, ["flight", "cancel flight"])
  })

  it.each(Object.keys(scopes))("of %s, the code may catch that and continue", async (scope) => {
    did = []
    await scopes[scope]!(async (run) => {
      await run(call(hotel)).catch(() => run(call(flight)))
      await run(call(pay), { final: true })
    })
    assert.deepStrictEqual(did, ["flight", "pay"])
  })

  it("a refused plan and a stopped run reject too", async () => {
    for (const start of [
      () => run({ call: "train" }, { tools }),
      () => run(call(flight), { signal: AbortSignal.abort() })
    ])
      assert.instanceOf(await rejectionOf(runAtomic(start)), AtomicError)
  })
})

it("the imported run refuses a job's write in a plan that is data", async () => {
  await using log = await openLog()
  const tools = [tool({ name: "mail", contract: contract.request(), execute: () => assert.fail("it has started") })]
  const job = () => run({ all: [{ id: "a", call: "mail" }] }, { tools })
  const error = await rejectionOf(runSession(job, { id: "job", log, tools }))
  assert.match(String(error), /^TypeError: "mail" cannot run here.*session's run/)
})
