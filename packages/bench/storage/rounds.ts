/**
 * `npm run bench rounds -- --rounds 10000`: a wake-up of a job that has ended so many rounds with `Program.again`, beside
 * one at round 100. Both jobs share one runner on PostgreSQL, and take turns. `fsync` is off, so that the disk hides no difference.
 */
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Fanout, Signal, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import assert from "node:assert"
import { parseArgs } from "node:util"
import { startPostgres } from "../../durable/test/postgres.ts"

const { values } = parseArgs({ options: { rounds: { type: "string", default: "10000" } } })
const samples = 21
/** How many signals the sender is ahead of its job. */
const backlog = 5

await using postgres = await startPostgres()
const database = postgres.newDatabase()

const calls = Effect.runSync(Queue.unbounded<number>())
const Write = Tool.make("write", {
  parameters: Schema.Struct({ count: Schema.Int }),
  contract: Contract.request(),
  handler: ({ count }) => Effect.asVoid(Queue.offer(calls, count))
})
const Go = Signal.make("go", Schema.Boolean)
const Loop = Program.make("Loop", { input: Schema.Int })
const loop = Loop.layer((count) =>
  Effect.as(Effect.andThen(Go.await, Effect.orDie(Fanout.call(Write, { count }))), Program.again(count + 1))
)

const send = (job: string, round: number) =>
  Effect.flatMap(Runner.Runner, ({ log }) => Go.send(log, job, true, { id: `event ${round}` }))

const runRounds = Effect.fnUntraced(function* (job: string, rounds: number) {
  yield* Loop.start(job, 0)
  for (let round = 0; round < rounds + backlog; round++) {
    if (round < rounds) yield* send(job, round)
    if (round >= backlog) assert.strictEqual(yield* Queue.take(calls), round - backlog)
  }
})

const timeWakeUp = Effect.fnUntraced(function* (job: string, round: number) {
  yield* Effect.sleep(150)
  const start = performance.now()
  yield* send(job, round)
  assert.strictEqual(yield* Queue.take(calls), round)
  return performance.now() - start
})

const median = (numbers: ReadonlyArray<number>): number => numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? NaN

const main = Effect.gen(function* () {
  const rounds = Number(values.rounds)
  const start = performance.now()
  yield* runRounds("old", rounds)
  console.log(`a busy round takes ${((performance.now() - start) / rounds).toFixed(1)} ms`)
  yield* runRounds("young", 100)
  yield* Effect.sleep("3 seconds")
  const pairs = yield* Effect.forEach(Array(samples).keys(), (i) =>
    Effect.all({ old: timeWakeUp("old", rounds + i), young: timeWakeUp("young", 100 + i) })
  )
  const [old, young] = [median(pairs.map(({ old }) => old)), median(pairs.map(({ young }) => young))]
  console.log(
    `a wake-up takes ${old.toFixed(1)} ms at round ${rounds}, and ${young.toFixed(1)} ms at round 100: ratio ${(old / young).toFixed(2)}`
  )
})

await Effect.runPromise(Effect.provide(main, Layer.provideMerge(loop, Runner.postgres(database))))
