/**
 * Configurations and environment files as people save them.
 */
import { assert, describe, it } from "@effect/vitest"
import { Config } from "@toolscope/mcp"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import JSON5 from "json5"
import { parseEnv } from "node:util"
import { readEnvFile } from "../src/internal/config/envFile.ts"

const withServer = (fields: string) => Config.parse(`{mcpServers: {s: {command: 'node',\n${fields}}}}`)

describe("a configuration", () => {
  it.effect("means what it means in JSON5", () =>
    Effect.gen(function* () {
      const text = `\ufeff{$a_ü: 'it\\'s "so"', 'b': [+1, .5, 5., 0x1F, -0xA, 1.e2, -Infinity,], null: '\\x41\\v\\0\t\\\r\n', \\u0063: 1}`
      assert.deepStrictEqual(yield* Config.toJson(text), JSON5.parse(text))
    })
  )

  it.effect("keeps the digits of a variable, and may spell a duration freely", () =>
    Effect.gen(function* () {
      const { mcpServers } = yield* withServer("env: {ID: 4100200300400500601}, toolscope: {startTimeout: '2 Min'}")
      assert.deepInclude(mcpServers["s"], { env: { ID: "4100200300400500601" } })
      assert.strictEqual(Duration.toMillis(mcpServers["s"]!.toolscope!.startTimeout!), 120_000)
    })
  )

  const faults = {
    '"command": "deno"': 'line 2, column 1: the key "command" repeats the one at line 1, column 19',
    "\\u0063ommand: 'deno'": 'line 2, column 1: the key "command" repeats',
    'cwd: "C:\\Users\\ada"': "line 2, column 9: stray backslash",
    "cwd: 'e:\\temp\\new'": "line 2, column 9: stray backslash",
    'args: ["--root=.\\build"]': "line 2, column 17: stray backslash"
  }
  for (const [fields, message] of Object.entries(faults))
    it.effect(`is refused with ${fields}`, () =>
      Effect.map(Effect.flip(withServer(fields)), (error) => assert.include(error.message, message))
    )
})

describe("an envFile", () => {
  const text = [
    "# the shop's keys",
    "A=Grüße # a comment",
    "",
    "export B = two words",
    'C="one\\ntwo # three" # four',
    "D='C:\\new'",
    'KEY="-----BEGIN',
    "abc==",
    '-----END"',
    "EMPTY=",
    "URL=https://a.example/?q=1&r=it's",
    "A=Grüße"
  ].join("\n")

  it("means what Node says of the clean file, with a byte order mark and with every line end", () => {
    for (const end of ["\n", "\r\n", "\r"])
      for (const mark of ["", "\ufeff"])
        assert.deepStrictEqual(readEnvFile(Buffer.from(mark + text.replaceAll("\n", end))), { ...parseEnv(text) })
  })

  it("is refused in UTF-16", () => {
    assert.throws(() => readEnvFile(Buffer.from(text, "utf16le")), "not UTF-8")
  })

  const faults = {
    "TOKEN: secret": "line 13: expected NAME=value",
    "set TOKEN=secret": "line 13: expected NAME=value",
    "A=secret": "line 13: A has another value in line 2",
    "TOKEN=secret#1": "line 13: # would cut the value of TOKEN short",
    "TOKEN=#secret": "line 13: # would cut the value of TOKEN short",
    'TOKEN="secret': "line 13: the value of TOKEN has no closing quote",
    'TOKEN="a \\"secret\\""': "line 13: text follows the closing quote of TOKEN",
    'DIR="C:\\secret\\new"': "line 13: stray backslash in DIR"
  }
  for (const [line, message] of Object.entries(faults))
    it(`is refused with ${line}, without showing the value`, () => {
      const read = () => readEnvFile(Buffer.from(`${text}\n${line}\n`))
      assert.throws(read, message)
      assert.throws(read, /^(?!.*secret)/)
    })
})
