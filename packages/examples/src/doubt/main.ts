/**
 * In `npm run demo:doubt`, a bank takes a refund and never answers, and a hotel fails to cancel a booking. The model is a
 * script that repeats whatever has failed. Exits with 1 if anything happens twice, or stays without an owner.
 */
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Inbox, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Stream from "effect/Stream"
import process from "node:process"

const say = (who: string, text: string): void => console.log(`${who.padEnd(9)} ${text}`)
const world = { refunds: 0, bookings: 0, cancellations: 0 }

const Refund = Tool.make("refund", {
  contract: Contract.irreversible,
  timeout: "300 millis",
  handler: () =>
    Effect.suspend(() => {
      say("bank", `pays refund number ${++world.refunds}, but its answer is lost`)
      return Effect.never
    })
})
const Hotel = Tool.make("hotel", {
  contract: Contract.compensable({
    compensate: () =>
      Effect.suspend(() => {
        const isDown = ++world.cancellations === 1
        say("hotel", isDown ? "answers the cancellation with HTTP 503" : "cancels the room at the next try")
        return isDown ? Effect.fail("HTTP 503") : Effect.sync(() => world.bookings--)
      })
  }),
  handler: () => Effect.sync(() => (world.bookings++, say("hotel", "books a room, but the flight is sold out")))
})
const Trip = Tool.composite("trip", {
  tools: [Hotel],
  handler: () => Effect.orDie(Fanout.atomic(Effect.andThen(Fanout.call(Hotel, {}), Effect.fail("sold out"))))
})

const model = ScriptedModel.layer([
  [{ call: "refund" }],
  [{ call: "refund" }],
  "Your refund may have gone through. A colleague will check it.",
  [{ call: "trip" }],
  "The flight is sold out. I am having the room cancelled."
])

const story = Effect.gen(function* () {
  const log = yield* SqliteLog.make(":memory:")
  const chats = yield* Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [Refund, Trip] })
  let after = 0
  const write = Effect.fnUntraced(function* (text: string) {
    say("customer", text)
    yield* chats.send("ada", text)
    const events = Stream.takeUntil(chats.events("ada", { after }), ({ _tag }) => _tag === "Ended")
    yield* Stream.runForEach(events, (event) =>
      Effect.sync(() => {
        after = event.cursor
        if (event._tag === "Text") say("model", event.delta)
        if (event._tag !== "Result" || event.tool !== "refund") return
        const { message, outcome } = event.result as { readonly message: string; readonly outcome: string }
        if (outcome === "Refused") say("model", "calls refund again")
        say("Toolscope", message.replace(/ \(key \S+\)/, ""))
      })
    )
  })
  const open = Effect.map(Inbox.list(log), ({ items }) => items)
  const show = Effect.tap(open, (items) =>
    Effect.sync(() => {
      const entries = items.map(({ kind, owner, tool }) => `${tool} (${kind}, with the ${owner})`)
      say("inbox", entries.join(", ") || "is empty")
    })
  )

  yield* write("Please refund order 1042.")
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
console.log(`\nRefunds paid: ${world.refunds}. Rooms still booked: ${world.bookings}.`)
process.exitCode = world.refunds === 1 && world.bookings === 0 ? 0 : 1
