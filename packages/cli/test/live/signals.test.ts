/**
 * Ctrl-C and other signals: after the first, the command drains; after the second, it ends at once and names the calls that may still run.
 */
import { assert, describe, it } from "@effect/vitest"
import { Ajv2020 } from "ajv/dist/2020.js"
import { call, child, fixture, folder, inProcess, type Options, reportOf, runPlan, toolscope } from "../command.ts"

const slow = ["--json", "--tools", fixture("slow.ts")]

/** Sends each signal when its text has appeared on standard error. */
const when = (...steps: ReadonlyArray<readonly [text: string, signal: NodeJS.Signals]>) => {
  let next = 0
  return {
    onStderr: (text: string, kill: (signal: NodeJS.Signals) => void) => {
      const step = steps[next]
      if (step === undefined || !text.includes(step[0])) return
      // the command ignores a signal that repeats at once
      setTimeout(kill, next++ === 0 ? 0 : 300, step[1])
    }
  }
}

describe("a signal", () => {
  it("stops every call, waits until it has cleaned up, prints the report, and exits with the code of the signal", async () => {
    const plan = { plan: { all: [child("a", "polite"), child("b", "echo", { text: "x" }), child("c", "polite")] } }
    for (const [signal, code] of Object.entries({ SIGHUP: 129, SIGINT: 130, SIGQUIT: 131, SIGTERM: 143 })) {
      const done = await runPlan(plan, slow, when(["/c started", signal as NodeJS.Signals]))
      const report = reportOf(done)
      assert.strictEqual(done.code, code, done.stderr)
      assert.strictEqual(report.status, "interrupted")
      assert.isTrue(report.drained)
      assert.deepStrictEqual(
        report.calls.map(({ outcome, stoppedBy }) => [outcome, stoppedBy?.source, stoppedBy?.reason]),
        [
          ["Cancelled", "user", signal],
          ["Succeeded", undefined, undefined],
          ["Cancelled", "user", signal]
        ]
      )
      assert.strictEqual(done.stderr.match(/cleaned up/g)?.length, 2)
    }
  })

  it("waits no longer than the bound: other calls are left behind, and are Unknown if they may have acted", async () => {
    const done = await runPlan({ plan: call("stubborn") }, slow, when(["/ started", "SIGINT"]))
    const report = reportOf(done)
    assert.strictEqual(done.code, 130)
    assert.strictEqual(report.calls[0]!.outcome, "Unknown")
    assert.isTrue(report.calls[0]!.leftBehind)
  })

  it("leaves a tool that ignores the stop behind at its bound, and prints the report", async () => {
    const done = await runPlan({ plan: call("deafActing") }, slow, when(["/ started", "SIGTERM"]))
    const report = reportOf(done)
    assert.strictEqual(done.code, 143)
    assert.deepInclude(report.calls[0], { outcome: "Unknown", leftBehind: true })
    assert.isFalse(report.drained)
    assert.include(done.stderr, "SIGTERM: waiting for 1 call to stop; repeat to exit at once")
  })

  it("counts once if a launcher such as npx forwards it too", async () => {
    using files = folder()
    const echo = files.write(
      "echo.mjs",
      'process.once("SIGINT", () => process.emit("SIGINT", "SIGINT")); export default []'
    )
    const done = await runPlan({ plan: call("polite") }, [...slow, "--tools", echo], when(["/ started", "SIGINT"]))
    assert.include(done.stderr, "cleaned up")
    assert.isTrue(reportOf(done).drained)
  })

  it("before anything has started ends with an empty report", async () => {
    using files = folder()
    const module = files.write("hangs.mjs", "console.log('loading'); await new Promise(() => {}); export default []")
    const done = await toolscope(["run", "-", "--json", "--tools", module], when(["loading", "SIGINT"]))
    assert.strictEqual(done.code, 130)
    assert.strictEqual(reportOf(done).status, "interrupted")
    assert.deepStrictEqual(reportOf(done).calls, [])
  })
})

describe("a second signal", () => {
  const hour = { drain: "1 hour", undo: "1 hour" }

  it("ends the command at once, with the code of the first, and names what may still run and whether it may have acted", async () => {
    const all = [
      child("a", "stubborn"),
      child("b", "deafReading"),
      child("c", "deafBeforeGate"),
      child("d", "hangsAtGate"),
      child("e", "echo", { text: "x" }),
      child("f", "polite")
    ]
    const done = await runPlan(
      { plan: { all }, ...hour },
      slow,
      when(["/f started", "SIGTERM"], ["/f has stopped", "SIGINT"])
    )
    assert.strictEqual(done.code, 143)
    const said = done.stderr.slice(done.stderr.indexOf("toolscope: exited at once"))
    assert.deepStrictEqual(said.trimEnd().split(/ {2,}|\n +|\n/), [
      "toolscope: exited at once (SIGTERM); these calls had not ended, and their changes may still happen:",
      ...["call", "tool", "state"],
      ...["/a", "stubborn", "may have acted"],
      ...["/b", "deafReading", "only reads"],
      ...["/c", "deafBeforeGate", "had not reached its commit"],
      ...["/d", "hangsAtGate", "may have acted"]
    ])
    const report = reportOf(done)
    assert.strictEqual(report.status, "interrupted")
    assert.isFalse(report.drained)
    assert.deepStrictEqual(
      report.calls.map((c) => [c.id, c.outcome, c.leftBehind, c.effects.map(({ state }) => state).join()]),
      [
        ["/a", "Unknown", true, "unknown"],
        ["/b", "Cancelled", true, ""],
        ["/c", "Cancelled", true, ""],
        ["/d", "Unknown", true, "unknown"],
        ["/e", "Succeeded", false, ""],
        ["/f", "Cancelled", false, ""]
      ]
    )
    assert.isTrue(report.calls.every((c) => c.id === "/e" || c.stoppedBy?.reason === "SIGTERM"))
    assert.deepStrictEqual(report.nodes, [{ node: "/plan", policy: "all", decision: "stopped", decidedBy: "stop" }])
    await isAsTheSchemaSays(report)
  })

  it("without --json prints nothing on standard output", async () => {
    const done = await runPlan(
      { plan: { settled: { all: [child("a", "deaf"), child("b", "never")] } }, concurrency: 1, ...hour },
      ["--tools", fixture("slow.ts")],
      when(["/a started", "SIGINT"], ["/a stopped", "SIGINT"])
    )
    assert.strictEqual(done.code, 130)
    assert.strictEqual(done.stdout, "")
    assert.match(done.stderr, /\n {2}\/a +deaf +only reads\n$/)
  })

  it("during an undo says that nobody knows whether the undo has happened", async () => {
    const plan = { atomic: { all: [child("room", "booked"), child("slow", "deafReading")] } }
    const done = await runPlan(
      { plan, ...hour, drain: "100 millis" },
      slow,
      when(["/room answered", "SIGINT"], ["/room is being undone", "SIGINT"])
    )
    assert.strictEqual(done.code, 130)
    assert.match(done.stderr, /\n {2}\/room +booked +its undo had started, but may not have finished\n/)
    const report = reportOf(done)
    assert.deepStrictEqual(
      report.calls.map(({ effects, outcome }) => [outcome, effects.map(({ state }) => state).join()]),
      [
        ["Succeeded", "unknown"],
        ["Cancelled", ""]
      ]
    )
    await isAsTheSchemaSays(report)
  })

  it("before an undo says that the undo has not happened", async () => {
    const plan = { atomic: { all: [child("room", "booked"), child("slow", "deafReading")] } }
    const done = await runPlan({ plan, ...hour }, slow, when(["/room answered", "SIGINT"], ["/slow stopped", "SIGINT"]))
    assert.strictEqual(done.code, 130)
    assert.match(done.stderr, /\n {2}\/room +booked +has ended, but its change was not undone\n/)
    assert.deepStrictEqual(
      reportOf(done).calls[0]!.effects.map(({ state }) => state),
      ["committed"]
    )
  })

  it("after the run has ended, while its tools are being closed, prints the report of the run", async () => {
    const done = await runPlan(
      { plan: call("echo", { text: "x" }) },
      [...slow, "--tools", fixture("hangs.ts")],
      hanging("closing")
    )
    assert.strictEqual(done.code, 130)
    assert.strictEqual(reportOf(done).value, "x")
    assert.include(done.stderr, "no call was running")
  })

  it("before anything has started prints an empty report", async () => {
    const args = [...slow, "--tools", fixture("hangs.ts")]
    const done = await runPlan({ plan: call("echo", { text: "x" }) }, args, hanging("opening"))
    assert.strictEqual(done.code, 130)
    assert.strictEqual(reportOf(done).status, "interrupted")
    assert.deepStrictEqual(reportOf(done).calls, [])
    await isAsTheSchemaSays(reportOf(done))
  })
})

/** Sends two signals while tools hang in their opening or closing. */
const hanging = (what: string): Options => {
  let sent = false
  return {
    env: { TOOLSCOPE_HANG: what },
    onStderr: (text, kill) => {
      if (sent || !text.includes(`${what} hangs`)) return
      sent = true
      kill("SIGINT")
      setTimeout(kill, 1_000, "SIGINT")
    }
  }
}

const isAsTheSchemaSays = async (report: object) => {
  const { stdout } = await inProcess(["schema", "report"])
  const validate = new Ajv2020({ strict: false, allErrors: true }).compile(JSON.parse(stdout) as object)
  assert.isTrue(validate(report), JSON.stringify(validate.errors))
}
