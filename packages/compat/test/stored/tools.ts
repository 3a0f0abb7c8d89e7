/**
 * The tools of the recorded sessions. They belong to the records: add tools, but change none.
 */
import { Contract, Question, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

/** Every handler, step and model turn that has run in this process, so that a repetition shows. */
export const ledger: Array<string> = []

export const did = <A>(what: string, value: A) => Effect.sync(() => (ledger.push(what), value))

export const Search = Tool.make("search", {
  parameters: Schema.Struct({ city: Schema.String }),
  success: Schema.Array(Schema.String),
  contract: Contract.readOnly,
  handler: ({ city }) => did(`search ${city}`, ["Grand", "Plaza"])
})
export const Pay = Tool.make("pay", {
  parameters: Schema.Struct({ cents: Schema.Number }),
  success: Schema.String,
  contract: Contract.irreversible,
  handler: ({ cents }) => did(`pay ${cents}`, `paid ${cents}`)
})
export const Room = Tool.make("room", {
  success: Schema.Number,
  contract: Contract.readOnly,
  handler: () => Effect.orDie(Question.ask({ prompt: "Which room?", schema: Schema.Number }))
})
export const Mail = Tool.make("mail", {
  success: Schema.String,
  contract: Contract.irreversible,
  approval: "always",
  handler: () => did("mail", "sent")
})
const Hold = Tool.make("hold", {
  contract: Contract.make({ effect: "additive", compensate: () => did("release", undefined) }),
  handler: () => did("hold", "held")
})
const SoldOut = Tool.make("soldOut", {
  failure: Schema.String,
  contract: Contract.readOnly,
  handler: () => Effect.delay(Effect.fail("sold out"), "20 millis")
})
const Silent = Tool.make("silent", { contract: Contract.readOnly, handler: () => Effect.never })

export default [Search, Pay, Hold, SoldOut, Silent]
