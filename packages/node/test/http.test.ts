/**
 * Options, header fields and retries of HTTP tools.
 */
import { assert, describe, it } from "@effect/vitest"
import { CallError } from "@toolscope/core"
import { Http, HttpError } from "@toolscope/node"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { readRetryAfter } from "@toolscope/core/internal/shared/clients"
import { idempotencyKey } from "../src/internal/http/fields.ts"
import { keyed } from "./servers.ts"

it("the idempotency key is encoded as a string for structured fields, whatever it contains", () => {
  assert.strictEqual(idempotencyKey("run/call"), `"run/call"`)
  assert.strictEqual(idempotencyKey(`a\\b"c`), `"a\\\\b\\"c"`)
  assert.strictEqual(idempotencyKey("é\n"), `"%C3%A9%0A"`)
  for (const key of ["", "\u0000", "😀", "\ud800", "%"])
    assert.match(idempotencyKey(key), /^"(?:[\x20-\x21\x23-\x5b\x5d-\x7e]|\\["\\])*"$/)
})

const retryAfter = (value: string | undefined, date: string | undefined, now: number) =>
  readRetryAfter({ "retry-after": value, date }, now)

describe("options", () => {
  it("that are wrong are all reported when the tool is made", () => {
    const bad = () =>
      Http.tool("bad", {
        contract: keyed,
        request: undefined as never,
        maxBytes: Number.NaN,
        statuses: { 503: "perhaps" as never, 7: "nothing" }
      })
    try {
      bad()
      assert.fail("it was accepted")
    } catch (error) {
      assert.instanceOf(error, HttpError.BadOptions)
      assert.strictEqual(error.faults.length, 4)
    }
  })
})

describe("Retry-After", () => {
  it("is read as seconds or as a date, by the clock of the server if that is known", () => {
    const now = Date.parse("Sun, 06 Nov 1994 08:49:37 GMT")
    assert.strictEqual(retryAfter("120", undefined, now), 120_000)
    assert.strictEqual(retryAfter("1.5", undefined, now), 1_500)
    assert.strictEqual(retryAfter("Sun, 06 Nov 1994 08:50:37 GMT", undefined, now), 60_000)
    assert.strictEqual(retryAfter("Sunday, 06-Nov-94 08:50:37 GMT", undefined, now), 60_000)
    assert.strictEqual(retryAfter("Sun Nov  6 08:50:37 1994", undefined, now), 60_000)
    assert.strictEqual(retryAfter("Sun, 06 Nov 1994 08:50:37 GMT", "Sun, 06 Nov 1994 08:50:07 GMT", now), 30_000)
    assert.strictEqual(retryAfter("Sun, 06 Nov 1994 08:00:00 GMT", undefined, now), 0)
    for (const nonsense of [undefined, "", "soon", "-1", "1.", "1e3", "1994-11-06"]) {
      assert.strictEqual(retryAfter(nonsense, undefined, now), undefined, nonsense)
    }
  })

  const pauses = (errors: ReadonlyArray<unknown>, options?: Parameters<typeof Http.retryAfter>[0]) =>
    Effect.gen(function* () {
      const step = yield* Schedule.toStep(Http.retryAfter(options))
      const pauses: Array<number> = []
      for (const error of errors) {
        const exit = yield* Effect.exit(step(0, error as never))
        if (exit._tag === "Failure") break
        pauses.push(Duration.toMillis(exit.value[1]))
      }
      return pauses
    })
  const error = (reason: HttpError.Reason) => new HttpError.NotDone({ method: "GET", url: "http://a/", reason })
  const asks = (retryAfterMillis?: number) =>
    error({ _tag: "TooManyRequests", status: 429, ...(retryAfterMillis === undefined ? {} : { retryAfterMillis }) })

  const assertPauses = (pauses: ReadonlyArray<number>, least: ReadonlyArray<number>) => {
    assert.strictEqual(pauses.length, least.length)
    for (const [i, pause] of pauses.entries())
      assert.isTrue(pause >= least[i]! && pause <= least[i]! * 1.25 + 1, `${pause}`)
  }

  it.effect("makes a delay longer, never shorter, and never longer than the maximum and a random quarter", () =>
    Effect.gen(function* () {
      const options = { times: 4, base: 100, max: 1_000 }
      const nine = Array.from({ length: 9 }, () => asks())
      const doubled = yield* pauses(nine, { times: 9, base: "1 second", max: "3 seconds" })
      assertPauses(yield* pauses([asks(), asks(), asks(), asks(), asks()], options), [100, 200, 400, 800])
      assertPauses(yield* pauses([asks(50), asks(900), asks(0), asks(1_000)], options), [100, 900, 400, 1_000])
      assertPauses(yield* pauses([asks(1_001)], options), [])
      assertPauses(doubled, [1_000, 2_000, 3_000, 3_000, 3_000, 3_000, 3_000, 3_000, 3_000])
      assert.isAbove(new Set(doubled.slice(2)).size, 1)
    })
  )

  it.effect("leads to a retry only after errors that may be temporary", () =>
    Effect.gen(function* () {
      const timedOut = new CallError.CallError({ reason: new CallError.TimedOut({ millis: 1 }) })
      const malformed = new CallError.CallError({ reason: new CallError.MalformedResult({ issues: [] }) })
      const passing = [
        timedOut,
        error({ _tag: "NotConnected", code: "ECONNREFUSED", detail: "" }),
        error({ _tag: "AnswerLost", code: "ECONNRESET", detail: "" }),
        error({ _tag: "StillRunning", status: 409 }),
        error({ _tag: "ServerFailed", status: 500 })
      ]
      for (const one of passing) assert.strictEqual((yield* pauses([one])).length, 1)
      const lasting = [
        malformed,
        error({ _tag: "Refused", status: 400 }),
        error({ _tag: "KeyReused", status: 422 }),
        error({ _tag: "Redirected", status: 307 }),
        error({ _tag: "NotJson", status: 200, detail: "" }),
        error({ _tag: "TooLarge", status: 200, limit: 1 }),
        error({ _tag: "InvalidRequest", detail: "" })
      ]
      for (const one of lasting) assert.deepStrictEqual(yield* pauses([one]), [])
    })
  )
})
