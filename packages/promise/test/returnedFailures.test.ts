/**
 * A value that reports an outage or a decline wins no race, and stays a value where somebody reads it.
 */
import { assert, it } from "@effect/vitest"
import { call, type Contract, contract, firstSuccess, run, tool } from "../src/index.ts"

const returning = (name: string, given: Contract, value: () => unknown) =>
  call(tool({ name, contract: given, execute: value }))

/** Returns the value of the plan, or its status. */
const withFallback = async (given: Contract, first: unknown) => {
  const calls = [returning("first", given, () => first), returning("second", given, () => "fallback")]
  const { status, value } = await run(firstSuccess(calls, { stagger: "infinity" }))
  return value ?? status
}

it("a response with 503 loses a race, and is the finding of a lone read", async () => {
  const down = () => new Response(null, { status: 503 })
  assert.strictEqual(await withFallback(contract.readOnly, down()), "fallback")
  assert.strictEqual((await run(returning("check", contract.readOnly, down))).status, "succeeded")
})

it("a read that returns an outage is retried", async () => {
  const statuses = [429, 200]
  const look = tool({
    name: "look",
    contract: contract.readOnly,
    execute: () => new Response(null, { status: statuses.shift()! })
  })
  assert.strictEqual((await run(call(look, {}, { retry: 1 }))).value?.status, 200)
})

it.each([
  [{ ok: false, error: "invalid_number" }, "fallback"],
  [{ data: null, errors: [{ message: "No such recipient" }] }, "fallback"],
  [{ error: Object.assign(new Error("no credit"), { status: 402 }) }, "fallback"],
  [{ ok: false, error: { code: "CHANNEL_NOT_FOUND", message: "We know of none" } }, "fallback"],
  [{ ok: false }, "failed"],
  [{ ok: false, error: "other side closed" }, "failed"],
  [{ ok: false, error: "Cannot read properties of undefined (reading 'sid')" }, "failed"],
  [{ ok: false, error: "Invalid time value" }, "failed"],
  [{ ok: false, error: "ERR_INVALID_ARG_TYPE" }, "failed"],
  [{ ok: false, error: "invalid_response" }, "failed"],
  [{ ok: false, error: "already_sent" }, "failed"],
  [{ ok: false, error: "duplicate_rejected" }, "failed"],
  [{ data: null, errors: [{ message: "Cannot return null for non-nullable field Message.id" }] }, "failed"],
  [{ ok: false, error: "The request timed out" }, "failed"],
  [{ ok: false, error: "internal_error" }, "failed"],
  [{ ok: false, error: new TypeError("x is not a function") }, "failed"]
])("after the decline %j of a request, a race gives: %s", async (decline, expected) => {
  assert.strictEqual(await withFallback(contract.request(), decline), expected)
})

it("the decline of an irreversible write starts no fallback, and that of a command is its value", async () => {
  const decline = { ok: false, error: "invalid_number" }
  assert.strictEqual(await withFallback(contract.irreversible, decline), "failed")
  assert.deepStrictEqual(await withFallback(contract.command(), decline), decline)
})
