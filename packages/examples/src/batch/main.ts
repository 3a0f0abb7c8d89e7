/**
 * `npm run demo:batch [-- --budget USD] [--log FILE] [--fresh] [--outage]` sorts 60 reviews and answers the complaints, with a job for each
 * review, another for each post, and one budget for all. After Ctrl-C, a spent budget or an outage, the next run does only the rest.
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Agent } from "@toolscope/agent"
import { Session } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Command, Flag } from "effect/cli"
import * as Console from "effect/Console"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { mkdirSync, rmSync } from "node:fs"
import { dirname } from "node:path"
import { IsShopDown, post } from "./posting.ts"
import { dollars, makeBar, type Progress } from "./progress.ts"
import { model, type Review, reviews } from "./reviews.ts"

const Sorter = Agent.make("sorter", {
  instructions: "Is this review a complaint?",
  output: Schema.Struct({ isComplaint: Schema.Boolean }),
  outputRetries: 2
})
const Writer = Agent.make("writer", { instructions: "Apologise to this customer." })

const replyTo = ({ id, text }: Review) =>
  Sorter.run(text).pipe(
    Effect.flatMap(({ isComplaint }) => (isComplaint ? Writer.run(text) : Effect.undefined)),
    Session.resumable(id),
    Effect.flatMap((reply) => (reply === undefined ? Effect.undefined : post(id, reply)))
  )

const runBatch = Effect.fnUntraced(function* (usd: number) {
  const progress: Progress = { done: 0, usd: 0 }
  const bar = makeBar(reviews.length, usd)
  const show = (news: Partial<Progress>): void => bar.update(Object.assign(progress, news))
  const countOne = Effect.sync(() => show({ done: progress.done + 1 }))
  const replies = yield* Effect.forEach(reviews, (review) => Effect.tap(replyTo(review), countOne), {
    concurrency: 8
  }).pipe(
    Agent.withLimits({
      budget: { costs: { usd } },
      modelConcurrency: 4,
      onEvent: (_, { spent }) => show({ usd: spent["usd"] ?? 0 })
    }),
    Effect.ensuring(Effect.sync(() => bar.end(progress)))
  )
  const complaints = replies.filter((reply) => reply === "posted").length
  const refused = replies.filter((reply) => reply === "refused").length
  if (refused > 0) yield* Console.log(`The shop has refused ${refused} replies. Run it again to post them.`)
  yield* Console.log(`Done: ${complaints} complaints have a reply. This run paid ${dollars(progress.usd)}.`)
})

const flags = {
  budget: Flag.Finite("budget").pipe(
    Flag.filter(
      (usd) => usd >= 0,
      () => "an amount of 0 or more"
    ),
    Flag.withDescription("The dollars that this run may spend"),
    Flag.withDefault(1)
  ),
  log: Flag.String("log").pipe(
    Flag.withDescription("The SQLite file of the jobs"),
    Flag.withDefault(".cache/batch.db")
  ),
  outage: Flag.Boolean("outage").pipe(Flag.withDescription("The shop refuses all replies"), Flag.withDefault(false)),
  fresh: Flag.Boolean("fresh").pipe(Flag.withDescription("Deletes that file first"), Flag.withDefault(false))
}

const again = "Run it again to pay only for the rest."

const command = Command.make("demo:batch", flags, ({ budget, fresh, log, outage }) =>
  Effect.gen(function* () {
    mkdirSync(dirname(log), { recursive: true })
    if (fresh) for (const ending of ["", "-wal", "-shm"]) rmSync(log + ending, { force: true })
    yield* Console.log("Sorting reviews with a scripted model. Press Ctrl-C at any time.")
    yield* Effect.provide(Effect.provideService(runBatch(budget), IsShopDown, outage), [model, SqliteLog.layer(log)])
    yield* Console.log(
      `\nDraw one job:  npx toolscope trace ${log} --session review-1 --html ${dirname(log)}/review.html`
    )
    yield* Console.log("Start over:    npm run demo:batch -- --fresh --budget 0.30")
  }).pipe(
    Effect.catchIf(
      (error) => error instanceof Agent.LimitExceeded,
      () => Console.log(`The budget is spent. ${again}`)
    ),
    Effect.onInterrupt(() => Console.log(`Stopped. ${again}`))
  )
)

Command.run(command, { version: "demo" }).pipe(Effect.provide(NodeServices.layer), NodeRuntime.runMain)
