/**
 * Typed errors come out of a fan-out, and an undo gets typed parameters and services.
 */
import { Contract, Fanout, type FanoutError, Plan, type PlanError, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as z from "zod"
import { same } from "./expect.ts"

class Missing extends Schema.TaggedError<Missing>()("Missing", {}) {}
class Db extends Context.Service<Db, { readonly drop: (id: string) => Effect.Effect<void> }>()("Db") {}
class Audit extends Context.Service<Audit, { readonly has: (key: string) => boolean }>()("Audit") {}

type ServicesOf<T> = T extends Tool.Tool<any, any, any, any, infer R> ? R : never

const Find = Tool.make("find", {
  parameters: Schema.Struct({ id: Schema.String }),
  failure: Missing,
  contract: Contract.readOnly,
  handler: ({ id }) => Effect.succeed(id.length)
})

export const one = Fanout.call(Find, { id: "a" }, { retry: 2, approval: "always" })
same<typeof one, Effect.Effect<number, Missing | FanoutError.FanoutError<Missing> | PlanError.PlanError>>(true)
// @ts-expect-error the parameters are required
export const bare = Fanout.call(Find)

export const caught = Fanout.run(Plan.all([Plan.call(Find, { id: "a" })])).pipe(
  Fanout.unwrap,
  Effect.catchTag("Missing", () => Effect.succeed("none" as const))
)
same<Effect.Error<typeof caught>, FanoutError.FanoutError<Missing> | PlanError.PlanError>(true)

export const Book = Tool.make("book", {
  parameters: Schema.Struct({ id: Schema.String }),
  contract: Contract.make({ effect: "additive" }),
  handler: () => Effect.void,
  compensate: ({ params }) => Db.use((db) => db.drop(params.id)),
  probe: ({ key }) =>
    Effect.andThen(
      Effect.scope,
      Audit.useSync((audit) => audit.has(key))
    )
})
same<ServicesOf<typeof Book>, Db | Audit>(true)

export const Defined = Tool.make("defined", {
  parameters: z.object({ id: z.number().transform(String) }),
  contract: Contract.make({ effect: "additive" }),
  compensate: ({ params }) => Db.use((db) => db.drop(params.id))
})
same<ServicesOf<typeof Defined>, Db | Tool.Handler<"defined">>(true)

// a tool without an undo needs no further services, wherever it is written
declare const listed: <const T extends ReadonlyArray<Tool.Any>>(tools: T) => T[number]
export const inline = listed([
  Tool.make("t", { contract: Contract.readOnly, handler: () => Db.use((db) => db.drop("")) })
])
same<ServicesOf<typeof inline>, Db>(true)
