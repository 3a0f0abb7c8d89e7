import { assert, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { globSync, readFileSync } from "node:fs"
import { warnOfThrow } from "../src/internal/data/mistakes.ts"
import { logError, logWarning } from "../src/internal/data/warnings.ts"

const collectLogs = Effect.fnUntraced(function* (log: Effect.Effect<void>) {
  const logs: Array<{ readonly message: unknown; readonly cause: Cause.Cause<unknown> }> = []
  yield* Effect.provide(log, Logger.layer([Logger.make(({ cause, message }) => logs.push({ cause, message }))]))
  return logs
})

it.effect("no terminal code of a message, a cause or its inner cause reaches a logger", () =>
  Effect.gen(function* () {
    const text = "\u001b[2J\u009b31m\u202e\rFAIL"
    const errors = [new TypeError(text), new Error("outer", { cause: new Error(text) }), text]
    for (const error of errors) {
      const warn = Effect.sync(() => warnOfThrow(text, "nothing runs", error))
      for (const log of [warn, logWarning(text, Cause.die(error)), logError(text, error)]) {
        const [logged] = yield* collectLogs(log)
        const printed = `${String(logged?.message)} ${Cause.pretty(logged!.cause)}`
        assert.include(printed, String.raw`\u001b[2J\u009b31m\u202e\u000dFAIL`)
        assert.notMatch(printed.replaceAll("\n", ""), /[\p{Cc}\p{Bidi_Control}]/u)
      }
    }
  })
)

it.effect("a logger gets a harmless cause itself", () =>
  Effect.gen(function* () {
    const error = new Error("two\nlines")
    const [logged] = yield* collectLogs(logWarning("it has failed", Cause.fail(error)))
    assert.strictEqual(Cause.squash(logged!.cause), error)
  })
)

it("no published package logs a warning or an error past that cleaning", () => {
  const cwd = `${import.meta.dirname}/../..`
  const packages = "adapter,adk,agent,ai-sdk,cli,cluster,code,core,durable,langgraph,mcp,node,openai-agents,promise"
  const logsDirectly = (file: string): boolean =>
    /^(?! *\*).*(Effect\.log(Warning|Error)\b|\blog: (true|"Warn"|"Error"))/m.test(
      readFileSync(`${cwd}/${file}`, "utf8")
    )
  const files = globSync(`{${packages}}/src/**/*.ts`, { cwd })
  assert.deepStrictEqual(files.filter(logsDirectly), ["core/src/internal/data/warnings.ts"])
})
