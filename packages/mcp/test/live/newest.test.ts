/**
 * Servers of the revision 2026-07-28, over both transports.
 */
import { assert, describe, it } from "@effect/vitest"
import { Questions } from "@toolscope/core"
import { type Config, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import { spawn } from "node:child_process"
import { readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { config, newFile, outcomesOf, pidsOf, reads, reportOf, run, serverOf, until, written } from "../support.ts"

const contracts = reads("hello", "asks", "slow")

const overHttp = (file: string) =>
  Effect.acquireRelease(
    Effect.gen(function* () {
      const path = fileURLToPath(new URL("../fixtures/newest.ts", import.meta.url))
      const child = spawn(process.execPath, [path, "http", file], { stdio: "inherit" })
      yield* until(() => /^port \d+$/m.test(readFileSync(file, "utf8")))
      const [, port] = /^port (\d+)$/m.exec(readFileSync(file, "utf8"))!
      return { child, server: { url: `http://127.0.0.1:${port!}/mcp`, ...contracts } satisfies Config.Http }
    }),
    ({ child }) => Effect.sync(() => child.kill("SIGKILL"))
  ).pipe(Effect.map(({ server }) => server))

for (const [where, start] of [
  ["stdio", (file: string) => Effect.succeed(serverOf("newest.ts")("stdio", file, contracts))],
  ["HTTP", overHttp]
] as const) {
  describe(`a server of 2026-07-28 over ${where}`, () => {
    it.live("is started once, called in its own revision, and hears of a stop", () =>
      Effect.gen(function* () {
        const file = newFile()
        const tools = yield* McpTools.connect(config({ s: yield* start(file) }))
        const called = yield* reportOf(tools, { call: "s__hello", params: { name: "Zoë" } })
        assert.strictEqual(called.value, "hello Zoë in newest")
        const handle = yield* run(tools, { call: "s__slow" })
        yield* written(file, "slow began")
        assert.deepStrictEqual(outcomesOf(yield* handle.stop("enough")), ["Cancelled"])
        yield* written(file, "slow was cancelled")
        assert.strictEqual(pidsOf(file).length, 1)
      })
    )

    it.live("asks a person through the call", () =>
      Effect.gen(function* () {
        const tools = yield* McpTools.connect(config({ s: yield* start(newFile()) }))
        const asked: Array<string> = []
        const answers = {
          whenOnlyQuestionsRemain: "wait",
          asked: ({ id, prompt }, { answer }) => {
            asked.push(prompt)
            return answer(id, { room: 7 })
          }
        } satisfies Questions.Policy
        const report = yield* reportOf(tools, { call: "s__asks" }).pipe(
          Effect.provideService(Questions.Current, answers)
        )
        assert.strictEqual(report.value, 'accept: {"room":7}')
        assert.deepStrictEqual(asked, ['Which room? (asked by MCP server "s")'])
      })
    )
  })
}

it.live("the schema of a question shows no secret of its server", () =>
  Effect.gen(function* () {
    const server = { ...serverOf("newest.ts")("stdio", newFile(), contracts), env: { HOTEL: "hunter2secret" } }
    const tools = yield* McpTools.connect(config({ s: server }))
    const { questions } = yield* reportOf(tools, { call: "s__asks" }).pipe(
      Effect.provideService(Questions.Current, {
        whenOnlyQuestionsRemain: "wait",
        asked: ({ id }, { deny }) => deny(id)
      })
    )
    assert.include(JSON.stringify(questions[0]?.schema), "in [redacted env.HOTEL]")
  })
)

describe("a server that starts slowly", () => {
  for (const [mode, revision] of [
    ["late", "newest"],
    ["late older", "older"]
  ] as const) {
    it.live(`is started once, and called in its only revision: ${revision}`, () =>
      Effect.gen(function* () {
        const file = newFile()
        const tools = yield* McpTools.connect(config({ s: serverOf("newest.ts")(mode, file, contracts) }))
        const called = yield* reportOf(tools, { call: "s__hello", params: { name: "Zoë" } })
        assert.strictEqual(called.value, `hello Zoë in ${revision}`)
        assert.strictEqual(pidsOf(file).length, 1)
      })
    )
  }
})
