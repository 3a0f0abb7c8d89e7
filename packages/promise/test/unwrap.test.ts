/**
 * Values and errors come out of reports.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  all,
  atomic,
  call,
  contract,
  openLog,
  reportOf,
  run,
  runCall,
  RunError,
  tool,
  unwrap
} from "@toolscope/promise"
import * as z from "zod"

class NotFound extends Error {
  override readonly name = "NotFound"
  readonly order = "b"
}

const find = tool({
  name: "find",
  parameters: z.object({ id: z.string() }),
  contract: contract.readOnly,
  execute: ({ id }) => (id === "a" ? 7 : Promise.reject(new NotFound("no such order")))
})

const errorOf = (promise: Promise<unknown>): Promise<any> =>
  promise.then(
    () => assert.fail("fulfilled"),
    (error: unknown) => error
  )

describe("runCall", () => {
  it("returns the value, or rejects with the tool's own error, whose report is within reach", async () => {
    assert.strictEqual((await runCall(find, { id: "a" })).toFixed(), "7")
    const error = await errorOf(runCall(find, { id: "b" }, { retry: 1 }))
    assert.instanceOf(error, NotFound)
    assert.strictEqual(reportOf(error)?.calls[0]?.attempts, 2)
  })

  it("rejects with a RunError if no tool threw", async () => {
    const refused = await errorOf(runCall(find, { id: 1 as never }))
    assert.match(refused.message, /^the plan was refused: \/plan\/params\/id: /)
    const denied = await errorOf(
      runCall(find, { id: "a" }, { approval: "always", onQuestion: ({ id }, { deny }) => deny(id) })
    )
    assert.instanceOf(denied, RunError)
    assert.deepStrictEqual([denied.message, reportOf(denied)], ["EssentialFailed (/: Denied)", denied.report])
    assert.instanceOf(await errorOf(runCall(find, { id: "a" }, { retries: 1 } as never)), TypeError)
  })

  it("rejects with the name and the fields of the error when a stored session replays", async () => {
    await using log = await openLog(":memory:")
    const failure = () => errorOf(runCall(find, { id: "b" }, { session: { id: "s", log } }))
    for (const { message, name, order } of [await failure(), await failure()])
      assert.deepStrictEqual([name, message, order], ["NotFound", "no such order", "b"])
  })
})

it("unwrap throws the error of the call that decided a plan", async () => {
  const report = run(all([call(find, { id: "a" }), call(find, { id: "b" })]), { tools: [find] })
  assert.instanceOf(await errorOf(report.then(unwrap)), NotFound)
  assert.throws(() => unwrap(report as never), /await the run first/)
})

it("an undo beside execute needs a contract with side effects", () => {
  const options = { name: "look", contract: contract.readOnly, execute: () => 1, compensate: () => {} }
  assert.throws(() => tool(options), /compensate needs a contract with side effects/)
})

it("unwrap does not hide a failed undo behind the tool's own error", async () => {
  const compensate = () => Promise.reject(new Error("no refunds"))
  const book = tool({ name: "book", contract: { effect: "additive" }, execute: () => 1, compensate })
  const report = run(atomic(all([call(book), call(find, { id: "b" })])), { concurrency: 1 })
  const error = await errorOf(report.then(unwrap))
  assert.instanceOf(error, RunError)
  assert.match(error.message, /no such order.*; not undone: \/0 \(book\)$/)
})

it("a probe beside execute gets the typed parameters, and settles a change in doubt", async () => {
  const book = tool({
    name: "book",
    parameters: z.object({ seat: z.string() }),
    contract: { effect: "additive" },
    execute: () => Promise.reject(new Error("connection reset")),
    probe: async ({ params }) => params.seat.startsWith("booked")
  })
  const statesOf = async (seat: string) => (await run(call(book, { seat }))).calls[0]!.effects.map(({ state }) => state)
  assert.deepStrictEqual([await statesOf("booked 1A"), await statesOf("lost 1B")], [["committed"], []])
})
