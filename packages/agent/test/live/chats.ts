/**
 * Shared by the tests of the `Chat` service: a model that writes until it is released, and ways to read events.
 */
import { Chat } from "@toolscope/agent"
import { storeOf } from "@toolscope/core/internal/shared/store"
import { SqliteLog } from "@toolscope/durable"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { LanguageModel, type Prompt, type Response } from "effect/ai"

export const host = Chat.local(SqliteLog.make(":memory:"))

/** The rows of work, as another process sees them. */
export const rowsOf = (log: Chat.Store, holder = "another", service = "Chat") =>
  storeOf(log).openWorkRows!(service, holder)

/** Its first answer is "lentil soup ", and after `release` "and bread". Later answers are "Fine.". */
export const slowWriter = () => {
  const prompts: Array<Prompt.Prompt> = []
  const released = Deferred.makeUnsafe<void>()
  const parts = (...all: ReadonlyArray<unknown>) =>
    Stream.fromIterable(all as ReadonlyArray<Response.StreamPartEncoded>)
  const delta = (delta: string) => ({ type: "text-delta", id: "t", delta })
  const start = { type: "text-start", id: "t" }
  const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } }
  const end = [
    { type: "text-end", id: "t" },
    { type: "finish", reason: "stop", usage }
  ]
  const rest = Stream.unwrap(Effect.as(Deferred.await(released), parts(delta("and bread"), ...end)))
  const model = LanguageModel.make({
    generateText: () => Effect.die("not used"),
    streamText: ({ prompt }) =>
      prompts.push(prompt) === 1
        ? Stream.concat(parts(start, delta("lentil soup ")), rest)
        : parts(start, delta("Fine."), ...end)
  })
  return {
    layer: Layer.effect(LanguageModel.LanguageModel, model),
    prompts,
    release: Deferred.succeed(released, undefined)
  }
}

/** The events behind `after`, up to the first with this tag. */
export const until = (chat: Chat.Service, tag: Chat.Event["_tag"], after?: ReadonlyArray<Chat.Event>, id = "c") =>
  Stream.runCollect(Stream.takeUntil(chat.events(id, { after: after?.at(-1)?.cursor }), ({ _tag }) => _tag === tag))

/** Joins the pieces of a text, because the moment of a write decides where they are split. */
export const brief = (events: ReadonlyArray<Chat.Event>) => {
  const lines: Array<string> = []
  for (const [i, event] of events.entries()) {
    const { delta, end, state, text } = event as { delta?: string; end?: string; state?: string; text?: string }
    const before = events[i - 1]
    if (event._tag === "Text" && before?._tag === "Text" && before.turn === event.turn)
      lines.push(lines.pop()! + event.delta)
    else lines.push([event._tag, delta ?? end ?? state ?? text].join(" "))
  }
  return lines.map((line) => line.trim())
}

export const questionIn = (events: ReadonlyArray<Chat.Event>) =>
  events.find((event) => event._tag === "Asked")!.question

export const eventually = <E>(holds: Effect.Effect<boolean, E> | (() => boolean)) =>
  Effect.repeat(Effect.delay(Effect.isEffect(holds) ? holds : Effect.sync(holds), 20), { until: Boolean })
