import { assert, describe, it } from "@effect/vitest"
import { AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract } from "@toolscope/core"
import { Effect, Fiber, Layer, Schema } from "effect"
import { LanguageModel, Tool, Toolkit } from "effect/ai"
import { TestClock } from "effect/testing"

type Work = (context: Toolkit.HandlerContext<any>) => Effect.Effect<string>

const plain = Tool.make("build", { success: Schema.String, failureMode: "return" })

describe.each([
  ["with a contract", plain.annotate(AiTools.Contract, Contract.irreversible)],
  ["without a contract", plain]
])("a guarded tool %s", (_, tool) => {
  const toolkit = Toolkit.make(tool)
  const readAfterAnHour = Effect.fnUntraced(function* (work: Work, options?: { readonly timeout: "2 hours" }) {
    const handlers = toolkit.toLayer({ build: (_, context) => work(context) }).pipe(AiTools.guarded(toolkit, options))
    const reply = yield* LanguageModel.generateText({ prompt: "Build", toolkit }).pipe(
      AiTools.conversation(crypto.randomUUID()),
      Effect.provide([handlers, ScriptedModel.layer([[{ call: "build" }]])]),
      Effect.forkChild
    )
    for (let minute = 0; minute < 60; minute++) yield* TestClock.adjust("1 minute")
    assert.isDefined(reply.pollUnsafe())
    return JSON.stringify((yield* Fiber.join(reply)).toolResults.at(-1)?.encodedResult)
  })

  it.effect("is stopped after ten silent minutes, and the model reads that it may have happened", () =>
    Effect.gen(function* () {
      let isStopped = false
      const read = yield* readAfterAnHour(() =>
        Effect.onInterrupt(Effect.never, () => Effect.sync(() => (isStopped = true)))
      )
      assert.match(read, /no answer within 600000 ms\. It may have happened/)
      assert.isTrue(isStopped)
    })
  )

  it.effect("runs on while it yields preliminary results", () =>
    Effect.gen(function* () {
      const step: Work = ({ preliminary }) => Effect.as(Effect.delay(preliminary("building"), "8 minutes"), "built")
      const read = yield* readAfterAnHour((context) => Effect.repeat(step(context), { times: 3 }))
      assert.strictEqual(read, '"built"')
    })
  )

  it.effect("runs on under a longer timeout", () =>
    Effect.gen(function* () {
      const read = yield* readAfterAnHour(() => Effect.delay(Effect.succeed("built"), "30 minutes"), {
        timeout: "2 hours"
      })
      assert.strictEqual(read, '"built"')
    })
  )
})

it.effect.each([
  [{ timeout: "soon" }, /AiTools.guarded: timeout must be a duration/],
  [{ timeOut: 5 }, /there is no option timeOut/]
] as const)("guarded refuses the options %j", ([options, expected]) =>
  Effect.gen(function* () {
    const toolkit = Toolkit.make(plain)
    const handlers = toolkit
      .toLayer({ build: () => Effect.succeed("") })
      .pipe(AiTools.guarded(toolkit, options as never))
    assert.match(String(yield* Effect.exit(Effect.scoped(Layer.build(handlers)))), expected)
  })
)
