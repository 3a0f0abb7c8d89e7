import { assert, describe, it } from "@effect/vitest"
import { Fanout, Plan, Report } from "@toolscope/core"
import { Shell } from "@toolscope/node"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { reportOf } from "../support.ts"

const callOf = (command: string, options: Shell.Options) =>
  Effect.map(
    reportOf(Plan.call(Shell.tool("shell", options), { command })),
    (report) => Report.toJson(report).calls[0]!
  )

describe.runIf(process.platform !== "win32")("the start of a command", () => {
  it("runs the text of wrap, while the approval sees the original", async () => {
    const asked: Array<string> = []
    const approval = ({ command }: { readonly command: string }): boolean => (asked.push(command), false)
    const wrap: Shell.Options["wrap"] = ({ command }) => Promise.resolve(`echo inside; ${command}`)
    const value = await Effect.runPromise(Fanout.call(Shell.tool("shell", { approval, wrap }), { command: "echo hi" }))
    assert.deepStrictEqual([value.output, [...new Set(asked)]], ["inside\nhi\n", ["echo hi"]])
  })

  it("waits for a filter that wrap has added", async () => {
    const wrap: Shell.Options["wrap"] = ({ command }) => `exec > >(sleep 1; cat); ${command}`
    const value = await Effect.runPromise(Fanout.call(Shell.tool("shell", { wrap }), { command: "echo late" }))
    assert.deepStrictEqual(value, { exitCode: 0, output: "late\n", truncated: false })
  })

  it.each([
    ["rejects", () => Promise.reject(new Error("no sandbox"))],
    ["returns nothing", () => undefined],
    ["returns an empty text", () => ""],
    ["returns a text with NUL", () => "true\0 --confined"]
  ])("runs nothing if wrap %s", async (_, wrap) => {
    const call = await Effect.runPromise(callOf("true", { wrap: wrap as never }))
    assert.deepStrictEqual([call.outcome, call.effects], ["Failed", []])
    assert.include(call.error!.message, "could not start")
  })

  it("refuses a text as wrap", () => assert.throws(() => Shell.tool("shell", { wrap: "bwrap" as never }), /wrap must/))

  it("warns the developer if bash is missing", async () => {
    const warnings: Array<unknown> = []
    const logger = Logger.layer([Logger.make(({ message }) => warnings.push(message))])
    const call = await Effect.runPromise(Effect.provide(callOf("true", { env: { PATH: "/no/such/folder" } }), logger))
    assert.include(call.error!.message, "bash is not installed")
    assert.include(warnings.join(), "bash is not on the PATH")
  })
})
