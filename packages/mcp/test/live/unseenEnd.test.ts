/**
 * Stopped writes whose server does not tell their end. What the server writes into its file is the judge.
 */
import { assert, describe, it } from "@effect/vitest"
import { Plan, Quarantine, Session } from "@toolscope/core"
import { McpTools } from "@toolscope/mcp"
import { Effect, Logger, Metric, Tracer } from "effect"
import { spawn } from "node:child_process"
import { readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { config, newFile, run, serverOf, until, written } from "../support.ts"

const receipts = serverOf("receipts.ts")
const write = (name: string) => ({ call: "s__write", params: { name } })

const overHttp = Effect.fn(function* (file: string) {
  const path = fileURLToPath(new URL("../fixtures/newest.ts", import.meta.url))
  yield* Effect.acquireRelease(
    Effect.sync(() => spawn(process.execPath, [path, "http", file], { stdio: "inherit" })),
    (child) => Effect.sync(() => child.kill("SIGKILL"))
  )
  yield* until(() => /^port \d+$/m.test(readFileSync(file, "utf8")))
  return { url: `http://127.0.0.1:${/^port (\d+)$/m.exec(readFileSync(file, "utf8"))![1]!}/mcp` }
})

const stopped = Effect.fn(function* (server: any, file: string, plan: object, quarantine = Quarantine.make()) {
  const tools = yield* McpTools.connect(config({ s: server }))
  const warnings: Array<string> = []
  const metrics = new Map()
  const handle = yield* run(tools, plan, { drain: "1 minute" }).pipe(
    Effect.withTracer(Tracer.make({ span: (options) => new Tracer.NativeSpan(options) })),
    Effect.provideService(Quarantine.Current, quarantine),
    Effect.provideService(Metric.MetricRegistry, metrics),
    Effect.provide(Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))]))
  )
  yield* written(file, "began")
  const report = yield* handle.stop("enough")
  assert.isBelow(report.drainMillis, 60_000, "ended before the bound")
  const snapshot = yield* Effect.provideService(Metric.snapshot, Metric.MetricRegistry, metrics)
  const counted = (snapshot.find(({ id }) => id === "toolscope.left_behind")?.state as any)?.count ?? 0
  const { endUnseen, leftBehind, outcome } = report.calls[0]!
  const warned = warnings.filter((warning) => warning.includes("left behind")).length
  return { outcome: outcome._tag, leftBehind, endUnseen, drained: report.drained, warned, counted }
})

const left = { outcome: "Unknown", leftBehind: true, endUnseen: true, drained: false, warned: 1, counted: 1 } as const
const ended = {
  outcome: "Unknown",
  leftBehind: false,
  endUnseen: undefined,
  drained: true,
  warned: 0,
  counted: 0
} as const

describe("a stopped write", () => {
  it.live("is left behind if we cancel it by closing its response", () =>
    Effect.gen(function* () {
      const file = newFile()
      const plan = { call: "s__slow", params: { name: "goes on" } }
      assert.deepStrictEqual<object>(yield* stopped(yield* overHttp(file), file, plan), left)
      yield* written(file, "slow acted")
    })
  )

  it.live("is left behind if its server only confirms the stop", () =>
    Effect.gen(function* () {
      const [file, quarantine] = [newFile(), Quarantine.make()]
      assert.deepStrictEqual<object>(yield* stopped(receipts("up", file), file, write("a"), quarantine), left)
      assert.containSubset(quarantine.list(), [{ endUnseen: true }])
      yield* written(file, "a acted")
    })
  )

  it.live("has ended if its server answers with another error", () =>
    Effect.gen(function* () {
      const file = newFile()
      assert.deepStrictEqual<object>(yield* stopped(receipts("fails", file), file, write("a")), ended)
    })
  )

  it.live("has ended if its contract says that it stops anywhere", () =>
    Effect.gen(function* () {
      const file = newFile()
      const toolscope = { tools: { write: { effect: "additive", interruption: "anywhere" } } } as const
      assert.deepStrictEqual<object>(yield* stopped(receipts("up", file, { toolscope }), file, write("a")), ended)
    })
  )

  it.live("stays in the quarantine for its landsWithin, and delays a later write without refusing its plan", () =>
    Effect.gen(function* () {
      const file = newFile()
      const toolscope = { tools: { write: { effect: "additive", landsWithin: "1 hour" } } } as const
      const tools = yield* McpTools.connect(config({ s: receipts("up", file, { toolscope }) }))
      const planOf = (name: string) => Plan.call(tools[0] as any, { name }) as Plan.Plan<unknown, unknown>
      const session = yield* Session.make()
      yield* Effect.forkChild(session.fanout(planOf("a"), { drain: "1 minute" }))
      yield* written(file, "a began")
      yield* session.cancel()
      yield* session.drained
      assert.deepStrictEqual(
        session.quarantine.list().map(({ endUnseen }) => endUnseen),
        [true]
      )
      const { message } = yield* Effect.flip(session.fanout(Plan.deadline(planOf("quick"), 200)))
      assert.match(message, /DeadlineExceeded.*waited \d+ ms for a write of "s__write"/)
    }).pipe(Effect.provide(Logger.layer([])))
  )
})
