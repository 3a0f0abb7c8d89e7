/**
 * Secrets and hostile text: whatever a server writes, and however it ends, our output contains no secret of its entry, and shows people and models
 * only plain text of limited length.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Journal, Report } from "@toolscope/core"
import { parametersJsonSchemaOf } from "@toolscope/core/internal/shared/tools"
import { McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { fileURLToPath } from "node:url"
import { SecretText, secretOf } from "../secretText.ts"
import { config, errorOf, newFile, outcomesOf, reportOf, serverOf, web } from "../support.ts"

const echoes = (mode: string, secrets: ReadonlyArray<string>) => ({
  command: process.execPath,
  args: [fileURLToPath(new URL("../fixtures/echoes.ts", import.meta.url)), mode, secrets[0]!, `--token=${secrets[1]!}`],
  env: { SECRET_A: secrets[2]!, SECRET_B: "${TOOLSCOPE_TEST_SECRET}" }
})

/** All our output about servers in every mode: errors, tools, reports, journals and events for observers. */
const saidOf = (secrets: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    const said: Array<unknown> = []
    process.env.TOOLSCOPE_TEST_SECRET = secrets[3]!
    const servers = yield* McpTools.open(
      config({
        ok: echoes("ok", secrets),
        dies: echoes("dies", secrets),
        // waits for its limit, which must not judge the others on a busy machine
        garbage: { ...echoes("garbage", secrets), toolscope: { startTimeout: "5 seconds" } },
        refuses: echoes("refuses", secrets)
      }),
      { startTimeout: "10 minutes", unusable: "leaveOut" }
    )
    delete process.env.TOOLSCOPE_TEST_SECRET
    assert.deepStrictEqual(
      servers.failures.map(({ reason }) => reason._tag),
      ["DiedAtStart", "NoHandshake", "BadAnswer"]
    )
    for (const { reason, server } of servers.failures) said.push(server, reason, reason.message)
    const tools = yield* servers.tools
    for (const tool of tools) said.push(tool.name, tool.description, parametersJsonSchemaOf(tool))
    said.push(yield* servers.entries)
    const journal = Journal.memory()
    const events = yield* journal.observe()
    const settled = (name: string) => ({ id: name, settled: { call: `ok__${name}` } })
    for (const names of [["fails", "throws", "progress"], ["dies"]]) {
      const report = yield* Effect.provideService(
        reportOf(tools, { all: names.map(settled) }),
        Journal.Current,
        journal
      )
      said.push(
        Report.toJson(report),
        report.calls.map(({ outcome }) => String("error" in outcome && outcome.error))
      )
      assert.isFalse(outcomesOf(report).includes("Succeeded"))
    }
    said.push(journal.events)
    said.push(yield* Stream.runCollect(Stream.take(events, journal.events.length)))
    return said
  })

describe("secrets of the configuration", () => {
  it.live.prop(
    "appear in no error, report, journal, list of tools or progress, in whatever form the server writes them",
    [Schema.Tuple([SecretText, SecretText, SecretText, SecretText])],
    ([secrets]) =>
      Effect.gen(function* () {
        // in a configuration, "${" begins a variable
        const all = secrets.map((chars, i) => `${i}${secretOf(chars)}`.replaceAll("${", "$ {"))
        const said = JSON.stringify(yield* saidOf(all))
        for (const secret of all) {
          for (const form of [secret, JSON.stringify(secret).slice(1, -1), encodeURIComponent(secret)]) {
            assert.notInclude(said, form)
            // as in a JSON string
            assert.notInclude(said, JSON.stringify(form).slice(1, -1))
          }
        }
        assert.include(said, "[redacted env.SECRET_A]")
        assert.include(said, "[redacted args.3]")
      }).pipe(Effect.scoped),
    { arbitrary: { runs: 3, maxShrinks: 0 } }
  )

  it.live("of a server over HTTP appear in no output", () =>
    Effect.gen(function* () {
      const { url } = yield* web("token", newFile(), { TOKEN: "sesame-opens" })
      const address = new URL(url)
      address.search = "?key=query-secret"
      const s = { url: address.href, headers: { Authorization: "Bearer sesame-opens" } }
      const tools = yield* McpTools.connect(config({ s }))
      const report = yield* reportOf(tools, { call: "s__failing" })
      assert.include(errorOf(report)?.message, "no luck with [redacted headers.Authorization]")
      assert.notMatch(JSON.stringify(Report.toJson(report)), /sesame-opens|query-secret/)
    })
  )

  it.live("are not redacted in the value of a successful call", () =>
    Effect.gen(function* () {
      const server = serverOf("server.ts")
      const tools = yield* McpTools.connect(
        config({ s: server("plain", newFile(), { env: { WORD: "one and only" } }) })
      )
      assert.strictEqual((yield* reportOf(tools, { call: "s__text" })).value, "one")
    })
  )
})

describe("hostile text", () => {
  it.live("is removed from descriptions and names, and names that look alike stay different", () =>
    Effect.gen(function* () {
      const server = serverOf("server.ts")
      const tools = yield* McpTools.connect(config({ "my server": server("vile") }))
      for (const { description, name } of tools) {
        assert.match(name, /^my_server__[A-Za-z0-9_./-]+$/)
        assert.isAtMost(name.length, 128)
        assert.notMatch(description, /[\u0000-\u0008\u001b\u202e]/)
        assert.isAtMost(description.length, 10_000)
      }
      assert.strictEqual(new Set(tools.map(({ name }) => name)).size, tools.length)
      assert.deepStrictEqual(tools[0]!.contract, Contract.unknown)
      // calls still use the server's own name
      assert.strictEqual((yield* reportOf(tools, { call: tools[1]!.name })).value, "vile 1")
    })
  )

  it.live("that makes an answer too large leaves its own call Unknown, and no other", () =>
    Effect.gen(function* () {
      const server = serverOf("server.ts")
      const tools = yield* McpTools.connect(
        config({ s: server("plain", newFile(), { toolscope: { maxMessageBytes: 1_000_000 } }) })
      )
      const report = yield* reportOf(tools, {
        all: [
          { id: "big", settled: { call: "s__big" } },
          { id: "small", call: "s__text" }
        ]
      })
      assert.deepStrictEqual(outcomesOf(report), ["Unknown", "Succeeded"])
      assert.strictEqual(errorOf(report)?._tag, "McpResultTooLarge")
      assert.include(errorOf(report)?.message, "1000000 bytes")
      assert.strictEqual(report.calls[0]!.effects[0]?.state, "unknown")
      // the server still works
      assert.deepStrictEqual(outcomesOf(yield* reportOf(tools, { call: "s__text" })), ["Succeeded"])
    })
  )
})
