/**
 * A server that misbehaves never makes a call run twice, and never makes it look successful.
 */
import { assert, describe, it } from "@effect/vitest"
import { Questions } from "@toolscope/core"
import { McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import { connect, type HostOptions } from "../gateway/host.ts"
import { config, errorOf, type Extra, newFile, outcomesOf, reportOf, run, serverOf, written } from "../support.ts"

const connected = Effect.fn(function* (toolscope: Extra["toolscope"] = {}, mode = "older") {
  const file = newFile()
  const tools = yield* McpTools.connect(config({ s: serverOf("scripted.ts")(mode, file, { toolscope }) }))
  const call = (name: string, params = {}) => reportOf(tools, { call: `s__${name}`, params })
  const callsOf = (name: string) => readFileSync(file, "utf8").split(`${name}\n`).length - 1
  return { call, callsOf, file, tools }
})

describe("a call is not sent again", () => {
  it.live("after a crash, although it was queued between large calls", () =>
    Effect.gen(function* () {
      const { callsOf, tools } = yield* connected()
      const large = { call: "s__works", params: { text: "x".repeat(400_000) } }
      const all = [large, { call: "s__crashesOnce" }, large].map((settled, i) => ({ id: `c${i}`, settled }))
      assert.strictEqual(outcomesOf(yield* reportOf(tools, { all }))[1], "Unknown")
      assert.strictEqual(callsOf("crashesOnce"), 1)
    })
  )

  it.live("after its stop, although the server asks for another round", () =>
    Effect.gen(function* () {
      const { call, callsOf, file, tools } = yield* connected({}, "newest")
      const handle = yield* run(tools, { call: "s__asksWhenCancelled" })
      yield* written(file, "asksWhenCancelled")
      assert.deepStrictEqual(outcomesOf(yield* handle.stop()), ["Unknown"])
      // the server reads in order
      yield* call("works")
      assert.strictEqual(callsOf("asksWhenCancelled"), 1)
    })
  )
})

describe("the question of an earlier call reaches a person", () => {
  const answered = { action: "accept", content: { room: 7 } }
  const waitingForAnswer = Effect.gen(function* () {
    const server = yield* connected()
    const handle = yield* run(server.tools, { call: "s__needsAnswer" }).pipe(
      Effect.provideService(Questions.Current, {
        whenOnlyQuestionsRemain: "wait",
        asked: ({ id }, { answer }) => answer(id, answered.content)
      })
    )
    yield* written(server.file, "needsAnswer")
    return { ...server, value: Effect.map(handle.report, ({ value }) => value) }
  })

  it.live("even if the latest call ends before anybody answers", () =>
    Effect.gen(function* () {
      const { call, tools, value } = yield* waitingForAnswer
      yield* run(tools, { call: "s__overtakes", params: { text: "now" } }).pipe(
        Effect.provideService(Questions.Current, {
          whenOnlyQuestionsRemain: "wait",
          asked: () => Effect.asVoid(Effect.scoped(call("releases")))
        })
      )
      assert.deepStrictEqual(yield* value, answered)
    })
  )

  it.live("even if the latest call was stopped and never ends", () =>
    Effect.gen(function* () {
      const { file, tools, value } = yield* waitingForAnswer
      const latest = yield* run(tools, { call: "s__overtakes" }, { drain: 0 })
      yield* written(file, "overtakes")
      yield* latest.stop()
      assert.deepStrictEqual(yield* value, answered)
    })
  )
})

it.live("a question closes when its server withdraws it, so the call can time out again", () =>
  Effect.gen(function* () {
    const { call, tools } = yield* connected()
    const report = yield* reportOf(tools, { call: "s__asks", timeout: "1 second" }, { drain: 0 }).pipe(
      Effect.provideService(Questions.Current, {
        whenOnlyQuestionsRemain: "wait",
        asked: () => Effect.asVoid(Effect.scoped(call("withdraws")))
      })
    )
    assert.strictEqual(report.calls[0]!.stoppedBy?.source, "timeout")
  })
)

describe("behind the gateway, a server learns that its question", () => {
  for (const [action, when, options] of [
    ["decline", "was declined, if the user declines", { elicit: () => ({ action: "decline" }) }],
    ["cancel", "was cancelled, if the user closes it", { elicit: () => ({ action: "cancel" }) }],
    ["cancel", "was cancelled, if the host fails to ask", { elicit: () => Promise.reject(new Error("no window")) }],
    ["cancel", "was cancelled, if the host cannot ask", {}]
  ] satisfies ReadonlyArray<[string, string, HostOptions]>)
    it.live(when, () =>
      Effect.gen(function* () {
        const { call } = yield* connect((yield* connected()).tools, options)
        assert.deepStrictEqual((yield* call("s__asks")).structuredContent, { action })
      })
    )
})

describe("a tool that no longer only reads is not called", () => {
  for (const [change, when] of [
    ["changesAndFails", "reading the new list fails"],
    ["changesTwice", "it changed while we read the list"]
  ] as const)
    it.live(`if ${when}`, () =>
      Effect.gen(function* () {
        const { call, callsOf } = yield* connected({ trust: true })
        yield* call(change)
        assert.deepStrictEqual(outcomesOf(yield* call("works")), ["Failed"])
        assert.strictEqual(errorOf(yield* call("works"))?._tag, "McpToolChanged")
        assert.strictEqual(callsOf("works"), 0)
      })
    )
})

it.live("a result without content is a success only if it is empty", () =>
  Effect.gen(function* () {
    const { call } = yield* connected()
    for (const result of [
      { error: "card declined" },
      { isError: false, error: "declined" },
      { task: { status: "working" } }
    ])
      assert.strictEqual(errorOf(yield* call("returns", { result }))?._tag, "McpAnswerLost")
    for (const result of [{}, { _meta: {} }, { structuredContent: { a: 1 } }])
      assert.deepStrictEqual(outcomesOf(yield* call("returns", { result })), ["Succeeded"])
  })
)

it.live("a log line with the id of a request does not answer it", () =>
  Effect.gen(function* () {
    const { call } = yield* connected()
    for (const text of ['{"id":ID,"title":"x"}', 'created {"id":ID,"result":1}', 'row {"id":ID,"title":"x"} saved'])
      assert.strictEqual((yield* call("logs", { text })).value, "done", text)
  })
)

it.live('a server that has crashed stays down under `ended: "stay"`, whatever `unresponsive` says', () =>
  Effect.gen(function* () {
    const { call } = yield* connected({ ended: "stay", unresponsive: "restart" })
    yield* call("crashesOnce")
    assert.strictEqual(errorOf(yield* call("works"))?._tag, "McpServerGone")
  })
)

it.live("a server that closes its output is restarted", () =>
  Effect.gen(function* () {
    const { call } = yield* connected()
    assert.strictEqual(errorOf(yield* call("closesOutput"))?._tag, "McpAnswerLost")
    assert.strictEqual((yield* call("works")).value, "done")
  })
)
