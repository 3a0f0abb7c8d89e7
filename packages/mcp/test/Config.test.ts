/**
 * The configuration of MCP servers: one error lists all faults with their places, and shows no secret.
 */
import { assert, describe, it } from "@effect/vitest"
import { Config, type McpError } from "@toolscope/mcp"
import * as Effect from "effect/Effect"

const faultsOf = (error: McpError.McpError) => (error.reason._tag === "BadConfig" ? error.reason.faults : [])

describe("a configuration", () => {
  it.effect("may be the file of another client, whose own keys are ignored", () =>
    Effect.gen(function* () {
      const config = yield* Config.parse(
        JSON.stringify({
          globalShortcut: "Ctrl+Space",
          mcpServers: {
            files: { command: "npx", args: ["-y", "x"], env: { A: "b" }, autoApprove: ["x"], type: "stdio" },
            own: {
              command: "x",
              toolscope: { trust: true, tools: { a: "readOnly", b: { repeat: "keyed", key: "k" } } }
            },
            frail: { command: "x", toolscope: { unresponsive: "restart" } },
            web: { url: "https://example.org/mcp", headers: { Authorization: "Bearer ${TOKEN}" } },
            typed: { type: "streamable-http", url: "https://example.org/mcp" },
            camel: { type: "streamableHttp", url: "${BASE:-https://example.org}/mcp" },
            old: { type: "sse", url: "https://example.org/sse" },
            surf: { serverUrl: "https://example.org/mcp" }
          }
        })
      )
      assert.deepStrictEqual(config, {
        mcpServers: {
          files: { command: "npx", args: ["-y", "x"], env: { A: "b" }, autoApprove: ["x"] },
          own: { command: "x", toolscope: { trust: true, tools: { a: "readOnly", b: { repeat: "keyed", key: "k" } } } },
          frail: { command: "x", toolscope: { unresponsive: "restart" } },
          web: { url: "https://example.org/mcp", headers: { Authorization: "Bearer ${TOKEN}" } },
          typed: { type: "http", url: "https://example.org/mcp" },
          camel: { type: "http", url: "${BASE:-https://example.org}/mcp" },
          old: { type: "sse", url: "https://example.org/sse" },
          surf: { url: "https://example.org/mcp" }
        }
      })
    })
  )

  it.effect("is refused with the JSON Pointers of all faults", () =>
    Effect.gen(function* () {
      const error = yield* Effect.flip(
        Config.decode({
          mcpServers: {
            a: { command: 1, args: ["x", 5], env: { T: {} }, cwd: null },
            "b/c": { toolscope: { trust: "yes", tool: {} } },
            d: { command: "x", toolscope: { tools: { q: "readonly", "w/x": { repaet: "never" } } } },
            stubborn: { command: "x", toolscope: { unresponsive: "kill" } },
            e: 5,
            f: { url: "ftp://example.org" },
            g: { url: "https://example.org", headers: { "a b": "x" } },
            h: { url: "https://example.org", toolscope: { unresponsive: "restart" } },
            i: { type: "grpc", url: "https://example.org" },
            j: { command: "x", url: "https://example.org" },
            k: { type: "sse" },
            a__b: { command: "x" },
            "my server": { command: "x" },
            my_server: { command: "x" },
            "": { command: "x" }
          }
        })
      )
      assert.sameMembers(
        faultsOf(error).map(({ pointer }) => pointer),
        [
          "/mcpServers/a/command",
          "/mcpServers/a/args/1",
          "/mcpServers/a/env/T",
          "/mcpServers/a/cwd",
          "/mcpServers/b~1c/command",
          "/mcpServers/b~1c/toolscope/trust",
          "/mcpServers/b~1c/toolscope/tool",
          "/mcpServers/d/toolscope/tools/q",
          "/mcpServers/d/toolscope/tools/w~1x/repaet",
          "/mcpServers/stubborn/toolscope/unresponsive",
          "/mcpServers/e",
          "/mcpServers/f/url",
          "/mcpServers/g/headers/a b",
          "/mcpServers/h/toolscope/unresponsive",
          "/mcpServers/i/type",
          "/mcpServers/j",
          "/mcpServers/k/url",
          "/mcpServers/a__b",
          "/mcpServers/my_server",
          "/mcpServers/"
        ]
      )
    })
  )

  it.effect("is refused if it has a filter that would be ignored", () =>
    Effect.gen(function* () {
      const mcpServers = {
        a: { command: "x", enabled: "false" },
        b: { command: "x", disabledTools: ["delete_*"] },
        fine: { url: "$URL", enabled: true, tools: ["*"] }
      }
      const error = yield* Effect.flip(Config.decode({ mcpServers, mcp: { excluded: ["a"] }, excludeTools: ["drop"] }))
      assert.sameMembers(
        faultsOf(error).map(({ pointer }) => pointer),
        ["/mcp", "/excludeTools", "/mcpServers/a/enabled", "/mcpServers/b/disabledTools"]
      )
    })
  )

  it.effect("is refused if it says the same under two names, of which one would be lost", () =>
    Effect.gen(function* () {
      const error = yield* Effect.flip(
        Config.decode({
          mcpServers: {
            a: { command: "x", excludeTools: ["read"], disabledTools: ["delete"] },
            b: { command: "x", tools: ["read"], enabled_tools: ["list"] },
            c: { url: "https://a.example/sse", httpUrl: "https://a.example/mcp" }
          },
          servers: { d: { command: "x" } }
        })
      )
      assert.deepStrictEqual(faultsOf(error), [
        { pointer: "/servers", message: 'means the same as "mcpServers": keep one of them' },
        { pointer: "/mcpServers/a/disabledTools", message: 'means the same as "excludeTools": keep one of them' },
        { pointer: "/mcpServers/b/tools", message: 'means the same as "enabled_tools": keep one of them' },
        { pointer: "/mcpServers/c/httpUrl", message: 'means the same as "url": keep one of them' }
      ])
    })
  )

  it.effect("never appears in an error with a value, which may be secret", () =>
    Effect.gen(function* () {
      const texts = [
        `{"mcpServers": {"a": {"command": "x", "env": {"TOKEN": 123456789}, "args": [987654321]}}}`,
        `{"mcpServers": {"a": {"command": "x", "env": {"TOKEN": "hunter2" nonsense`,
        `{"mcpServers": {"a": {"command": "x", "env": "hunter2"}}}`,
        `hunter2`
      ]
      for (const text of texts) {
        const error = yield* Effect.flip(Config.parse(text))
        assert.notMatch(error.message + JSON.stringify(error), /hunter2|123456789|987654321/)
      }
    })
  )

  it.effect("cannot name a server __proto__", () =>
    Effect.gen(function* () {
      const error = yield* Effect.flip(Config.parse(`{"mcpServers": {"__proto__": {"command": "x"}}}`))
      assert.deepStrictEqual(
        faultsOf(error).map(({ pointer }) => pointer),
        ["/mcpServers/__proto__"]
      )
    })
  )
})
