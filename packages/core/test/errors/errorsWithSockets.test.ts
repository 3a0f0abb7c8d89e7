import { assert, it } from "@effect/vitest"
import { EventEmitter } from "node:events"
import { sanitizeError, sanitizeWholeError } from "../../src/internal/data/json/json.ts"

it.each([sanitizeError, sanitizeWholeError])(
  "an error keeps the data of its response, but not the sockets behind it (%#)",
  (sanitize) => {
    const socket = Object.assign(new EventEmitter(), { others: ["the request of another user"] })
    const response = Object.assign(new EventEmitter(), {
      statusCode: 402,
      body: { code: "declined" },
      socket,
      _header: "raw"
    })
    assert.deepStrictEqual(sanitize(Object.assign(new Error("refused"), { response })), {
      name: "Error",
      message: "refused",
      response: { statusCode: 402, body: { code: "declined" } }
    })
  }
)
