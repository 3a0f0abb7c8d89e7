/**
 * One contender of `finishing.ts`, with its default settings. It loads only its own modules, and answers each message with a sample.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import assert from "node:assert"
import { setTimeout as sleep } from "node:timers/promises"

export type Way = keyof typeof ways
export type Measurement = keyof typeof measurements
export interface Sample {
  readonly millis: ReadonlyArray<number>
  readonly jobs: number
}

interface Contender {
  /** Runs a new job, which passes a number through five calls. */
  readonly runFiveCalls: (id: string) => Promise<number>
  /** Starts a job that makes a call, waits for an approval, and makes another. Returns the function that approves. */
  readonly startApproval: (id: string) => Promise<() => Promise<unknown>>
}

let callCount = 0
let onApprovedCall = (): void => {}
const write = (number: number): number => (callCount++, number + 1)
const writeAfterApproval = (): void => onApprovedCall()

const throughFiveCalls = Effect.fnUntraced(function* <E, R>(call: (number: number) => Effect.Effect<number, E, R>) {
  let number = 0
  for (let i = 0; i < 5; i++) number = yield* call(number)
  return number
}, Effect.orDie)

const ways = {
  program: async (url: string): Promise<Contender> => {
    const { Program, Runner } = await import("@toolscope/cluster")
    const { Contract, Fanout, Session, Tool } = await import("@toolscope/core")
    const Write = Tool.make("write", {
      parameters: Schema.Struct({ number: Schema.Int }),
      success: Schema.Int,
      contract: Contract.request(),
      handler: ({ number }) => Effect.sync(() => write(number))
    })
    const Pay = Tool.make("pay", {
      contract: Contract.request(),
      approval: "always",
      handler: () => Effect.sync(writeAfterApproval)
    })
    const Five = Program.make("Five", { input: Schema.String, success: Schema.Int })
    const Approval = Program.make("Approval", { input: Schema.String })
    const programs = Layer.merge(
      Five.layer(() => throughFiveCalls((number) => Fanout.call(Write, { number }))),
      Approval.layer(() =>
        Effect.asVoid(Effect.orDie(Effect.andThen(Fanout.call(Write, { number: 0 }), Fanout.call(Pay))))
      )
    )
    const app = ManagedRuntime.make(Layer.provideMerge(programs, Runner.postgres(url)))
    const { log } = await app.runPromise(Effect.service(Runner.Runner))
    return {
      runFiveCalls: (id) => app.runPromise(Five.run(id, id)),
      startApproval: async (id) => {
        const { reason } = await app.runPromise(Effect.flip(Approval.run(id, id)))
        const question = reason._tag === "Suspended" ? reason.questions[0] : undefined
        assert(question !== undefined)
        return () => app.runPromise(Session.answer(log, id, question.id, true))
      }
    }
  },
  workflow: async (url: string): Promise<Contender> => {
    const { ClusterWorkflowEngine, SingleRunner } = await import("effect/cluster")
    const { Activity, DurableDeferred, Workflow } = await import("effect/workflow")
    const { PgClient } = await import("@effect/sql-pg")
    const NodeCrypto = await import("@effect/platform-node/NodeCrypto")
    const payload = { id: Schema.String }
    const Five = Workflow.make("Five", { payload, success: Schema.Int, idempotencyKey: ({ id }) => id })
    const Approval = Workflow.make("Approval", { payload, idempotencyKey: ({ id }) => id })
    const Yes = DurableDeferred.make("yes", { success: Schema.Boolean })
    const call = (number: number) =>
      Activity.make({ name: `write ${number}`, success: Schema.Int, execute: Effect.sync(() => write(number)) })
    const pay = Activity.make({ name: "pay", execute: Effect.sync(writeAfterApproval) })
    const workflows = Layer.merge(
      Five.toLayer(() => throughFiveCalls(call)),
      Approval.toLayer(() => Effect.asVoid(Effect.all([call(0), DurableDeferred.await(Yes), pay])))
    )
    const app = ManagedRuntime.make(
      workflows.pipe(
        Layer.provideMerge(ClusterWorkflowEngine.layer),
        Layer.provide(SingleRunner.layer()),
        Layer.provide([NodeCrypto.layer, PgClient.layer({ url: Redacted.make(url) })])
      )
    )
    await app.context()
    return {
      runFiveCalls: (id) => app.runPromise(Five.execute({ id })),
      startApproval: async (id) => {
        const executionId = await app.runPromise(Approval.execute({ id }, { discard: true }))
        const token = DurableDeferred.tokenFromExecutionId(Yes, { workflow: Approval, executionId })
        return () => app.runPromise(DurableDeferred.succeed(Yes, { token, value: true }))
      }
    }
  },
  dbos: async (url: string): Promise<Contender> => {
    const { openDbosJobs } = await import(new URL("peer/dbos.mjs", import.meta.url).href)
    return openDbosJobs(url, write, writeAfterApproval)
  }
}

const [way, url] = process.argv.slice(2) as [Way, string]
const contender = await ways[way](url)

const timeJobs = async (jobsAtOnce: number, repeats: number): Promise<Sample> => {
  const millis: Array<number> = []
  for (let i = 0; i < repeats; i++) {
    const [start, callsBefore] = [performance.now(), callCount]
    const results = await Promise.all(
      Array.from({ length: jobsAtOnce }, () => contender.runFiveCalls(crypto.randomUUID()))
    )
    millis.push(performance.now() - start)
    assert(results.every((result) => result === 5) && callCount === callsBefore + 5 * jobsAtOnce)
  }
  return { millis, jobs: jobsAtOnce * repeats }
}

const timeAnswers = async (jobs: number): Promise<Sample> => {
  const approvals = await Promise.all(Array.from({ length: jobs }, () => contender.startApproval(crypto.randomUUID())))
  await sleep(300)
  const millis: Array<number> = []
  for (const approve of approvals) {
    // the job before has ended by then, and the answer meets a contender's polls at a random moment
    await sleep(50 + Math.random() * 100)
    const called = new Promise<number>((resolve) => (onApprovedCall = () => resolve(performance.now())))
    const start = performance.now()
    const [calledAt] = await Promise.all([called, approve()])
    millis.push(calledAt - start)
  }
  return { millis, jobs }
}

const measurements = { one: () => timeJobs(1, 9), many: () => timeJobs(32, 1), answer: () => timeAnswers(3) }

process.on(
  "message",
  (measurement: Measurement) => void measurements[measurement]().then((sample) => process.send?.(sample))
)
process.on("disconnect", () => process.exit())
process.send?.("ready")
