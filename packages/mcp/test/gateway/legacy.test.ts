import { assert, describe, it } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import { Gateway } from "@toolscope/mcp"
import { StdioServerTransport } from "@toolscope/mcp/Stdio"
import * as Effect from "effect/Effect"
import { connect, textOf } from "./host.ts"

const named = (name: string) => Tool.make(name, { contract: Contract.readOnly, handler: () => Effect.succeed(name) })

describe("the names of 7669f81", () => {
  it.live("replace the tools of a gateway, and tell the host", () =>
    Effect.gen(function* () {
      const { call, gateway, list, received } = yield* connect([named("before")])
      yield* list
      yield* gateway.update([named("after")])
      const names = (yield* list).map(({ name }) => name)
      assert.deepStrictEqual([names.includes("before"), textOf(yield* call("after"))], [false, "after"])
      assert.isTrue(received.some((one) => "method" in one && one.method === "notifications/tools/list_changed"))
    })
  )

  it("include the transport at its earlier place", () => {
    assert.strictEqual(StdioServerTransport, Gateway.StdioServerTransport)
  })
})
