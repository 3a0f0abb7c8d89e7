/**
 * A time limit that Toolscope ignores, or may misread, gets a warning and stops nothing.
 */
import { assert, it } from "@effect/vitest"
import { Config, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"

const listen = Effect.fnUntraced(function* (program: Effect.Effect<unknown, unknown>) {
  const lines: Array<string> = []
  yield* Effect.provide(program, Logger.layer([Logger.make(({ message }) => lines.push(String(message)))]))
  return lines.filter((line) => /timeout/i.test(line))
})

const configOf = (entry: object) => ({ mcpServers: { s: { command: "no-such-command", ...entry } } })
const parse = (entry: object) => Config.parse(JSON.stringify(configOf(entry)))
const open = (config: any, options?: any) => Effect.ignore(Effect.scoped(McpTools.open(config, options)))

it.live.each(["soon", "30 secnds", "${TIMEOUT}", 0, -1, true, { seconds: 5 }])(
  "warns once of the timeout %j",
  (timeout) =>
    Effect.gen(function* () {
      for (const program of [Effect.flatMap(parse({ timeout }), open), open(configOf({ timeout }))])
        assert.match((yield* listen(program)).join("\n"), /^toolscope: \/mcpServers\/s\/timeout cannot be read.*$/)
    })
)

it.live("says what a number means that looks like milliseconds", () =>
  Effect.gen(function* () {
    assert.deepStrictEqual(yield* listen(Effect.flatMap(parse({ timeout: 3_000 }), open)), [
      'toolscope: /mcpServers/s/timeout is 3000, which means seconds: write "3000 seconds" or "3000 ms"'
    ])
  })
)

it.live.each([undefined, null, 60, 1_800, 3_600, 60_000, "600", "3000 ms", "3000 seconds"])(
  "says nothing of the timeout %j",
  (timeout) => Effect.map(listen(Effect.flatMap(parse({ timeout }), open)), (lines) => assert.isEmpty(lines))
)

it.live("warns of a startTimeout that code has passed, if it cannot be read", () =>
  Effect.gen(function* () {
    const opened = (startTimeout: string) => open(configOf({ toolscope: { startTimeout } }), { startTimeout })
    assert.isEmpty(yield* listen(opened("2 minutes")))
    assert.deepStrictEqual(
      (yield* listen(opened("2m"))).map((line) => line.split(" cannot be read")[0]),
      ["toolscope: the option startTimeout", "toolscope: /mcpServers/s/toolscope/startTimeout"]
    )
  })
)
