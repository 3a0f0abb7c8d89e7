/** One `reasonOf` tells the failures of a call apart, wherever the call is made. */
import { assert, describe, expectTypeOf, it } from "@effect/vitest"
import type { CallError } from "@toolscope/core"
import {
  call,
  composite,
  contract,
  openLog,
  type Reason,
  reasonOf,
  Refusal,
  run,
  runSession,
  type RunSessionOptions,
  type SessionContext,
  tool,
  unwrap
} from "@toolscope/promise"
import * as z from "zod"

const parameters = z.object({ order: z.string(), card: z.string() })
const order = { order: "7", card: "visa" }
const hang = (_: unknown, { signal }: { readonly signal: AbortSignal }) =>
  new Promise<void>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)))
const makePay = (execute: typeof hang, more = {}) =>
  tool({ name: "pay", parameters, contract: contract.once(["order"]), timeout: 50, execute, ...more })
type Pay = ReturnType<typeof makePay>

const book = tool({ name: "book", contract: contract.irreversible, execute: () => {}, compensate: () => {} })

const makeCheckout = (pay: Pay) =>
  composite({
    name: "checkout",
    tools: [pay],
    execute: async (_, { fanout }) => unwrap(await fanout(call(pay, order)))
  })

const places: Record<string, (pay: Pay, session: SessionContext) => Promise<unknown>> = {
  alone: async (pay, { run }) => unwrap(await run(call(pay, order))),
  "as a final call": (pay, { atomic, run }) =>
    atomic(async () => [await run(call(book)), await run(call(pay, order), { final: true })]),
  "in a composite tool": async (pay, { run }) => unwrap(await run(call(makeCheckout(pay))))
}

describe.each(Object.keys(places))("the reason of a call %s", (place) => {
  const succeed = async () => {}
  const down = () => Promise.reject(Object.assign(new Error("down"), { status: 503 }))
  it.each([
    [{ _tag: "Denied", expired: false }, makePay(succeed, { approval: "always" })],
    [{ _tag: "RepeatRefused", hasHappened: true }, makePay(succeed)],
    [{ _tag: "InDoubt", hasHappened: false }, makePay(hang)],
    [{ _tag: "InDoubt", hasHappened: false }, makePay(down)],
    [{ _tag: "TimedOut" }, makePay(hang, { contract: contract.readOnly })]
  ])("is %o, also in a replay", async (expected, pay) => {
    await using log = await openLog()
    const options: Omit<RunSessionOptions, "id"> = {
      log,
      tools: [pay, book, makeCheckout(pay)],
      onQuestion: ({ id }, { deny }) => deny(id)
    }
    if (expected._tag === "RepeatRefused")
      await runSession(({ run }) => run(call(pay, { ...order, card: "amex" })), { id: "earlier", ...options })
    for (const _ of ["first run", "replay"]) {
      const reason = await runSession((session) => places[place]!(pay, session), { id: "s", ...options }).catch(
        reasonOf
      )
      assert.deepInclude(reason, { ...expected, tool: "pay" })
      assert.match(Object(reason).advice, /^"pay" (inside "checkout" )?at \/ /)
    }
  })
})

it("has no reason for a success, for what a tool threw without acting, or for other values", async () => {
  const once = { contract: contract.irreversible }
  const declined = makePay(() => Promise.reject(new Refusal("declined")), once)
  const reports = [await run(call(book)), await run(call(declined, order))]
  assert.isEmpty([...reports, new Error("other"), "text", undefined].flatMap((value) => reasonOf(value) ?? []))
})

it("a misspelt identity is refused when the tool is made", () => {
  const make = () => makePay(hang, { contract: contract.once(["oder"]) })
  assert.throws(make, 'identity names "oder", which is no parameter')
})

it("has the tags of the core's reasons", () => {
  expectTypeOf<Reason["_tag"]>().toEqualTypeOf<CallError.Reason["_tag"] | "InDoubt">()
})
