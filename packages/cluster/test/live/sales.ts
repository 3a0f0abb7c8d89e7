/** Jobs under `key` and `concurrency`. An input is the article, and the id says what the job does. The golden log `lines.sql` has such jobs. */
import { Contract, Fanout, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"
import { Program } from "../../src/index.ts"
import { makeAlerts } from "./checkout.ts"

export const makeSales = (limits: { key?: (article: string) => string; concurrency?: number }, waitFor = 600_000) => {
  const Sale = Program.make("Sale", { input: Schema.String, ...limits })
  const sold: Array<string> = []
  const load = { now: 0, most: 0 }
  const { alerts, onPerson } = makeAlerts()
  const Sell = Tool.make("sell", {
    parameters: Schema.Struct({ id: Schema.String }),
    contract: Contract.request(),
    approval: ({ id }) => id.startsWith("asks"),
    handler: ({ id }) =>
      Effect.sync(() => (load.most = Math.max(load.most, ++load.now))).pipe(
        Effect.andThen(Effect.sleep(id.startsWith("slow") ? 3_000 : 40)),
        Effect.map(() => void (load.now--, sold.push(id)))
      )
  })
  const live = Sale.layer(
    Effect.fnUntraced(function* (article, id) {
      if (id.startsWith("parent")) return yield* Sale.run(`child of ${id}`, id === "parent alike" ? article : "other")
      if (id.startsWith("dies")) return yield* Effect.die("a bug")
      yield* Fanout.call(Sell, { id })
    }, Effect.orDie),
    { inbox: { onPerson, waitFor } }
  )
  return { alerts, live, load, Sale, sold }
}

export const byArticle = { key: (article: string) => article }
