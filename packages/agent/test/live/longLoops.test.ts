/**
 * A turn of a long loop must not pay for the turns before it.
 */
import { assert, it, vi } from "@effect/vitest"
import { AiTools } from "@toolscope/agent"
import { Contract, Log } from "@toolscope/core"
import { Effect, Schema } from "effect"
import { LanguageModel } from "effect/ai"
import { setImmediate } from "node:timers/promises"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { declare, makeShop } from "../runCalls/shop.ts"

setFlagsFromString("--expose-gc")
setFlagsFromString("--allow-natives-syntax")
// a function that waits for V8's background compiler holds objects, and on a busy machine it waits long
const collect = runInNewContext("() => (%FinalizeOptimization(), gc())") as () => void

const withModel = Effect.provideServiceEffect(
  LanguageModel.LanguageModel,
  LanguageModel.make({
    generateText: () =>
      Effect.succeed([{ type: "tool-call", id: crypto.randomUUID(), name: "act", params: { order: "1" } }]),
    streamText: () => assert.fail("no test streams")
  })
)

it.live("runCalls frees the results of earlier turns", () => {
  const results: Array<WeakRef<object>> = []
  const shoot = () => Effect.sync(() => results[results.push(new WeakRef({})) - 1]!.deref())
  const { handlers, toolkit } = makeShop([declare("act", Contract.readOnly, { success: Schema.Unknown }), shoot])
  return Effect.gen(function* () {
    for (let turn = 0; turn < 40; turn++) yield* LanguageModel.generateText({ prompt: "Go", toolkit })
    yield* Effect.promise(() => setImmediate().then(() => collect()))
    assert.lengthOf(results, 40)
    assert.isBelow(results.filter((result) => result.deref() !== undefined).length, 5)
  }).pipe(AiTools.runCalls(), Effect.provide(handlers), withModel) as Effect.Effect<void>
})

it.live("a duplicate under once does not read the sessions of all earlier ones", () =>
  Effect.gen(function* () {
    const log = Log.memory()
    const read = vi.spyOn(log, "read")
    const { did, handlers, toolkit } = makeShop([declare("act", Contract.once(["order"]))])
    const request = LanguageModel.generateText({ prompt: "Go", toolkit }).pipe(
      AiTools.runCalls(),
      AiTools.conversation("chat-7"),
      Effect.provide(handlers),
      Effect.provideService(Log.Current, log),
      withModel
    ) as Effect.Effect<unknown>
    const reads: Array<number> = []
    for (let i = 0; i <= 20; i++) {
      read.mockClear()
      yield* request
      reads.push(read.mock.calls.length)
    }
    assert.deepStrictEqual([did, reads[20]], [["act"], reads[5]])
  })
)
