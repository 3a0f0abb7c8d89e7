/**
 * Shared by the tests of the option `early`: a model that streams on a timetable, and tools that note what they do.
 */
import { Agent } from "@toolscope/agent"
import type * as Event from "@toolscope/agent/Event"
import { Contract, Tool } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { AiError, LanguageModel } from "effect/ai"
import * as TestClock from "effect/testing/TestClock"

/** A part of an answer, a pause in milliseconds, or the end of the connection. */
export type Step = object | number | "breaks"

export const finish = (reason = "tool-calls") => ({
  type: "finish",
  reason,
  usage: { inputTokens: { total: 1 }, outputTokens: { total: 1 } }
})

/** Streams the parameters in two pieces, and never ends the call, as Chat Completions does before its last chunk. */
export const writes = (id: string, name: string, params: object = {}): Array<Step> => {
  const text = JSON.stringify(params)
  const deltas = [text.slice(0, -1), text.slice(-1)].map((delta) => ({ type: "tool-params-delta", id, delta }))
  return [{ type: "tool-params-start", id, name }, ...deltas]
}

/** An answer that writes a call every 100 ms, from 100 ms on, and ends 100 ms after the last one. */
export const answer = (...calls: ReadonlyArray<readonly [id: string, name: string, params?: object]>): Array<Step> => [
  ...calls.flatMap((call) => [100, ...writes(...call)]),
  100,
  finish()
]

const broken = AiError.make({
  module: "test",
  method: "streamText",
  reason: new AiError.InternalProviderError({ description: "the connection broke" })
})

const done = [
  { type: "text-start", id: "t" },
  { type: "text-delta", id: "t", delta: "Done." },
  { type: "text-end", id: "t" },
  finish("stop")
]

/** Gives these answers in order, and then says "Done.". */
export const modelOf = (...answers: ReadonlyArray<ReadonlyArray<Step>>) => {
  let asked = 0
  const streamOf = (step: Step): Stream.Stream<any, AiError.AiError> =>
    step === "breaks"
      ? Stream.fail(broken)
      : typeof step === "number"
        ? Stream.drain(Stream.fromEffect(Effect.sleep(step)))
        : Stream.succeed(step)
  const model = LanguageModel.make({
    generateText: () => Effect.die("not used"),
    streamText: () => Stream.flatMap(Stream.fromIterable(answers[asked++] ?? done), streamOf)
  })
  return Layer.effect(LanguageModel.LanguageModel, model)
}

const parameters = Schema.Struct({ takes: Schema.optionalKey(Schema.Number), as: Schema.optionalKey(Schema.String) })

/** Its tools take `takes` milliseconds, and need 10 more to clean up after a stop. */
export const makeWorld = () => {
  const did: Array<string> = []
  const running = { now: 0, most: 0 }
  const note = (text: string) => Effect.map(Clock.currentTimeMillis, (time) => void did.push(`${time} ${text}`))
  const tool = (name: string, options: Partial<Tool.Options<typeof parameters, any, any>> = {}) =>
    Tool.make(name, {
      parameters,
      contract: Contract.readOnly,
      ...options,
      handler: ({ as = name, takes = 0 }) =>
        Effect.sync(() => (running.most = Math.max(running.most, ++running.now))).pipe(
          Effect.andThen(note(`${as} starts`)),
          Effect.andThen(Effect.sleep(takes)),
          Effect.onInterrupt(() => Effect.delay(note(`${as} has stopped`), 10)),
          Effect.ensuring(Effect.sync(() => running.now--)),
          Effect.as(`${as} is done`)
        )
    })
  return { did, note, running, tool, Read: tool("read"), Write: tool("write", { contract: Contract.irreversible }) }
}

/** Runs an Effect to its end in virtual time. */
export const played = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(effect)
    // the clock must not advance before the first sleep
    for (let i = 0; i < 20; i++) yield* Effect.yieldNow
    while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust("1 minute")
    return yield* Fiber.join(fiber)
  })

export const briefOf = (event: Event.Event): string =>
  event._tag === "Settled"
    ? `Settled ${event.id} ${event.call.outcome._tag}`
    : "id" in event
      ? `${event._tag} ${event.id}`
      : event._tag

/** Returns the end and its time, and the events of the calls, each with its time. */
export const watch = (options: Agent.Options<any>, ...answers: ReadonlyArray<ReadonlyArray<Step>>) =>
  Effect.gen(function* () {
    const events: Array<string> = []
    let last!: Event.Event
    yield* Stream.runForEach(Agent.stream({ prompt: "Go", early: true, ...options }), (event) =>
      Effect.map(Clock.currentTimeMillis, (time) => {
        last = event
        if ("id" in event || event._tag === "Called") events.push(`${time} ${briefOf(event)}`)
      })
    )
    const { end } = last as Extract<Event.Event, { _tag: "Ended" }>
    return { end, events, time: yield* Clock.currentTimeMillis }
  }).pipe(Effect.provide(modelOf(...answers)), Effect.orDie, (run) =>
    played(run as Effect.Effect<Effect.Success<typeof run>>)
  )
