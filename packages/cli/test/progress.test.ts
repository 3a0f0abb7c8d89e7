/**
 * The progress of a run in a pipe, such as the log of a build.
 */
import { assert, it } from "@effect/vitest"
import type { Journal } from "@toolscope/core"
import { Lines } from "../src/internal/terminal/progress.ts"

const common = { toolscope: 1, session: "s", run: "r", epoch: 1, seq: 0 } as const

/** The lines of a run in which every call takes 10 ms, and the last one fails. */
const linesOf = (count: number): ReadonlyArray<string> => {
  const lines = new Lines(0)
  const calls = Array.from({ length: count }, (_, i) => `c${i}`)
  const plan = { all: calls.map((id) => ({ id, call: "search", params: {} })) }
  const limits = { drain: 0, undo: 0, concurrency: 1, timeout: 0 }
  const events: ReadonlyArray<Journal.Event> = [
    { ...common, time: 0, type: "fanout.opened", plan, contracts: {}, limits },
    ...calls.flatMap((id, i): ReadonlyArray<Journal.Event> => {
      const of = { ...common, call: `/${id}`, attempt: 1 }
      const result = i === count - 1 ? "failure" : "success"
      return [
        { ...of, time: i * 10, type: "attempt.started", key: id },
        { ...of, time: i * 10 + 10, type: "attempt.ended", result },
        { ...of, time: i * 10 + 10, type: "call.settled", outcome: "Succeeded", verdict: "succeeded" }
      ]
    })
  ]
  return events.flatMap((event) => lines.next(event) ?? [])
}

it("a small plan has a line for each event, and a large one only for what is not as it should be", () => {
  assert.deepStrictEqual(linesOf(2), [
    "[  0.00s] /c0 started",
    "[  0.01s] /c0 answered",
    "[  0.01s] /c1 started",
    "[  0.02s] /c1 failed"
  ])
  assert.deepStrictEqual(linesOf(2_500), [
    "[ 10.00s] 1000 of 2500 calls have ended",
    "[ 20.00s] 2000 of 2500 calls have ended",
    "[ 25.00s] /c2499 failed"
  ])
})

it("the calls of a sub-agent have the path of its caller in front", () => {
  const lines = new Lines(0)
  const opened = (session: string, run: string, call: string): Journal.Event => ({
    ...{ ...common, session, run: session, time: 0 },
    ...{ type: "session.opened", budget: {}, limits: {}, inside: { run, call, attempt: 1 } }
  })
  const started = (session: string, call: string): Journal.Event => ({
    ...{ ...common, session, run: `${session}.1`, time: 0 },
    ...{ type: "attempt.started", call, attempt: 1, key: call }
  })
  const events = [
    opened("a", "r", "/sub"),
    started("a", "/"),
    started("a", "/mail"),
    opened("b", "a.1", "/mail"),
    started("b", "/to")
  ]
  assert.deepStrictEqual(
    events.flatMap((event) => lines.next(event)?.slice(10) ?? []),
    ["/sub started", "/sub/mail started", "/sub/mail/to started"]
  )
})

it("the decisions and the end of a child run do not pass for those of the plan", () => {
  const lines = new Lines(0)
  const limits = { drain: 0, undo: 0, concurrency: 1, timeout: 0 }
  const opened = { ...common, time: 0, type: "fanout.opened", plan: { all: [] }, contracts: {}, limits } as const
  const ended = (run: string, decision: string): ReadonlyArray<Journal.Event> => [
    { ...common, run, time: 0, type: "policy.decided", node: "/plan", policy: "all", decision, decidedBy: [] },
    { ...common, run, time: 0, type: "fanout.drained", drained: false, millis: 0 }
  ]
  const events = [
    opened,
    { ...opened, run: "r/sub@1", inside: { run: "r", call: "/sub", attempt: 1 } },
    ...ended("r/sub@1", "failed"),
    ...ended("r", "succeeded")
  ]
  assert.deepStrictEqual(
    events.flatMap((event) => lines.next(event)?.slice(10) ?? []),
    [
      "inside /sub: all at /plan decided: failed",
      "inside /sub: the run has ended, but something was left behind",
      "all at /plan decided: succeeded",
      "the run has ended, but something was left behind"
    ]
  )
})
