/**
 * Which rejections of a promise tool count as its bugs, and when they are logged.
 */
import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Result from "effect/Result"
import { Contract, Fanout, Plan, Tool } from "../../src/index.ts"
import { isProgrammingError } from "../../src/internal/data/programmingErrors.ts"

const thrownBy = (run: () => unknown): unknown => Result.merge(Result.try(run))

const readTimeout = (options?: any): unknown => options.timeout

it.each([
  thrownBy(readTimeout),
  thrownBy(() => (1).toFixed(200)),
  thrownBy(() => new RegExp("(".trim())),
  thrownBy(() => Buffer.from(undefined as never)),
  new ReferenceError("order is not defined")
])("%s is a bug", (error) => assert.isTrue(isProgrammingError(error)))

it.each([
  new TypeError("fetch failed"),
  new TypeError("terminated"),
  new TypeError("Failed to fetch"),
  new TypeError("Load failed"),
  new TypeError("the socket closed", { cause: { code: "ECONNRESET" } }),
  Object.assign(new TypeError("Unable to connect"), { code: "ConnectionRefused" }),
  Object.assign(new TypeError("no such order"), { status: 404 }),
  thrownBy(() => JSON.parse("<html>Bad Gateway</html>")),
  new DOMException("This operation was aborted", "AbortError"),
  new Error("sold out"),
  { name: "TypeError", message: "from the body of a reply" },
  undefined
])("%s is no bug", (error) => assert.isFalse(isProgrammingError(error)))

const logOf = async (plan: Plan.Plan<unknown, unknown>): Promise<ReadonlyArray<string>> => {
  const lines: Array<string> = []
  const logger = Logger.make(({ cause, message }) => void lines.push(`${String(message)} ${Cause.pretty(cause)}`))
  await Effect.runPromiseExit(Effect.provide(Fanout.run(plan), Logger.layer([logger])))
  return lines
}

const look = { contract: Contract.readOnly, execute: async () => readTimeout() }

it("logs one place once for each tool", async () => {
  const [a, b] = [Tool.fromPromise("a", look), Tool.fromPromise("b", look)]
  const lines = await logOf(Plan.all([a, a, b].map((tool) => Plan.settled(Plan.call(tool)))))
  assert.lengthOf(lines, 2)
  assert.match(lines.join(), /"a".*readTimeout.*"b".*readTimeout/s)
})

it.each([
  ["an invalid header", () => new Headers({ authorization: "Bearer s3cret\n." })],
  ["an invalid URL", () => new Request("undefined/orders?key=s3cret")],
  ["its cause", () => Promise.reject(new TypeError("bad request", { cause: { token: "s3cret" } }))]
])("logs a bug without the secret in %s", async (_, run) => {
  const log = (await logOf(Plan.call(Tool.fromPromise("leaky", { ...look, execute: async () => run() })))).join()
  assert.match(log, /"leaky" threw.*TypeError.*programmingErrors\.test/s)
  assert.notInclude(log, "s3cret")
})

it("logs a bug that follows a stop", async () => {
  const execute = async (_: unknown, { signal }: { readonly signal: AbortSignal }) => {
    await new Promise((resolve) => signal.addEventListener("abort", resolve))
    return readTimeout()
  }
  const loser = Plan.call(Tool.fromPromise("loser", { ...look, execute }))
  const winner = Plan.call(Tool.fromPromise("winner", { ...look, execute: async () => 1 }))
  assert.match((await logOf(Plan.firstSuccess([loser, winner]))).join(), /"loser".*readTimeout/s)
})
