/**
 * An approval on a terminal shows what will run, and accepts changes.
 */
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
import { Questions } from "@toolscope/node"
import * as Effect from "effect/Effect"
import { PassThrough, Readable } from "node:stream"
import * as z from "zod"
import { parameterLines } from "../src/internal/terminal/text.ts"

const Remove = Tool.make("remove", {
  parameters: z.object({
    folder: z.string(),
    owner: z.string().optional(),
    recursive: z.boolean().default(true),
    force: z.boolean().default(true)
  }),
  contract: Contract.irreversible,
  approval: "always",
  handler: (params) => Effect.succeed(params)
})

it.live("an approval shows defaults and invisible characters, and changes after y keep the other parameters", () =>
  Effect.gen(function* () {
    const output = new PassThrough()
    const typed = ["y {folder}", '{"approved":true,"folder":"old"}', 'y {"folder":"old","owner":9007199254740993}']
    const terminal = Questions.terminal({ input: Readable.from([`${typed.join("\n")}\n`]), output })
    const plan = Plan.call(Remove, { folder: "dra\u200bfts\u{e0041}", force: false })
    const ran = yield* Effect.provide(Fanout.run(plan), terminal)
    assert.deepStrictEqual(ran, { folder: "old", owner: "9007199254740993", recursive: true, force: false })
    const shown = String(output.read(output.readableLength))
    assert.match(shown, /parameters: \{\s+"folder": "dra\\u200bfts\\udb40\\udc41",\s+"force": false\s+\}/)
    assert.match(shown, /the tool will get: \{[^}]*"recursive": true/)
    assert.include(shown, "the changes after y are not valid JSON")
    assert.include(shown, "/folder: this is a parameter of the call")
  })
)

it("a long text or list does not hide the parameters behind it", () => {
  const params = { mail: { body: "x".repeat(50_000), files: Array(5_000).fill("a.txt"), to: "eve@example.com" } }
  const [shown] = parameterLines({ kind: "approval", params } as never)
  assert.match(shown!, /x… and \d+ more characters.*… and \d+ more items.*"to": "eve@example.com"/s)
  assert.isBelow(shown!.length, 15_000)
})

it("parameterLines keeps a text with line breaks as JSON, for programs that read it", () => {
  const params = { content: "one\ntwo" }
  const [shown] = parameterLines({ kind: "approval", params } as never)
  assert.deepStrictEqual(JSON.parse(shown!.replace("parameters: ", "")), params)
})

it.live("shows the lines of a text behind a bar, so that none passes for a parameter", () =>
  Effect.gen(function* () {
    const output = new PassThrough()
    const plan = Plan.call(Remove, { folder: 'one\n"owner": "safe"\u001b[2J\n', owner: String.raw`C:\new` })
    yield* Effect.provide(Fanout.run(plan), Questions.terminal({ input: Readable.from(["y\n"]), output }))
    const lines = String(output.read(output.readableLength))
      .split("\n")
      .map((line) => line.trim())
    assert.deepStrictEqual(lines.slice(lines.indexOf("parameters: {") + 1, lines.indexOf("}")), [
      '"folder": (text)',
      "| one",
      String.raw`| "owner": "safe"\u001b[2J`,
      "|",
      String.raw`"owner": "C:\\new"`
    ])
  })
)
