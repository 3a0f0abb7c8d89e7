/** The definitions that a web server and its workers share. */
import { Signal } from "@toolscope/core"
import * as Schema from "effect/Schema"
import { Program } from "../../../src/index.ts"

export const Shipped = Signal.make("shipped", Schema.String)

/** Charges, waits for the parcel, and mails its number. */
export const Order = Program.make("Order", {
  input: Schema.Struct({ user: Schema.String }),
  success: Schema.String,
  failure: Schema.Literal("blocked")
})

/** Calls a service that allows five calls in two seconds. */
export const Lookup = Program.make("Lookup", { input: Schema.Void })

/** Its input is its time in Kathmandu. */
export const Tick = Program.make("Tick", { input: Schema.String })
