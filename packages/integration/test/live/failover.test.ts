/**
 * A failover of PostgreSQL with real standbys. The name of the database is a symbolic link to the folder of a server's
 * socket. After the primary has died, it leads to a standby that stays one, and only then to the promoted one.
 */
import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Fanout, Plan, Session, Tool } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { renameSync, symlinkSync } from "node:fs"
import { until } from "../../../agent/test/live/chats.ts"
import { type Postgres, startPostgres } from "../../../durable/test/postgres.ts"

const urlAt = (folder: string): string => `postgres://toolscope@localhost/postgres?host=${encodeURIComponent(folder)}`
const query = (server: Postgres, text: string): string => server.query(urlAt(server.folder), text)
const waitUntil = (isDone: () => boolean) => Effect.repeat(Effect.sleep(200), { until: isDone })
const start = (server: () => Promise<Postgres>) => Effect.acquireDisposable(Effect.promise(server))

it.live("jobs, chats and runners carry on after a failover, and pay each order once", () =>
  Effect.gen(function* () {
    const primary = yield* start(startPostgres)
    const promoted = yield* start(primary.startStandby)
    const reader = yield* start(primary.startStandby)
    const name = `${primary.folder}/name`
    const pointNameAt = ({ folder }: Postgres): void => {
      symlinkSync(folder, `${name}.next`)
      renameSync(`${name}.next`, name)
    }
    pointNameAt(primary)
    const url = urlAt(name)

    const paid: Array<string> = []
    const Pay = Tool.make("pay", {
      parameters: Schema.Struct({ order: Schema.String }),
      contract: Contract.irreversible,
      handler: ({ order }) => Effect.sync(() => void paid.push(order))
    })
    const pay = (order: string) => Effect.asVoid(Effect.orDie(Fanout.run(Plan.call(Pay, { order }))))

    const log = yield* PostgresLog.make(url)
    const model = ScriptedModel.layer(({ content }) =>
      content.length === 1
        ? [{ call: "pay", params: { order: /chat \w+/.exec(JSON.stringify(content))![0] } }]
        : "Paid."
    )
    const chats = Chat.layer({ host: Chat.local(PostgresLog.make(url)), tools: [Pay] })
    const chat = Context.get(yield* Layer.build(Layer.provide(chats, model)), Chat.Chat)
    const Order = Program.make("Order", { input: Schema.String, success: Schema.Void })
    const runner = yield* Layer.build(
      Layer.provideMerge(Order.layer(pay), Runner.postgres(url, { lease: "6 seconds" }))
    )

    const payOnAllPaths = (when: string) =>
      Effect.all(
        [
          Session.run(pay(`job ${when}`), { id: `job-${when}`, log }),
          Effect.andThen(chat.send(when, `chat ${when}`), until(chat, "Ended", [], when)),
          Effect.provideContext(Order.run(`order-${when}`, `runner ${when}`), runner)
        ],
        { concurrency: "unbounded" }
      )

    yield* payOnAllPaths("before")
    const position = query(primary, "SELECT pg_current_wal_lsn()")
    for (const standby of [promoted, reader])
      yield* waitUntil(() => query(standby, `SELECT pg_last_wal_replay_lsn() >= '${position}'`) === "t")
    pointNameAt(reader)
    yield* Effect.promise(primary.kill)
    const meanwhile = yield* Effect.forkChild(Effect.delay(payOnAllPaths("meanwhile"), 100))
    yield* Effect.sleep("3 seconds")
    assert.lengthOf(paid, 3)
    query(promoted, "SELECT pg_promote()")
    pointNameAt(promoted)

    yield* Fiber.join(meanwhile)
    yield* payOnAllPaths("after")
    yield* Session.run(pay("job before"), { id: "job-before", log })
    const orders = ["job", "chat", "runner"].flatMap((path) =>
      ["before", "meanwhile", "after"].map((when) => `${path} ${when}`)
    )
    assert.sameMembers(paid, orders)
  }).pipe(Effect.timeout("45 seconds"))
)
