/**
 * In `npm run demo:doubt`, a bank takes a refund and never answers, and a hotel fails to cancel a booking. The model is a
 * script that repeats whatever has failed, in other words. Exits with 1 if anything happens twice, or stays without an owner.
 */
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Inbox, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpBody from "effect/http/HttpBody"
import * as HttpClient from "effect/http/HttpClient"
import * as HttpClientResponse from "effect/http/HttpClientResponse"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import process from "node:process"
import { startServices } from "./services.ts"

const say = (who: string, text: string): void => console.log(`${who.padEnd(9)} ${text}`)
const services = await startServices(say)
const { url, world } = services

class RequestFailed extends Schema.TaggedError<RequestFailed>()("RequestFailed", { cause: Schema.Defect() }) {}

const post = (path: string, body: object = {}): Effect.Effect<void, RequestFailed> =>
  HttpClient.post(`${url}${path}`, { body: HttpBody.jsonUnsafe(body) }).pipe(
    Effect.flatMap(HttpClientResponse.filterStatusOk),
    Effect.mapError((cause) => new RequestFailed({ cause })),
    Effect.asVoid,
    Effect.provide(FetchHttpClient.layer)
  )

const Refund = Tool.make("refund", {
  parameters: Schema.Struct({ order: Schema.String, reason: Schema.String }),
  failure: RequestFailed,
  contract: Contract.make({ effect: "destructive", identity: ["order"], isAnswer: Contract.isPlainRefusal }),
  handler: (params) => post("/refunds", params)
})
const Hotel = Tool.make("hotel", {
  failure: RequestFailed,
  contract: Contract.compensable({ compensate: () => post("/cancellations") }),
  handler: () => post("/bookings")
})
const Trip = Tool.composite("trip", {
  tools: [Hotel],
  handler: () => Effect.orDie(Fanout.atomic(Effect.andThen(Fanout.call(Hotel, {}), Effect.fail("sold out"))))
})

const model = ScriptedModel.layer([
  [{ call: "refund", params: { order: "1042", reason: "damaged" } }],
  [{ call: "refund", params: { order: "1042", reason: "second try" } }],
  "Your refund may have gone through. A colleague will check it.",
  [{ call: "trip" }],
  "The flight is sold out. I am having the room cancelled."
])

const print = (event: Chat.Event): void => {
  if (event._tag === "Text") say("model", event.delta)
  if (event._tag === "Called" && event.tool === "refund") say("model", `calls refund ${JSON.stringify(event.params)}`)
  if (event._tag === "Asked") say("Toolscope", `holds that call, and asks: ${event.warning ?? event.prompt}`)
}

const story = Effect.gen(function* () {
  const log = yield* SqliteLog.make(":memory:")
  const chats = yield* Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [Refund, Trip] })
  let after = 0
  /** Prints the chat up to the end of an answer, and returns the approval at which it waits. */
  const follow = Effect.gen(function* () {
    let question: string | undefined
    const events = Stream.takeUntil(chats.events("ada", { after }), ({ _tag }) => _tag === "Ended")
    yield* Stream.runForEach(events, (event) =>
      Effect.sync(() => {
        after = event.cursor
        if (event._tag === "Asked") question = event.question
        print(event)
      })
    )
    return question
  })
  const write = Effect.fnUntraced(function* (text: string) {
    say("customer", text)
    yield* chats.send("ada", text)
    return yield* follow
  })
  const open = Effect.map(Inbox.list(log), ({ items }) => items)
  const show = Effect.tap(open, (items) =>
    Effect.sync(() => {
      const entries = items.map(({ kind, owner, tool }) => `${tool} (${kind}, with the ${owner})`)
      say("inbox", entries.join(", ") || "is empty")
    })
  )

  const approval = yield* write("Please refund order 1042.")
  if (approval === undefined) return
  say("customer", "says no")
  yield* chats.deny("ada", approval)
  yield* follow
  const [refund] = yield* show
  yield* Inbox.close(log, refund!.id, "happened", { note: "on the bank's statement" })
  say("on call", "finds it on the bank's statement, and closes the entry as happened")
  console.log()
  yield* write("Now book me a flight and a room.")
  yield* show
  while ((yield* open).length > 0) yield* Effect.sleep("50 millis")
  yield* show
})

await story.pipe(Effect.scoped, Effect.provide([model, Logger.layer([])]), Effect.runPromise)
services[Symbol.dispose]()
console.log(`\nRefunds paid: ${world.refunds}. Rooms still booked: ${world.bookings}.`)
process.exitCode = world.refunds === 1 && world.bookings === 0 ? 0 : 1
