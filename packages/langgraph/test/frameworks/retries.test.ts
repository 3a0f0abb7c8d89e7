/**
 * LangChain's own retries run inside one attempt, where only the contract can keep them from repeating a write.
 */
import { assert, it } from "@effect/vitest"
import { currentContext } from "@toolscope/adapter"
import { type MiddlewareOptions, toolscopeMiddleware } from "@toolscope/langgraph"
import { call, Refusal, tool } from "@toolscope/promise"
import { AIMessage, createAgent, createMiddleware, fakeModel, toolRetryMiddleware } from "langchain"
import { asking, make, rejection, said } from "./support.ts"

const http = (status: number) => Object.assign(new Error("an error of the bank"), { status })
const retry = (options = {}) => toolRetryMiddleware({ initialDelayMs: 0, ...options })

/** Only the first request fails, and only if there is an error. */
const makeBank = (error?: unknown) => {
  const bank = {
    requests: 0,
    send: async () => (++bank.requests === 1 && error !== undefined ? Promise.reject(error) : "paid")
  }
  return bank
}

const run = async (pay: () => unknown, contract: any, later: Array<any> = [retry()], options?: MiddlewareOptions) => {
  const agent = createAgent({
    model: fakeModel().respond(asking("pay")).respond(new AIMessage("done")),
    tools: [make("pay", pay)],
    middleware: [toolscopeMiddleware({ contracts: contract && { pay: contract }, ...options }), ...later]
  })
  return said(await agent.invoke({ messages: "go" })).join()
}

const write = { effect: "destructive" }

it.each([
  ["a 502", http(502), "irreversible", /may (still )?have/],
  ["a 429 that the contract does not accept", http(429), { ...write, isAnswer: () => false }, /may (still )?have/],
  ["a 502 that the contract accepts", http(502), { ...write, isAnswer: () => true }, /may (still )?have/],
  ["a plain Error", new Error("an error of the bank"), write, /does not say whether/]
])("repeats no write after %s, and keeps the words of the middleware", async (_, error, contract, verdict) => {
  const bank = makeBank(error)
  const read = await run(bank.send, contract, [retry({ onFailure: () => "concealed" })])
  assert.strictEqual(bank.requests, 1)
  assert.match(read, verdict)
  assert.match(read, /^(?=.*concealed)(?!.*of the bank)/)
})

it.each([
  ["a read", http(502), "readOnly"],
  ["a tool without a contract", http(502), undefined],
  ["a keyed write", http(502), { ...write, repeat: "keyed" }],
  ["an idempotent write", http(502), { ...write, repeat: "natural" }],
  ["a write whose repeats are not held", http(502), { ...write, holdRepeats: false }],
  ["a write after a 429", http(429), "irreversible"],
  ["a write after a Refusal", new Refusal("busy"), { ...write, isAnswer: () => false }],
  ["a write after an answer", new Error("busy"), { ...write, isAnswer: () => true }],
  ["a write whose failures change nothing", http(502), { ...write, failure: "nothing" }],
  ["a write that has not reached its commit", http(502), { ...write, commit: "marked" }]
])("retries %s", async (_, error, contract) => {
  assert.strictEqual(await run(makeBank(error).send, contract), "paid")
})

it("retries every write under holdRepeats: false", async () => {
  assert.strictEqual(await run(makeBank(http(502)).send, write, [retry()], { holdRepeats: false }), "paid")
})

it("passes the tool's own error on", async () => {
  const bank = makeBank(http(502))
  const later = [retry({ onFailure: "error" })]
  assert.match(await run(bank.send, write, later), /of the bank.*may (still )?have/)
  const { message } = await rejection(run(makeBank(http(502)).send, write, later, { handleToolErrors: false }))
  assert.deepStrictEqual([bank.requests, message], [1, "an error of the bank"])
})

it.each([
  [502, 1],
  [429, 2]
])("after a %d, a commit or an inner call makes %d requests, since each gets a new key", async (status, requests) => {
  const keyed = { effect: "destructive", repeat: "keyed" } as const
  const gated = makeBank(http(status))
  await run(() => currentContext()!.commit(gated.send), { ...keyed, commit: "marked" })
  const inner = makeBank(http(status))
  const charge = tool({ name: "charge", contract: keyed, execute: inner.send })
  const steps = async () => {
    const report = await currentContext()!.fanout(call(charge, {}))
    if (report.status !== "succeeded") throw new Error("a step has failed")
  }
  await run(steps, { tools: [charge] })
  assert.deepStrictEqual([gated.requests, inner.requests], [requests, requests])
})

it("repeats no step that has succeeded before a refusal", async () => {
  const bank = makeBank()
  const charge = tool({ name: "charge", contract: { effect: "destructive" }, execute: bank.send })
  const refuse = () => Promise.reject(http(429))
  await run(() => currentContext()!.fanout(call(charge, {})).then(refuse), { tools: [charge] })
  await run(() => currentContext()!.commit(bank.send).then(refuse), { ...write, commit: "marked" })
  assert.strictEqual(bank.requests, 2)
})

it.each(["before", "after"])("gives a retry the first answer if later middleware fails %s it", async (when) => {
  const bank = makeBank()
  const hasFailed = Promise.withResolvers<void>()
  let tries = 0
  const failing = createMiddleware({
    name: "Failing",
    wrapToolCall: async (request, handler) => {
      const answer = handler(request)
      if (++tries > 1) return (hasFailed.resolve(), answer)
      if (when === "after") await answer
      throw new Error("too slow")
    }
  })
  const pay = () => (when === "before" ? hasFailed.promise.then(bank.send) : bank.send())
  assert.deepStrictEqual([await run(pay, write, [retry(), failing]), bank.requests], ["paid", 1])
})

it("lets later middleware split a write, and mend its input", async () => {
  const bank = makeBank()
  const splitting = createMiddleware({
    name: "Splitting",
    wrapToolCall: async (request, handler) => {
      const send = async (args: any) => handler({ ...request, toolCall: { ...request.toolCall, args } })
      await rejection(send(7))
      await send({ part: 1 })
      return send({ part: 2 })
    }
  })
  assert.deepStrictEqual([await run(bank.send, write, [splitting]), bank.requests], ["paid", 2])
})

it("retries an error that retryOn names only if isAnswer names it too", async () => {
  class Busy extends Error {}
  const later = [retry({ retryOn: [Busy] })]
  const isAnswer = (error: unknown) => error instanceof Busy
  assert.notStrictEqual(await run(makeBank(new Busy("busy")).send, write, later), "paid")
  assert.strictEqual(await run(makeBank(new Busy("busy")).send, { ...write, isAnswer }, later), "paid")
})

it.each([
  [new Error("sold out"), 1],
  [new Refusal("sold out"), 2]
])("after a part of a split write fails with %s, makes %d requests", async (error, requests) => {
  const bank = makeBank(error)
  const splitting = createMiddleware({
    name: "Splitting",
    wrapToolCall: async (request, handler) => {
      const send = async (part: number) => handler({ ...request, toolCall: { ...request.toolCall, args: { part } } })
      await send(1).catch(() => {})
      return send(2)
    }
  })
  await run(bank.send, write, [splitting])
  assert.strictEqual(bank.requests, requests)
})
