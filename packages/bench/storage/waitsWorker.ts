/**
 * One contender of `waits.ts`, with its default settings. Each of its jobs makes its calls with `write`, which names the job.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { setTimeout as sleep } from "node:timers/promises"

export type Way = keyof typeof ways
export type Request = readonly [measurement: keyof typeof measurements, count: number]

interface Contender {
  /** Starts a job that waits for a signal, and then makes a call. Returns the function that sends the signal. */
  readonly startListener: (id: string) => Promise<() => Promise<unknown>>
  /** Starts a job that makes a call, and then sleeps for thirty days. */
  readonly startSleeper: (id: string) => Promise<unknown>
  /** Runs a job with these children, five at a time. Each makes a call. */
  readonly runParent: (children: ReadonlyArray<string>) => Promise<unknown>
}

const calledAt = new Map<string, number>()
const write = (id: string): void => void calledAt.set(id, performance.now())

const ways = {
  program: async (url: string): Promise<Contender> => {
    const { Program, Runner } = await import("@toolscope/cluster")
    const { Contract, Fanout, Signal, Tool } = await import("@toolscope/core")
    const Write = Tool.make("write", {
      parameters: Schema.Struct({ id: Schema.String }),
      contract: Contract.request(),
      handler: ({ id }) => Effect.sync(() => write(id))
    })
    const call = (id: string) => Effect.asVoid(Effect.orDie(Fanout.call(Write, { id })))
    const Go = Signal.make("go", Schema.Boolean)
    const makeProgram = (name: string) => Program.make(name, { input: Schema.String })
    const [Listener, Sleeper, Child] = [makeProgram("Listener"), makeProgram("Sleeper"), makeProgram("Child")]
    const Parent = Program.make("Parent", { input: Schema.Array(Schema.String) })
    const programs = Layer.mergeAll(
      Listener.layer((id) => Effect.andThen(Go.await, call(id))),
      Sleeper.layer((id) => Effect.andThen(call(id), Effect.sleep("30 days"))),
      Child.layer(call),
      Parent.layer((ids) =>
        Effect.orDie(Effect.forEach(ids, (id) => Child.run(id, id), { concurrency: 5, discard: true }))
      )
    )
    const app = ManagedRuntime.make(Layer.provideMerge(programs, Runner.postgres(url)))
    const { log } = await app.runPromise(Effect.service(Runner.Runner))
    return {
      startListener: async (id) => {
        await app.runPromise(Listener.start(id, id))
        return () => app.runPromise(Go.send(log, id, true, { id: "event" }))
      },
      startSleeper: (id) => app.runPromise(Sleeper.start(id, id)),
      runParent: (ids) => app.runPromise(Parent.run("parent", ids))
    }
  },
  workflow: async (url: string): Promise<Contender> => {
    const { ClusterWorkflowEngine, SingleRunner } = await import("effect/cluster")
    const { Activity, DurableClock, DurableDeferred, Workflow } = await import("effect/workflow")
    const { PgClient } = await import("@effect/sql-pg")
    const NodeCrypto = await import("@effect/platform-node/NodeCrypto")
    const call = (id: string) => Activity.make({ name: "write", execute: Effect.sync(() => write(id)) })
    const Go = DurableDeferred.make("go", { success: Schema.Boolean })
    const makeWorkflow = (name: string) =>
      Workflow.make(name, { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id })
    const [Listener, Sleeper, Child] = [makeWorkflow("Listener"), makeWorkflow("Sleeper"), makeWorkflow("Child")]
    const Parent = Workflow.make("Parent", {
      payload: { ids: Schema.Array(Schema.String) },
      idempotencyKey: () => "parent"
    })
    const workflows = Layer.mergeAll(
      Listener.toLayer(({ id }) => Effect.andThen(DurableDeferred.await(Go), call(id))),
      Sleeper.toLayer(({ id }) => Effect.andThen(call(id), DurableClock.sleep({ name: "month", duration: "30 days" }))),
      Child.toLayer(({ id }) => call(id)),
      Parent.toLayer(({ ids }) => Effect.forEach(ids, (id) => Child.execute({ id }), { concurrency: 5, discard: true }))
    )
    const engine = Layer.provide(ClusterWorkflowEngine.layer, SingleRunner.layer())
    const database = Layer.merge(NodeCrypto.layer, PgClient.layer({ url: Redacted.make(url) }))
    const app = ManagedRuntime.make(Layer.provide(Layer.provideMerge(workflows, engine), database))
    await app.context()
    return {
      startListener: async (id) => {
        const executionId = await app.runPromise(Listener.execute({ id }, { discard: true }))
        const token = DurableDeferred.tokenFromExecutionId(Go, { workflow: Listener, executionId })
        return () => app.runPromise(DurableDeferred.succeed(Go, { token, value: true }))
      },
      startSleeper: (id) => app.runPromise(Sleeper.execute({ id }, { discard: true })),
      runParent: (ids) => app.runPromise(Parent.execute({ ids }))
    }
  },
  dbos: async (url: string): Promise<Contender> => {
    const { openDbosWaits } = await import(new URL("peer/dbos.mjs", import.meta.url).href)
    return openDbosWaits(url, write)
  }
}

const [way, url] = process.argv.slice(2) as [Way, string]
const contender = await ways[way](url)

const patienceSeconds = 90
const makeIds = (count: number): ReadonlyArray<string> => Array.from({ length: count }, () => crypto.randomUUID())

const awaitCall = async (id: string): Promise<number> => {
  while (!calledAt.has(id)) await sleep(10)
  return calledAt.get(id) ?? NaN
}

const measurements = {
  signals: async (count: number): Promise<string> => {
    const jobs = await Promise.all(makeIds(count).map(async (id) => ({ id, send: await contender.startListener(id) })))
    await sleep(2_000)
    const millis: Array<number> = []
    for (const { id, send } of jobs) {
      // the signal meets a contender's polls at a random moment
      await sleep(50 + Math.random() * 100)
      const start = performance.now()
      await send()
      millis.push((await awaitCall(id)) - start)
    }
    return `${millis.toSorted((a, b) => a - b)[count >> 1]?.toFixed(0)} ms`
  },
  sleepers: async (count: number): Promise<string> => {
    const start = (id: string) => Effect.promise(() => contender.startSleeper(id).then(() => awaitCall(id)))
    await Effect.runPromise(Effect.forEach(makeIds(count), start, { concurrency: 10 }))
    calledAt.clear()
    // within this time, a runner has released and indexed its new sleepers
    return sleep(25_000, "asleep")
  },
  heap: (): Promise<string> => {
    globalThis.gc?.()
    return Promise.resolve(`${(process.memoryUsage().heapUsed / 1e6).toFixed(0)} MB`)
  },
  children: async (count: number): Promise<string> => {
    const [ids, start] = [makeIds(count), performance.now()]
    const hasEnded = await Promise.race([
      contender.runParent(ids).then(() => true),
      sleep(patienceSeconds * 1_000, false)
    ])
    const seconds = `${((performance.now() - start) / 1_000).toFixed(1)} s`
    const done = ids.filter((id) => calledAt.has(id)).length
    return hasEnded && done === count ? seconds : `only ${done} in ${seconds}`
  }
}

process.on(
  "message",
  ([measurement, count]: Request) => void measurements[measurement](count).then((cell) => process.send?.(cell))
)
process.on("disconnect", () => process.exit())
process.send?.("ready")
