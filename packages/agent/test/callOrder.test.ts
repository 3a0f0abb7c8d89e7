/**
 * The order of guarded calls whose rules are slow, in a conversation with a log.
 */
import { assert, it } from "@effect/vitest"
import { AiTools } from "@toolscope/agent"
import { Authorize, Contract, Log, Questions } from "@toolscope/core"
import { Effect, Latch, Layer } from "effect"
import { LanguageModel, type Tool } from "effect/ai"
import { call, declare, inTime, makeShop, script } from "./runCalls/shop.ts"

const write = (name: string) => [declare(name, Contract.irreversible, { failureMode: "return" })] as const

/** Returns the calls that have started within the given seconds. */
const play = (
  tools: ReadonlyArray<readonly [Tool.Any, (() => Effect.Effect<never>)?]>,
  seconds: number,
  layer: Layer.Layer<never>
) => {
  const { did, handlers, toolkit } = makeShop(...tools)
  const model = script(tools.map(([{ name }]) => call(name)))
  return LanguageModel.generateText({ prompt: "Go", toolkit }).pipe(
    AiTools.conversation(crypto.randomUUID()),
    Effect.timeoutOption(seconds * 1_000),
    Effect.provide([handlers.pipe(AiTools.guarded(toolkit)), model, layer, Log.layerMemory]),
    Effect.as(did),
    inTime
  )
}

const slowAddress = (seconds: number, decision: "allow" | "ask" | "deny" = "allow") =>
  Authorize.layer(({ tool }) => (tool === "address" ? Effect.as(Effect.sleep(seconds * 1_000), decision) : "allow"))

const two = [write("address"), write("ship")]

it.effect("writes keep their order behind a slow rule, and a read overtakes them", () =>
  Effect.gen(function* () {
    const tools = [...two, write("mail"), [declare("look", Contract.readOnly)] as const]
    assert.deepStrictEqual(yield* play(tools, 60, slowAddress(25)), ["look", "address", "ship", "mail"])
  })
)

it.effect("a read on the resource of a slow write waits for it", () =>
  Effect.gen(function* () {
    const address = declare("address", Contract.make({ effect: "destructive", resource: "order" }))
    const look = declare("look", Contract.make({ effect: "none", resource: "order" }))
    assert.deepStrictEqual(yield* play([[address], [look]], 60, slowAddress(25)), ["address", "look"])
  })
)

it.effect("a write whose resource has become free is not overtaken during its rule", () =>
  Effect.gen(function* () {
    const onOrder = Contract.make({ effect: "destructive", resource: "order" })
    const tools = [[declare("create", onOrder)], [declare("address", onOrder)], write("ship")] as const
    assert.deepStrictEqual(yield* play([...tools], 60, slowAddress(3)), ["create", "address", "ship"])
  })
)

it.effect("a write that has waited for 30 seconds starts, and is not denied", () =>
  Effect.gen(function* () {
    assert.deepStrictEqual(yield* play(two, 60, Layer.merge(slowAddress(20), slowAddress(20))), ["ship", "address"])
  })
)

it.effect("a write does not wait for one that is denied, or asks a person", () =>
  Effect.gen(function* () {
    assert.deepStrictEqual(yield* play(two, 5, slowAddress(3, "deny")), ["ship"])
    for (const questions of [Questions.deferred, Questions.suspend, Questions.answering(() => Effect.never)])
      assert.deepStrictEqual(yield* play(two, 5, Layer.merge(slowAddress(3, "ask"), questions)), ["ship"])
  })
)

it.effect("a rule can collect two writes for one dialog", () =>
  Effect.gen(function* () {
    const complete = Latch.makeUnsafe()
    const dialog = Authorize.layer(({ tool }) => Effect.as(tool === "ship" ? complete.open : complete.await, "allow"))
    assert.deepStrictEqual(yield* play(two, 5, dialog), ["address", "ship"])
  })
)

it.effect("a write does not wait for one that awaits a resource", () =>
  Effect.gen(function* () {
    const inShell = Contract.make({ effect: "destructive", resource: "shell" })
    const serve = [declare("serve", inShell), () => Effect.never] as const
    const started = yield* play([serve, [declare("clean", inShell)], write("mail")], 5, Layer.empty)
    assert.deepStrictEqual(started.slice(0, 2), ["serve", "mail"])
  })
)
