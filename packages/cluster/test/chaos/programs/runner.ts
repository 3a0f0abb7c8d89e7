/**
 * A runner without an address: `node runner.ts DATABASE SHOP LEASE KEY old|new`. An empty key means no encryption. The old release has another `Program`, and lacks `Checkout`.
 */
import { type Inbox, Session } from "@toolscope/core"
import { Encryption } from "@toolscope/durable"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { Program, Runner } from "../../../src/index.ts"
import { Checkout, makeCheckoutLayer, traitsOf } from "./checkout.ts"

/** Starts an order, or decides on its approval. */
export interface Request {
  readonly order: number
  readonly question?: string
}

export type Message =
  | { readonly _tag: "Up" }
  | { readonly _tag: "Started"; readonly order: number }
  | { readonly _tag: "Alert"; readonly entry: Inbox.Entry }

const [database, shop, lease, key, release] = process.argv.slice(2) as [string, string, string, string, string]

const tellParent = (message: Message): Effect.Effect<void> =>
  Effect.callback((resume) => void process.send?.(message, () => resume(Effect.void)))
const onPerson = (entry: Inbox.Entry) => tellParent({ _tag: "Alert", entry })

const serve = Effect.fnUntraced(function* ({ order, question }: Request) {
  const { log } = yield* Runner.Runner
  const id = String(order)
  if (question === undefined) yield* Effect.andThen(Checkout.start(id, order), tellParent({ _tag: "Started", order }))
  else yield* traitsOf(order).isDenied ? Session.deny(log, id, question) : Session.answer(log, id, question, true)
})

const main = Effect.gen(function* () {
  const context = yield* Effect.context<Runner.Runner>()
  // the parent repeats a request that has had no effect
  process.on("message", (request: Request) => Effect.runForkWith(context)(Effect.ignore(serve(request))))
  yield* tellParent({ _tag: "Up" })
  return yield* Effect.never
})

const older = Program.make("Newsletter", { input: Schema.String }).layer(() => Effect.void, { inbox: { onPerson } })
const programs = release === "old" ? older : Layer.merge(older, makeCheckoutLayer(shop, onPerson))
const runner = Runner.postgres(database, {
  lease: Number(lease),
  drain: "2 seconds",
  ...(key !== "" && { encryption: Encryption.make([key]) })
})
const fiber = Effect.runFork(Effect.provide(main, Layer.provideMerge(programs, runner)))
process.on("SIGTERM", () => fiber.interruptUnsafe())
process.on("disconnect", () => process.exit())
fiber.addObserver((exit) => {
  if (exit._tag === "Success" || Cause.hasInterruptsOnly(exit.cause)) process.exit()
  console.error(Cause.pretty(exit.cause))
  process.exit(1)
})
