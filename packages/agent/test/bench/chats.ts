/**
 * `npm run bench chats` measures the `Chat` service on SQLite: the CPU that idle followers use, and that of the first message
 * in a service which has not seen its chat.
 */
import { Agent, Chat } from "@toolscope/agent"
import { Session } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { LanguageModel, type Response } from "effect/ai"

const answer = [
  { type: "text-start", id: "t" },
  { type: "text-delta", id: "t", delta: "Noted." },
  { type: "text-end", id: "t" },
  { type: "finish", reason: "stop", usage: { inputTokens: {}, outputTokens: {} } }
] as ReadonlyArray<Response.StreamPartEncoded>
// `ScriptedModel` would keep every prompt
const model = Layer.effect(
  LanguageModel.LanguageModel,
  LanguageModel.make({ generateText: () => Effect.never, streamText: () => Stream.fromIterable(answer) })
)

/** Milliseconds of CPU. */
const cpuOf = Effect.fnUntraced(function* <E>(effect: Effect.Effect<unknown, E>) {
  const before = process.cpuUsage()
  yield* effect
  const { system, user } = process.cpuUsage(before)
  return (system + user) / 1_000
})

const agent = { tools: [], shorten: Agent.summarize({ above: 20_000 }) }
const message = "word ".repeat(20)

/** A copy of the log has no bookmarks, as in a new process. */
const serve = (log: Chat.Store) => Chat.make({ ...agent, host: Chat.local(Effect.sync(() => ({ ...log }))) })

const cursors = new Map<string, number>()
const say = Effect.fnUntraced(function* (chat: Chat.Service, id: string) {
  yield* chat.send(id, message)
  const events = Stream.takeUntil(chat.events(id, { after: cursors.get(id) }), ({ _tag }) => _tag === "Ended")
  cursors.set(id, (yield* Stream.runCollect(events)).at(-1)!.cursor)
})

const idle = Effect.fnUntraced(function* (log: Chat.Store, followers: number) {
  const chat = yield* serve(log)
  for (let i = 0; i < followers; i++) yield* Effect.forkScoped(Stream.runDrain(chat.events(`idle-${i}`)))
  yield* Effect.sleep("3 seconds")
  return (yield* cpuOf(Effect.sleep("10 seconds"))) / 100
}, Effect.scoped)

const first = Effect.fnUntraced(function* (log: Chat.Store, messages: number) {
  const id = `long-${messages}`
  // without the service, which paces its writes
  const answered = Effect.andThen(
    Agent.send(log, id, message),
    Session.run(Agent.run({ ...agent, chat: true }), { id, log })
  )
  yield* Effect.repeat(answered, { times: messages - 4 })
  yield* Effect.scoped(Effect.flatMap(serve(log), (chat) => Effect.repeat(say(chat, id), { times: 2 })))
  const once = Effect.scoped(Effect.flatMap(serve(log), (chat) => cpuOf(say(chat, id))))
  return (yield* Effect.replicateEffect(once, 5)).sort((a, b) => a - b)[2]!
})

await Effect.gen(function* () {
  const log = yield* SqliteLog.make(":memory:")
  for (const followers of [0, 500])
    console.log(`${followers} idle followers: ${(yield* idle(log, followers)).toFixed(1)} % of a core`)
  const [long, short] = [yield* first(log, 2_000), yield* first(log, 20)]
  console.log(`the first message after 20: ${short.toFixed(0)} ms of CPU, after 2,000: ${long.toFixed(0)} ms`)
}).pipe(Effect.scoped, Effect.provide(model), Effect.runPromise)
