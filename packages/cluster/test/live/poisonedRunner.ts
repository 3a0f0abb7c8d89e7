/**
 * A runner in a process of its own, for `poison.test.ts`. It prints what happens, and ends when its jobs are settled.
 * The job `poison` kills it. In the mode `killed`, something else does, a moment after the job `slow` has had its chance.
 * The job `deadly` kills it with its own code, and so also in a replay. The mode `stopped` stops all jobs.
 * The job `heavy` kills it while its services are built.
 * The jobs `keyed` and `plain` make a slow write. In the mode `crowded`, there is one place, and the runner ends soon after an alert.
 */
import { Contract, Fanout, Inbox, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { writeSync } from "node:fs"
import { Program, Runner } from "../../src/index.ts"

const [location = "", mode = "", ...ids] = process.argv.slice(2)

const print = (line: string) => Effect.sync(() => writeSync(1, `${line}\n`))
const die = Effect.sync(() => process.kill(process.pid, "SIGKILL"))

const Read = Tool.make("read", {
  parameters: Schema.Struct({ id: Schema.String }),
  contract: Contract.readOnly,
  timeout: "2 minutes",
  handler: ({ id }) => {
    if (mode === "mended") return Effect.void
    // a neighbour's call outlasts the poison's, so it finishes only by running alone
    return id === "poison" ? Effect.asVoid(Effect.delay(die, 300)) : Effect.sleep(id === "slow" ? "1 minute" : 900)
  }
})

const makeWrite = (name: string, contract: Contract.Contract) =>
  Tool.make(name, { contract, handler: () => Effect.sleep("1 minute") })
const writes = new Map([
  ["keyed", makeWrite("keyed", Contract.request({ repeat: "keyed" }))],
  ["plain", makeWrite("plain", Contract.request())]
])

const Stored = Tool.make("stored", { contract: Contract.request(), handler: () => Effect.void })

const Job = Program.make("Job", { input: Schema.String })

const code = Effect.fnUntraced(function* (id: string) {
  // a stop replays a job only as far as it has stored something
  if (id === "deadly" && mode !== "stopped") yield* Fanout.call(Stored)
  if (id === "deadly" && mode !== "mended") yield* die
  const write = writes.get(id)
  yield* write === undefined ? Fanout.call(Read, { id }) : Fanout.call(write)
}, Effect.orDie)

const hasAlerted = Latch.makeUnsafe()

const killingLayer = Layer.effectDiscard(mode === "mended" ? Effect.void : die)

const live = Job.layer(code, {
  ...(ids.includes("heavy") && { services: (id: string) => (id === "heavy" ? killingLayer : Layer.empty) }),
  inbox: {
    onPerson: ({ error, session }) => Effect.andThen(print(`alert ${session}: ${String(error)}`), hasAlerted.open)
  }
})

const main = Effect.gen(function* () {
  const { log } = yield* Runner.Runner
  for (const id of ids) if ((yield* Job.status(id)) === undefined) yield* Job.start(id, id)
  if (mode === "killed") yield* Effect.delay(die, "2 seconds")
  if (mode === "crowded") return yield* Effect.andThen(hasAlerted.await, Effect.sleep("2 seconds"))
  if (mode === "stopped") yield* Effect.forEach(ids, (id) => Job.stop(id))
  const readTags = Effect.forEach(ids, (id) => Effect.map(Job.status(id), (status) => status?._tag))
  if (mode === "mended" && (yield* readTags).includes("AwaitsOperator")) {
    // the entry of a session that a dead process still has appears a moment later
    const { items } = yield* Effect.repeat(Inbox.list(log), {
      until: ({ items }) => items.length > 0,
      schedule: Schedule.spaced(200)
    })
    for (const { id } of items) yield* Inbox.retry(log, id)
  }
  const tags = yield* Effect.repeat(readTags, {
    until: (all) => !all.includes("Running") && (mode !== "mended" || !all.includes("AwaitsOperator")),
    schedule: Schedule.spaced(200)
  })
  // the worker needs two rounds for a session that a dead process still has
  if (tags.includes("AwaitsOperator")) yield* Effect.sleep("4 seconds")
  yield* print(tags.join(" "))
})

const options = mode === "crowded" ? { maxRunningJobs: 1, drain: 0 } : {}
const runner = location.startsWith("postgres") ? Runner.postgres(location, options) : Runner.sqlite(location, options)
await Effect.runPromise(Effect.provide(main, Layer.provideMerge(live, runner)))
