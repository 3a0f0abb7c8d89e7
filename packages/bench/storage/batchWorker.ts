/**
 * One process of `batch.ts`. It loads only the modules of its way, and answers each message with its usage.
 */
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import * as LanguageModel from "effect/ai/LanguageModel"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import assert from "node:assert"

export interface Settings {
  readonly way: keyof typeof ways
  /** A file, or the URL of a PostgreSQL database. */
  readonly store: string
  readonly apiUrl: string
  readonly documents: number
}

type Work<A = unknown> = Effect.Effect<A, unknown, any>

const { apiUrl, documents, store, way }: Settings = JSON.parse(process.argv[2]!)
const isPostgres = store.startsWith("postgres")
const instructions = "Summarise the document."
const output = Schema.Struct({ summary: Schema.String })

const forAll = (summarise: (text: string, id: string) => Work<typeof output.Type>): Work =>
  Effect.forEach(
    Array.from({ length: documents }, (_, i) => `doc-${i}`),
    (id) =>
      Effect.map(summarise(`${id} ${"Some words of text. ".repeat(100)}`, id), ({ summary }) =>
        assert.equal(summary, id)
      ),
    { concurrency: 8, discard: true }
  )

const generate = (content: string) =>
  LanguageModel.generateObject({
    prompt: [
      { role: "system", content: instructions },
      { role: "user", content }
    ],
    schema: output
  }).pipe(Effect.map(({ value }) => value))

const withSql = async (work: Work): Promise<Work> =>
  isPostgres
    ? Effect.provide(work, (await import("@effect/sql-pg")).PgClient.layer({ url: Redacted.make(store) }))
    : Effect.provide(work, (await import("@effect/sql-sqlite-node")).SqliteClient.layer({ filename: store }))

const withEngine = async (work: Work, workflows: Layer.Layer<never, never, any>): Promise<Work> => {
  const { ClusterWorkflowEngine, SingleRunner } = await import("effect/cluster")
  const NodeCrypto = await import("@effect/platform-node/NodeCrypto")
  const engine = workflows.pipe(
    Layer.provideMerge(ClusterWorkflowEngine.layer),
    Layer.provide(SingleRunner.layer({ runnerStorage: "memory" })),
    Layer.provide(NodeCrypto.layer)
  )
  return withSql(Effect.provide(work, engine))
}

const ways = {
  plain: async (): Promise<Work> => {
    const { KeyValueStore, layerSql } = await import("effect/persistence/KeyValueStore")
    const summarise = Effect.fnUntraced(function* (text: string, id: string) {
      const answers = yield* KeyValueStore
      const summary = yield* answers.get(id)
      return summary === undefined
        ? yield* Effect.tap(generate(text), ({ summary }) => answers.set(id, summary))
        : { summary }
    })
    return withSql(Effect.provide(forAll(summarise), layerSql()))
  },
  workflow: async (): Promise<Work> => {
    const { Activity, Workflow } = await import("effect/workflow")
    const Batch = Workflow.make("batch", { payload: {}, idempotencyKey: () => "batch" })
    const all = forAll((text, name) => Activity.make({ name, success: output, execute: Effect.orDie(generate(text)) }))
    return withEngine(
      Batch.execute({}),
      Batch.toLayer(() => Effect.asVoid(Effect.orDie(all)))
    )
  },
  // like a job, each stores its input, and has an id of its own
  workflows: async (): Promise<Work> => {
    const { Activity, Workflow } = await import("effect/workflow")
    const payload = { text: Schema.String, id: Schema.String }
    const One = Workflow.make("one", { payload, success: output, idempotencyKey: ({ id }) => id })
    return withEngine(
      forAll((text, id) => One.execute({ text, id })),
      One.toLayer(({ text }) =>
        Activity.make({ name: "summarise", success: output, execute: Effect.orDie(generate(text)) })
      )
    )
  },
  jobs: async (): Promise<Work> => {
    const { Agent } = await import("@toolscope/agent")
    const { Session } = await import("@toolscope/core")
    const { PostgresLog, SqliteLog } = await import("@toolscope/durable")
    const Reader = Agent.make("reader", { instructions, output })
    return forAll((text, id) => Session.resumable(Reader.run(text), id)).pipe(
      Agent.withLimits({ budget: { costs: { tokens: 1e9 } }, modelConcurrency: 8 }),
      Effect.provide(isPostgres ? PostgresLog.layer(store) : SqliteLog.layer(store))
    )
  }
}

const model = OpenAiLanguageModel.model("mock").pipe(
  Layer.provide(OpenAiClient.layer({ apiUrl })),
  Layer.provide(FetchHttpClient.layer)
)
const sendUsage = (): void => void process.send!(process.resourceUsage())

process.on("message", sendUsage)
await Effect.runPromise(Effect.provide(await ways[way](), model) as Effect.Effect<unknown>)
sendUsage()
