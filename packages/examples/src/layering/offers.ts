/**
 * The service that all examples of this folder use. It asks three vendors for an offer, of which two are enough. Each vendor has a connection
 * that takes a moment to close, so a stop has something to wait for.
 */
import { Contract, Plan, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"

/** A service that the application already has. */
export class Vendors extends Context.Service<
  Vendors,
  { readonly price: (vendor: string, article: string) => Effect.Effect<number> }
>()("examples/Vendors") {
  /** `log` receives a line for each connection. For a `moon`, no vendor ever answers. */
  static readonly layer = (log: (line: string) => void): Layer.Layer<Vendors> =>
    Layer.succeed(Vendors, {
      price: (vendor, article) =>
        Effect.acquireUseRelease(
          Effect.sync(() => {
            log(`${vendor} opened`)
          }),
          () => (article === "moon" ? Effect.never : Effect.delay(Effect.succeed(vendor.length * 10), 5)),
          () =>
            Effect.delay(
              Effect.sync(() => {
                log(`${vendor} closed`)
              }),
              50
            )
        ).pipe(Effect.withSpan("vendor", { attributes: { vendor } }))
    })
}

const Ask = Tool.make("ask", {
  description: "Asks a vendor for the price of an article",
  parameters: Schema.Struct({ vendor: Schema.String, article: Schema.String.check(Schema.isPattern(/^[a-z]+$/u)) }),
  success: Schema.Number,
  contract: Contract.readOnly,
  handler: ({ article, vendor }) => Vendors.use(({ price }) => price(vendor, article))
})

/** Two of three offers are enough. The type shows that the plan requires `Vendors`. */
export const offers = (article: string) =>
  Plan.quorum(2, {
    ada: Plan.call(Ask, { vendor: "ada", article }),
    bert: Plan.call(Ask, { vendor: "bert", article }),
    eve: Plan.call(Ask, { vendor: "eve", article })
  })
