/**
 * A runner works on the loose ends of its plans, and serves the inbox to each name.
 */
import { afterAll, assert, it } from "@effect/vitest"
import { Contract, type Inbox, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { HttpServer } from "effect/http/HttpServer"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { Client, Runner, Server } from "../../src/index.ts"
import { freePort } from "../chaos/proxy.ts"

const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

const secrets = { alice: "alice-0123456789", bob: "bob-0123456789abc" }
const { tokens } = Server.readTokens(`alice=${secrets.alice} bob=${secrets.bob}`)
const runners = {
  SQLite: Runner.sqlite(":memory:"),
  PostgreSQL: Runner.postgres(postgres.newDatabase(), {
    address: { host: "127.0.0.1", port: await freePort() },
    drain: 0
  })
}

for (const [name, runner] of Object.entries(runners)) {
  const world = { isDown: true, paged: [] as Array<string> }
  const tools = [
    Tool.make("pay", {
      contract: Contract.irreversible,
      handler: () => Effect.die("lost"),
      probe: () => (world.isDown ? Effect.fail("503") : Effect.succeed(true))
    }),
    Tool.make("mail", { contract: Contract.irreversible, handler: () => Effect.die("lost") })
  ]
  const inbox = { probeFor: 1, onPerson: ({ tool }: Inbox.Entry) => Effect.sync(() => world.paged.push(tool)) }

  it.live(`on ${name}`, () =>
    Effect.gen(function* () {
      const url = `http://127.0.0.1:${((yield* HttpServer).address as { readonly port: number }).port}`
      const ask = (who: keyof typeof secrets, path: string, body?: object) =>
        Effect.promise(async () => {
          const headers = { authorization: `Bearer ${secrets[who]}`, "content-type": "application/json" }
          const response = await fetch(`${url}/v1/inbox${path}`, {
            headers,
            ...(body && { method: "POST", body: JSON.stringify(body) })
          })
          return { status: response.status, ...((await response.json()) as any) }
        })
      const until = (holds: Effect.Effect<boolean>) => Effect.repeat(Effect.delay(holds, 100), { until: (is) => is })
      for (const [who, call] of [
        ["alice", "pay"],
        ["bob", "mail"]
      ] as const)
        yield* Effect.provide(
          Stream.runDrain(Client.run("a", { document: { toolscope: 1, plan: { call } } })),
          Client.layer(url, secrets[who])
        )
      yield* until(Effect.sync(() => world.paged.length === 2))

      const [paid, mailed] = [
        (yield* ask("alice", "?kind=doubt&owner=person&limit=5")).items,
        (yield* ask("bob", "?kind=doubt&kind=undo&session=a")).items
      ]
      assert.deepStrictEqual(
        [...paid, ...mailed].map(({ session, tool }) => `${session} ${tool}`),
        ["a pay", "a mail"]
      )
      assert.strictEqual((yield* Effect.promise(() => fetch(`${url}/v1/inbox`))).status, 401)
      assert.strictEqual((yield* ask("bob", "?limit=0")).status, 422)
      for (const [path, body] of [[""], ["/close", { as: "happened" }], ["/retry", {}]] as const)
        assert.strictEqual((yield* ask("bob", `/${paid[0].id}${path}`, body)).faults[0]._tag, "UnknownEntry")
      const metrics = Effect.promise(async () => (await fetch(`${url}/metrics`)).text())
      yield* until(Effect.map(metrics, (text) => text.includes('toolscope_inbox_entries{kind="doubt"} 2')))

      const withResult = yield* ask("bob", `/${mailed[0].id}/close`, { as: "notHappened", result: "sent" })
      assert.include(withResult.faults[0].message, "only a write that has happened has a result")
      assert.deepInclude((yield* ask("bob", `/${mailed[0].id}/close`, { as: "notHappened" })).closed, { by: "bob" })
      world.isDown = false
      assert.strictEqual((yield* ask("alice", `/${paid[0].id}/retry`, {})).owner, "runtime")
      yield* until(Effect.map(ask("alice", "?closed=true"), ({ items }) => items[0]?.closed.through === "probe"))
      assert.sameMembers(world.paged, ["pay", "mail"])
    }).pipe(Effect.provide(Layer.provide(Server.layer({ tools, tokens, port: 0, inbox }), runner)))
  )
}
