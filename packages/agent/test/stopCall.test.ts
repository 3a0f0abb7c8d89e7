/** The reader of a stream stops one call, and sees a call as started only when its handler has begun. */
import { assert, it } from "@effect/vitest"
import { Agent } from "@toolscope/agent"
import type { Event } from "@toolscope/agent/Event"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { RateLimit } from "@toolscope/node"
import { Effect, Stream } from "effect"
import { answer, makeWorld, modelOf, played, type Step, watch } from "./early.ts"

const stuck = { takes: 20_000 }

type Pick = (event: Event) => Parameters<typeof Agent.stopCall>[0] | false
const started =
  (tool: string): Pick =>
  (event) =>
    event._tag === "Started" && event.tool === tool && event

/** Stops the calls that `pick` returns. Returns what each stop said, and all that a model has read. */
const stopping = Effect.fnUntraced(function* (
  options: Agent.Options<ReadonlyArray<Tool.Tool<string, never, unknown, unknown, never>>>,
  pick: Pick,
  ...answers: ReadonlyArray<ReadonlyArray<Step>>
) {
  const [stops, read] = [[] as Array<boolean>, [] as Array<string>]
  yield* Stream.runForEach(Agent.stream({ prompt: "Go", ...options }), (event) => {
    if (event._tag === "Results") read.push(...event.results.map(({ result }) => JSON.stringify(result)))
    const call = pick(event)
    return call === false ? Effect.void : Effect.map(Agent.stopCall(call), (isStopped) => stops.push(isStopped))
  }).pipe(Effect.provide(modelOf(...answers)), played)
  return { read, stops }
})

it.effect.each([false, true])("the other calls go on, and the model reads who stopped it; early: %s", (early) =>
  Effect.gen(function* () {
    const { did, Read, tool } = makeWorld()
    const { read, stops } = yield* stopping(
      { early, tools: [Read, tool("other")] },
      started("read"),
      answer(["a", "read", stuck], ["b", "other", { takes: 500 }])
    )
    assert.deepStrictEqual([stops, read[1]], [[true], '"other is done"'])
    assert.match(read[0]!, /the user stopped this call.*do not repeat it/)
    assert.deepStrictEqual(
      did.filter((one) => one.includes("read")),
      early ? ["100 read starts", "110 read has stopped"] : ["300 read starts", "310 read has stopped"]
    )
  })
)

it.effect("a stubborn model cannot repeat a write that was stopped in the queue, but may make another", () =>
  Effect.gen(function* () {
    const { did, Read, Write } = makeWorld()
    const { read, stops } = yield* stopping(
      { tools: [Read, Write], fanout: { concurrency: 1 } },
      (event) => event._tag === "Called" && event.turn === 1 && event.calls[1]!,
      answer(["a", "read", { takes: 100 }], ["b", "write"]),
      answer(["c", "write"], ["d", "write", { as: "another" }])
    )
    assert.deepStrictEqual([stops, did], [[true], ["300 read starts", "700 another starts"]])
    assert.match(read[2]!, /Denied.*a person stopped this call/)
  })
)

it.effect("nor a running write that is safe to repeat", () =>
  Effect.gen(function* () {
    const Put = makeWorld().tool("put", { contract: Contract.idempotent })
    const { read, stops } = yield* stopping(
      { tools: [Put] },
      started("put"),
      answer(["a", "put", stuck]),
      answer(["b", "put", stuck])
    )
    assert.deepStrictEqual(stops, [true])
    assert.match(read.join(), /Unknown.*Denied/)
  })
)

it.effect("a call in a composite tool or a sub-agent ends alone", () =>
  Effect.gen(function* () {
    const { Read } = makeWorld()
    const Look = Tool.composite("look", {
      tools: [Read],
      handler: () => Effect.orElseSucceed(Fanout.call(Read, stuck), () => "fallback")
    })
    const inTool = yield* stopping({ tools: [Look] }, started("read"), answer(["a", "look"]))
    assert.include(inTool.read[0], "fallback")
    const Clerk = Agent.asTool("clerk", { tools: [Read] })
    const inAgent = yield* stopping(
      { tools: [Clerk as never] },
      started("read"),
      answer(["a", "clerk", { task: "Read" }]),
      answer(["a", "read", stuck])
    )
    assert.match(inAgent.read.join(), /Cancelled.*Done\./)
    assert.deepStrictEqual([inTool.stops, inAgent.stops], [[true], [true]])
  })
)

it.effect("a call that has ended is not stopped, and a copy of its event is refused", () =>
  Effect.gen(function* () {
    const all = Stream.runCollect(Agent.stream({ prompt: "Go", tools: [makeWorld().Read] }))
    const event = (yield* played(Effect.provide(all, modelOf(answer(["a", "read"]))))).find(
      (one) => one._tag === "Started"
    )!
    assert.isFalse(yield* Agent.stopCall(event))
    assert.include(String(yield* Effect.exit(Agent.stopCall({ ...event }))), "a copy does not work")
  })
)

it.effect.each([false, true])("Started comes after the wait for a rate limit; early: %s", (early) =>
  Effect.gen(function* () {
    const { did, Read } = makeWorld()
    const tools = [Read.pipe(RateLimit.tool({ limit: 1, window: 1_000 }))]
    const { events } = yield* watch({ early, tools }, answer(["a", "read", { as: "a" }], ["b", "read", { as: "b" }]))
    assert.lengthOf(did, 2)
    assert.deepStrictEqual(
      events.filter((one) => one.includes("Started")),
      did.map((one) => one.replace(/(.) starts/, "Started $1"))
    )
  })
)
