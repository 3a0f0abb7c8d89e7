/**
 * The gateway refuses a message that is too large, and goes on serving.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { hosts, overStdio } from "./textHosts.ts"

const Length = Tool.make("length", {
  parameters: Schema.Struct({ text: Schema.String }),
  contract: Contract.readOnly,
  handler: ({ text }) => Effect.succeed(`${text.length} characters`)
})

describe("the limit of 16 MiB and a million values", () => {
  for (const [name, connect] of Object.entries(hosts))
    it.live(`holds over ${name}`, () =>
      Effect.gen(function* () {
        const send = yield* connect({ tools: [Length] })
        const call = (size: number) => send("tools/call", `"name":"length","arguments":{"text":"${",".repeat(size)}"}`)
        const refusal = yield* call(2 ** 24)
        assert.include(refusal, "at most 16777216 bytes")
        assert.isBelow(refusal.length, 300)
        const dense = `"name":"length","arguments":{"text":[${"{},".repeat(5e5)}0]}`
        assert.include(yield* send("tools/call", dense), "at most 1000000 values")
        assert.include(yield* call(11e6), "11000000 characters")
      })
    )
})

describe("a refusal over stdio", () => {
  const params = `"params":{"name":"length","arguments":{"id":1,"text":"${"x".repeat(2_000)}","more":{"a":0,"id":2}}}`
  const messages = [
    [`{"jsonrpc":"2.0","id":5,"method":"tools/call",${params}}`, 5],
    [`{"jsonrpc": "2.0", "method": "tools/call", "id": "a-5", ${params}}`, "a-5"],
    [`{"method":"tools/call",${params},"id":5,"jsonrpc":"2.0"}\r`, 5],
    [`{"jsonrpc":"2.0","method":"tools/call",${params}}`, undefined],
    ['{"jsonrpc":"2.0","id":5,"method":"tools/call","params":{oops}}', 5]
  ] as const

  it.live("has the id of the request, wherever the host wrote it", () =>
    Effect.gen(function* () {
      const write = yield* overStdio({ tools: [Length] }, 1_000)
      for (const [message, id] of messages) {
        const answer = JSON.parse(yield* write(message))
        assert.strictEqual(answer.id, id)
        assert.match(answer.error.message, /too large|cannot be read/)
      }
    })
  )
})
