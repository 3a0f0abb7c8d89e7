/**
 * `npm run bench cluster`: how many sessions per second one, two and three runners end on one PostgreSQL. Each session runs a plan with three calls.
 * `rate.ts DATABASE PORT` is one of the runners.
 */
import { Contract, Fanout, Plan } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { type ChildProcess, fork } from "node:child_process"
import { once } from "node:events"
import { fileURLToPath } from "node:url"
import { startPostgresWith } from "../../../durable/test/postgres.ts"
import { Program, Runner } from "../../src/index.ts"
import { freePort } from "./proxy.ts"

const total = 600
/** How many sessions each runner is asked for at the same time. */
const concurrency = 50

const Rate = Program.make("Rate", { input: Schema.Number })
const call = Plan.effect(Effect.sleep(1), Contract.readOnly)
const live = Rate.layer(() => Effect.asVoid(Effect.orDie(Fanout.run(Plan.all([call, call, call])))))

const beRunner = (database: string, port: number) =>
  Effect.gen(function* () {
    const context = yield* Effect.context<Runner.Runner>()
    process.on("message", (ids: ReadonlyArray<string>) => {
      const all = Effect.forEach(ids, (id) => Rate.run(id, 0), { concurrency, discard: true })
      Effect.runForkWith(context)(
        Effect.andThen(
          all,
          Effect.sync(() => process.send!("ended"))
        )
      )
    })
    process.send!("up")
    return yield* Effect.never
  }).pipe(
    Effect.provide(Layer.provideMerge(live, Runner.postgres(database, { address: { host: "127.0.0.1", port } }))),
    Effect.runPromise
  )

const measure = async (count: number): Promise<number> => {
  await using server = await startPostgresWith(["fsync=on"])
  const database = server.newDatabase()
  const runners: Array<ChildProcess> = []
  for (let i = 0; i < count; i++) {
    const runner = fork(fileURLToPath(import.meta.url), [database, String(await freePort())], {
      execArgv: ["--conditions=@toolscope/source"]
    })
    await once(runner, "message")
    runners.push(runner)
  }
  const ask = async (name: string, sessions: number) => {
    const started = performance.now()
    await Promise.all(
      runners.map((runner, i) => {
        runner.send(Array.from({ length: sessions / count }, (_, n) => `${name}-${i}-${n}`))
        return once(runner, "message")
      })
    )
    return (performance.now() - started) / 1000
  }
  // until every session has found its runner
  await ask("warm", 120)
  const seconds = await ask("session", total)
  for (const runner of runners) runner.kill("SIGKILL")
  return total / seconds
}

const [database, port] = process.argv.slice(2)
if (database === undefined) {
  for (const count of [1, 2, 3])
    console.log(`${count} runner${count === 1 ? "" : "s"}: ${(await measure(count)).toFixed(0)} sessions per second`)
  process.exit()
} else await beRunner(database, Number(port))
