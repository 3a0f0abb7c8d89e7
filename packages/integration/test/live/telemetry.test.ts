/**
 * Compares the spans that an OpenTelemetry collector receives with the journal of the same run. The run belongs to an HTTP service whose tools
 * use a database.
 */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as SqliteClient from "@effect/sql-sqlite-node/SqliteClient"
import { assert, it } from "@effect/vitest"
import { Contract, Fanout, Journal, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as HttpApi from "effect/http-api/HttpApi"
import * as HttpApiBuilder from "effect/http-api/HttpApiBuilder"
import * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServer from "effect/http/HttpServer"
import * as Layer from "effect/Layer"
import * as Otlp from "effect/observability/Otlp"
import * as Schema from "effect/Schema"
import * as SqlClient from "effect/sql/SqlClient"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"

interface Span {
  readonly spanId: string
  readonly parentSpanId?: string
  readonly name: string
  readonly attributes: ReadonlyArray<{ readonly key: string; readonly value: { readonly stringValue?: string } }>
  readonly events: ReadonlyArray<{ readonly name: string }>
}

/** A collector that keeps everything it receives, by path. */
const collector = Effect.acquireRelease(
  Effect.promise(async () => {
    const received: Array<{ readonly path: string; readonly body: string }> = []
    const server = createServer((request, response) => {
      void text(request).then((body) => {
        received.push({ path: request.url!, body })
        response.end("{}")
      })
    })
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
    return { received, server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
  }),
  ({ server }) => Effect.sync(() => server.close())
)

const Api = HttpApi.make("shop").add(
  HttpApiGroup.make("offers").add(HttpApiEndpoint.get("best", "/best", { success: Schema.Unknown }))
)

const journal = Journal.memory()

const offers = HttpApiBuilder.group(
  Api,
  "offers",
  Effect.fn(function* (group) {
    const sql = yield* SqlClient.SqlClient
    const price = (shop: string, millis: number) =>
      Plan.effect(Effect.delay(sql`SELECT ${shop} AS shop, 7 AS price`, millis), Contract.readOnly, { name: "price" })
    const plan = Plan.quorum(2, { north: price("north", 5), south: price("south", 10), east: price("east", 60_000) })
    return group.handleAll({
      best: () => Effect.orDie(Fanout.run(plan).pipe(Effect.provideService(Journal.Current, journal)))
    })
  })
)

it.live("a collector gets the spans of the service, its calls, their attempts and their queries", () =>
  Effect.gen(function* () {
    const { received, url } = yield* collector
    const service = HttpRouter.serve(Layer.provide(HttpApiBuilder.layer(Api), offers), { disableLogger: true }).pipe(
      Layer.provideMerge(NodeHttpServer.layer(createServer, { port: 0, host: "127.0.0.1" })),
      Layer.provide(SqliteClient.layer({ filename: ":memory:" })),
      Layer.provide(Otlp.layerJson({ baseUrl: url, resource: { serviceName: "shop" } })),
      Layer.provide(FetchHttpClient.layer)
    )
    // closing the service sends the remaining spans
    yield* Effect.gen(function* () {
      const { address } = yield* HttpServer.HttpServer
      const port = "port" in address ? address.port : 0
      const response = yield* Effect.promise(() => fetch(`http://127.0.0.1:${port}/best`))
      assert.strictEqual(response.status, 200)
    }).pipe(Effect.provide(service))

    const spans = received
      .filter(({ path }) => path === "/v1/traces")
      .flatMap(
        ({ body }) =>
          (JSON.parse(body) as { resourceSpans: Array<{ scopeSpans: Array<{ spans: Array<Span> }> }> }).resourceSpans
      )
      .flatMap(({ scopeSpans }) => scopeSpans.flatMap(({ spans }) => spans))
    const pathOf = (span: Span): string => {
      const parent = spans.find(({ spanId }) => spanId === span.parentSpanId)
      return parent === undefined ? span.name : `${pathOf(parent)} > ${span.name}`
    }
    const attribute = (span: Span, name: string) => span.attributes.find(({ key }) => key === name)?.value.stringValue

    // the journal has the same calls with the same outcomes
    const calls = spans.filter(({ name }) => name === "execute_tool price")
    const settled = journal.events.flatMap((event) =>
      event.type === "call.settled" ? [`${event.call} ${event.outcome}`] : []
    )
    assert.strictEqual(settled.length, 3)
    assert.deepStrictEqual(
      calls.map((span) => `${attribute(span, "gen_ai.tool.call.id")} ${attribute(span, "toolscope.outcome")}`).sort(),
      settled.sort()
    )
    const queries = spans.filter((span) => span.attributes.some(({ key }) => key === "db.query.text"))
    assert.strictEqual(queries.length, 2)
    for (const query of queries)
      assert.strictEqual(pathOf(query), "GET > fanout > execute_tool price > attempt 1 > sqlite")

    const metrics = received.filter(({ path }) => path === "/v1/metrics").map(({ body }) => body)
    assert.include(metrics.join(), "toolscope.calls")
    assert.include(metrics.join(), "gen_ai.execute_tool.duration")
  }).pipe(Effect.scoped)
)
