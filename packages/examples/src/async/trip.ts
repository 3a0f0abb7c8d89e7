/**
 * The tools and the scripted model of the demo.
 */
import { ScriptedModel } from "@toolscope/agent"
import { Commit, Contract, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

export const prompt = "Book the 9:05 to Oslo, or the next train if it does not run."

/** The trains that the railway has really booked. */
export const booked: Array<string> = []

const cleaningUp = <A>(work: Effect.Effect<A>): Effect.Effect<A> => Effect.onInterrupt(work, () => Effect.sleep(400))

const search = (name: string, found: Effect.Effect<string>): Tool.Any =>
  Tool.make(name, { contract: Contract.readOnly, timeout: "5 minutes", handler: () => cleaningUp(found) })

const Book = Tool.make("book", {
  parameters: Schema.Struct({ train: Schema.String }),
  contract: Contract.make({ effect: "additive", commit: "marked" }),
  handler: ({ train }) => {
    const findSeat = cleaningUp(Effect.sleep(train === "9:05" ? "4 seconds" : "700 millis"))
    const pay = Commit.run(Effect.sync(() => booked.push(train)))
    return Effect.as(Effect.andThen(findSeat, pay), "seat 41")
  }
})

export const tools: ReadonlyArray<Tool.Any> = [
  search("status", Effect.delay(Effect.succeed("9:05 is cancelled"), 300)),
  search("timetable", Effect.delay(Effect.succeed("next at 14:10"), 600)),
  search("reviews", Effect.never),
  Book
]

const stop = (call: string) => ({ call: "toolscope_stop", params: { call } })

export const model = ScriptedModel.layer([
  {
    after: 300,
    text: "I check the line, and begin to book.",
    calls: [
      { call: "status" },
      { call: "timetable" },
      { call: "reviews", id: "reviews" },
      { call: "book", id: "booking", params: { train: "9:05" } }
    ]
  },
  {
    after: 700,
    text: "The 9:05 is cancelled, and I need no reviews. I take the 14:10.",
    calls: [stop("reviews"), stop("booking"), { call: "book", params: { train: "14:10" } }]
  },
  { after: 500, text: "You have seat 41 on the 14:10. The 9:05 is cancelled, and was not booked." }
])
