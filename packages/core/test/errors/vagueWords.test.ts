import { assert, it } from "@effect/vitest"
import { hasClearWordsOfOutage } from "../../src/internal/data/clients/evidence.ts"

const isOutage = (message: string) => hasClearWordsOfOutage({ _tag: "SearchFailed", message })

it.each([
  "connect ETIMEDOUT 192.0.2.1:443",
  "ESOCKETTIMEDOUT",
  "504 Gateway Timeout",
  "Gateway Time-out",
  "TimeoutError: The operation was aborted"
])("a tagged error that only quotes its client's %j is an outage", (message) => assert.isTrue(isOutage(message)))

it.each(["the offer timed out on Monday", "no answer in the FAQ fits", "the timeout must be a number"])(
  "a tagged error that says %j is no outage",
  (message) => assert.isFalse(isOutage(message))
)
