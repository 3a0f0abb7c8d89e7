/** A runner in a process of its own. It prints each thing that it does as a line of JSON. */
import { Contract, Fanout, Tool } from "@toolscope/core"
import { RateLimit } from "@toolscope/node"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { Runner } from "../../../src/index.ts"
import { Lookup, Order, Shipped, Tick } from "./shop.ts"

const [url = "", cron] = process.argv.slice(2)

const print = (what: string, id = "") => Effect.sync(() => console.log(JSON.stringify({ what, id, at: Date.now() })))

const makeTool = (name: string) =>
  Tool.make(name, {
    parameters: Schema.Struct({ id: Schema.String }),
    contract: Contract.request(),
    handler: ({ id }) => print(name, id)
  })
const [Charge, Mail] = [makeTool("charge"), makeTool("mail")]

const orders = Order.layer(
  Effect.fnUntraced(function* ({ user }, id) {
    if (user === "mallory") return yield* Effect.fail("blocked" as const)
    yield* Effect.orDie(Fanout.call(Charge, { id }))
    const parcel = yield* Effect.orDie(Shipped.await)
    yield* Effect.orDie(Fanout.call(Mail, { id }))
    return parcel
  }),
  { owner: ({ user }) => user }
)

const Look = RateLimit.tool(makeTool("look"), { limit: 5, window: "2 seconds" })
const lookups = Layer.provide(
  Lookup.layer((_, id) => Effect.orDie(Fanout.call(Look, { id }))),
  Runner.layerRateLimits
)

const ticks = Tick.layer((_, id) => print("tick", id))
const schedule =
  cron === undefined
    ? Layer.empty
    : Tick.schedule(cron, { timeZone: "Asia/Kathmandu", input: DateTime.formatIsoOffset })

const main = Layer.effectDiscard(print("ready")).pipe(
  Layer.provide([orders, lookups, ticks, schedule]),
  Layer.provide(Runner.postgres(url, { lease: "3 seconds", drain: 0 }))
)

await Effect.runPromise(Layer.launch(main))
