/**
 * What the shapes of errors mean. `integration/test/live/clientOutages.test.ts` has the errors of real clients.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Refusal } from "../../src/index.ts"
import { judgeFailure } from "../../src/internal/data/clients/judgeFailure.ts"

const errorWith = (fields: object, message = "failed") => Object.assign(new Error(message), fields)
const wrap = (cause: unknown) => ({ _tag: "MailError", cause })
const refused = errorWith({ code: "ECONNREFUSED", syscall: "connect" })
const fetchFailed = new TypeError("fetch failed", { cause: refused })
const reset = errorWith({ code: "ECONNRESET", syscall: "read" })
const aws = (name: string, attempts = 1) => errorWith({ name, $metadata: { httpStatusCode: 400, attempts } })
const smtp = (responseCode: number, command: string, code = "EMESSAGE") => errorWith({ code, command, responseCode })
const grpc = (code: number) => errorWith({ code, details: "", metadata: {} })
class ApiConnectionError extends Error {}

const judge = (error: unknown) => [judgeFailure(error).outlook, Contract.isPlainRefusal(error)]
const table = (errors: Record<string, unknown>) => it.each(Object.entries(errors))

table({
  "a refused socket": refused,
  "both addresses of a host": new TypeError("fetch failed", { cause: new AggregateError([refused, refused]) }),
  "a wrapped fetch": wrap(wrap(fetchFailed)),
  "a 403 with Retry-After": errorWith({ response: { status: 403, headers: { "Retry-After": "2" } } }),
  "a 403 at the end of a quota": errorWith({ status: 403, response: { headers: { "x-ratelimit-remaining": "0" } } }),
  "a 429 as the code beside a response": errorWith({ code: 429, response: {} }),
  "the throttling of AWS": aws("ThrottlingException"),
  "a deadlock": wrap(errorWith({ code: "40P01" })),
  "a deadlock of MySQL": errorWith({ code: "ER_LOCK_DEADLOCK", sqlState: "40001" }),
  "a busy SQLite": errorWith({ code: "ERR_SQLITE_ERROR", errcode: 517 }),
  "a deferred mail": smtp(451, "DATA"),
  "a 421 as the greeting": smtp(421, "CONN", "EPROTOCOL")
})("%s may pass, and has changed nothing", (_, error) => assert.deepStrictEqual(judge(error), ["outage", true]))

table({
  "a refused connection of an unknown client": new ApiConnectionError("no connection", { cause: fetchFailed }),
  "a refused connection after a retry": errorWith({ code: "ECONNREFUSED", syscall: "connect", attemptNumber: 2 }),
  "a refused connection beside a reset": new AggregateError([reset, refused]),
  "a refused connection beside an unknown error": new AggregateError([new Error("why"), refused]),
  "a refused connection behind a 502": errorWith({ status: 502, cause: fetchFailed }),
  "the throttling of AWS after a retry": aws("ThrottlingException", 3),
  "a terminated connection of PostgreSQL": errorWith({ code: "57P01" }),
  "a commit with an unknown end": errorWith({ code: "40003" }),
  "a 421 after the message": smtp(421, "DATA"),
  "an unavailable gRPC server": grpc(14),
  "an exhausted one": grpc(8),
  "a 429 in words": new Error("HTTP 429"),
  "a refusal for a 503": new Refusal("could not begin", { cause: { status: 503 } })
})("%s may pass, but its codes prove nothing", (_, error) => assert.deepStrictEqual(judge(error), ["outage", false]))

table({
  "a 410 that says timed out": errorWith({ status: 410 }, "The reservation has timed out"),
  "a 400 that speaks of a timeout": errorWith({ status: 400 }, "timeout must be a number"),
  "a 403 with quota left": errorWith({ status: 403, headers: { "x-ratelimit-remaining": "40" } }),
  "a 409": errorWith({ status: 409 }),
  "a blocked mail": Object.assign(smtp(554, "DATA"), { message: "Service unavailable; host blocked" }),
  "a failed condition of AWS": aws("ConditionalCheckFailedException"),
  "a missing entity of gRPC": grpc(5),
  "a refusal that says timed out": new Refusal("The offer has timed out")
})("%s is final", (_, error) => assert.strictEqual(judgeFailure(error).outlook, "final"))

table({
  "a page that is not JSON": new SyntaxError("Unexpected token '<'"),
  "a number in a text": new Error("Order 429 is unknown"),
  "no error at all": undefined
})("%s shows nothing", (_, error) => assert.deepStrictEqual(judge(error), ["unknown", false]))

it("a 409 may pass only for a repeated key", () => {
  const outlookOf = (status: number) => judgeFailure({ status }, { repeatsKey: true }).outlook
  assert.deepStrictEqual([outlookOf(409), outlookOf(402)], ["outage", "final"])
})

it("words never prove an answer, so no undo is repeated after them", () => {
  const errors = [new Error("HTTP 429"), { status: 429 }, { status: 502 }, wrap(fetchFailed)]
  assert.deepStrictEqual(
    errors.map((error) => judgeFailure(error).request),
    ["lost", "answered", "lost", "unsent"]
  )
})

it("an error that cannot be read counts as a loss, and one that is its own cause as nothing", () => {
  const unreadable = new Proxy({}, { get: () => assert.fail("read"), has: () => assert.fail("read") })
  assert.include(judgeFailure(unreadable), { outlook: "outage", request: "lost" })
  const circular = new Error("failed")
  assert.deepStrictEqual(judge(Object.assign(circular, { cause: circular })), ["unknown", false])
})
