/**
 * An integer that JavaScript cannot hold passes through the gateway exactly, in both directions.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import { McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { fileURLToPath } from "node:url"
import { answer } from "../fixtures/digits.ts"
import { hosts } from "../gateway/textHosts.ts"
import { run } from "../support.ts"

const id = 4100200300400500601n

const overHttp = (type: "application/json" | "text/event-stream") =>
  Effect.gen(function* () {
    const server = createServer((request, response) => {
      void text(request).then((body) => {
        const said = request.method === "POST" ? answer(body) : undefined
        if (said === undefined) response.writeHead(request.method === "POST" ? 202 : 405).end()
        else response.writeHead(200, { "content-type": type }).end(type.endsWith("json") ? said : `data: ${said}\n\n`)
      })
    })
    yield* Effect.acquireRelease(
      Effect.promise(() => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))),
      () => Effect.sync(() => server.close().closeAllConnections())
    )
    return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/mcp` }
  })

const servers = {
  stdio: Effect.succeed({
    command: process.execPath,
    args: [fileURLToPath(new URL("../fixtures/digits.ts", import.meta.url))]
  }),
  "HTTP with JSON": overHttp("application/json"),
  "HTTP with streams": overHttp("text/event-stream")
}

const Remove = Tool.make("remove", {
  parameters: Schema.Struct({ id: Schema.Number }),
  contract: Contract.irreversible,
  handler: () => Effect.die("must not run")
})

for (const [kind, server] of Object.entries(servers))
  describe(`a server over ${kind}`, () => {
    const open = Effect.flatMap(server, (s: object) => McpTools.open({ mcpServers: { s } } as never))

    for (const [name, connect] of Object.entries(hosts))
      it.live(`exchanges long integers with a host over ${name}`, () =>
        Effect.gen(function* () {
          const send = yield* connect({ tools: [Remove], servers: yield* open })
          const call = (tool: string, args: string) => send("tools/call", `"name":"${tool}","arguments":${args}`)
          assert.include(yield* send("tools/list"), '"maximum":9223372036854775807')
          const args = `{"id":${id},"text":"${id}","ids":[${id},${id + 1n},-${id}${id}]}`
          for (const tool of ["s__echo", "s__unchecked"]) {
            assert.include(yield* call(tool, args), `"structuredContent":${args}`)
            assert.include(yield* call("fanout", `{"plan":{"call":"${tool}","params":${args}}}`), `"value":${args}`)
          }
          assert.include(yield* call("s__preset", "{}"), '{"id":4100200300400500603}')
          assert.include(yield* call("s__echo", `{"ids":[${id},${id}]}`), "duplicate items")
          assert.match(yield* call("remove", `{"id":${id}}`), /\/id: .*cannot hold 4100200300400500601/)
        })
      )

    it.live("gives a program the digits as text, so that the value is JSON", () =>
      Effect.gen(function* () {
        const tools = yield* (yield* open).tools
        for (const call of ["s__echo", "s__unchecked"])
          assert.deepStrictEqual(yield* (yield* run(tools, { call, params: { id } })).result, { id: `${id}` })
      })
    )
  })
