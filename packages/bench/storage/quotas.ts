/**
 * `npm run bench quotas`: the time that a quota adds to 50 jobs at once, on a PostgreSQL that waits for its disk.
 *
 * Each round runs all sides in turn, so that the load of the machine meets them alike.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Session, Tool } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import assert from "node:assert"
import { startPostgresWith } from "../../durable/test/postgres.ts"

const jobs = 50
const requestsPerJob = 5
const rounds = 5
const costs = { tokens: 1e12 }

const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed("nothing") })
const Clerk = Agent.make("clerk", { tools: [Look] })

const model = ScriptedModel.layer(({ content }) => {
  const isLast = content.filter(({ role }) => role === "tool").length === requestsPerJob - 1
  return isLast ? "Done." : [{ call: "look" }]
})

const job = Effect.suspend(() => Session.resumable(Clerk.run("Go"), crypto.randomUUID()))
const sides = {
  "a budget": () => Agent.withLimits(job, { budget: { costs } }),
  "a quota for each job": (user: number) => Agent.withLimits(job, { quota: { id: `user-${user}`, costs } }),
  "one quota for all": () => Agent.withLimits(job, { quota: { id: "all", costs } })
}

const median = (all: ReadonlyArray<number>): number => all.toSorted((a, b) => a - b)[all.length >> 1]!

const measure = Effect.gen(function* () {
  const times = Object.entries(sides).map(([name, run]) => ({ name, run, millis: [] as Array<number> }))
  // the first round only warms up
  for (let round = 0; round <= rounds; round++)
    for (const { millis, run } of times) {
      const began = performance.now()
      const all = Array.from({ length: jobs }, (_, user) => run(user))
      yield* Effect.all(all, { concurrency: jobs })
      if (round > 0) millis.push(performance.now() - began)
    }
  for (const { millis, name } of times) {
    const ratios = millis.map((one, round) => one / times[0]!.millis[round]!)
    const range = `${Math.min(...ratios).toFixed(2)}-${Math.max(...ratios).toFixed(2)}`
    console.log(`${name}: ${median(millis).toFixed(0)} ms, ratio ${median(ratios).toFixed(2)} (${range})`)
  }
})

await using server = await startPostgresWith(["fsync=on"])
const url = server.newDatabase()
assert.strictEqual(server.query(url, "SHOW fsync"), "on")
await Effect.runPromise(Effect.provide(measure, [model, PostgresLog.layer(url)]))
