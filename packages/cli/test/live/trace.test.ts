/**
 * Pictures of runs: `toolscope run --trace`, and `toolscope trace` on a journal and on a log.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Session } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import { child, fixture, folder, toolscope } from "../command.ts"

const place = (tool = "plain", params = {}, settings = {}) => {
  const plan = { toolscope: 1, ...settings, plan: { all: [child("a", "plain"), child("b", tool, params)] } }
  const files = folder()
  const args = ["run", files.write("plan.json", plan), "--tools", fixture("asking.ts")]
  const options = { env: { XDG_STATE_HOME: files.path("state"), TOOLSCOPE_MARK: files.path("mark") } }
  return {
    path: files.path,
    read: (name: string) => readFileSync(files.path(name), "utf8"),
    run: (...more: ReadonlyArray<string>) => toolscope([...args, ...more], options),
    trace: (...more: ReadonlyArray<string>) => toolscope(["trace", ...more], options),
    [Symbol.dispose]: () => {
      files[Symbol.dispose]()
    }
  }
}

describe("toolscope trace", () => {
  it("draws a journal and a log of the same session in the same way", async () => {
    using it = place()
    const [journal, log] = [it.path("journal"), it.path("log.db")]
    await it.run("--journal", journal, "--log", log, "--session", "trip")
    for (const from of [journal, log]) {
      const { code, stderr, stdout } = await it.trace(from, "--session", "trip", "--svg", "-")
      assert.deepStrictEqual([code, stderr], [0, ""])
      assert.include(stdout, "trip.1")
      assert.match(stdout, /^<svg .*<\/svg>\n$/s)
    }
    const [fromJournal, fromLog] = [await it.trace(journal, "--chrome", "-"), await it.trace(log, "--chrome", "-")]
    // the journal and the log read the clock separately, so only one of them may show that a call was queued for some milliseconds
    const timeless = (json: string) =>
      (JSON.parse(json) as { traceEvents: ReadonlyArray<{ readonly name: string }> }).traceEvents
        .filter(({ name }) => name !== "queued")
        .map((event) => JSON.stringify(event).replaceAll(/"(ts|dur)":\d+|after \d+ ms/g, ""))
    assert.isAbove(timeless(fromLog.stdout).length, 5)
    assert.deepStrictEqual(timeless(fromJournal.stdout), timeless(fromLog.stdout))
  })

  it("draws one picture of a stored session whose program and handlers open sessions", async () => {
    using it = place()
    const call = (name: string, effect: Effect.Effect<unknown, unknown> = Effect.void) =>
      Plan.all({ [name]: Plan.effect(effect, Contract.readOnly) })
    const inSession = (plan: Plan.Plan<unknown, unknown>) =>
      Effect.scoped(Effect.flatMap(Session.make(), (session) => session.fanout(plan)))
    const program = Effect.andThen(Fanout.run(call("first")), inSession(call("agent", inSession(call("inner")))))
    const stored = Effect.flatMap(SqliteLog.make(it.path("log.db")), (log) => Session.run(program, { id: "chat", log }))
    await Effect.runPromise(Effect.scoped(stored))
    const { code, stdout } = await it.trace(it.path("log.db"), "--session", "chat", "--svg", "-")
    assert.deepStrictEqual([code, stdout.split("<svg xmlns").length], [0, 2])
    for (const name of ["first", "agent", "inner"]) assert.include(stdout, `/${name}`)
  })

  it("draws what is left of a journal that was cut off, and names the lines that are no events", async () => {
    using it = place()
    await it.run("--journal", it.path("journal"))
    const journal = it.read("journal")
    const cut = journal.slice(0, journal.indexOf("attempt.ended") + 5)
    writeFileSync(it.path("journal"), `{"seq":0,"type":"fanout.opened","plan":7}\n${cut}`)
    const { code, stderr, stdout } = await it.trace(it.path("journal"), "--svg", "-")
    assert.strictEqual(code, 0)
    assert.match(stderr, /line 1 is left out: it is not an event\n.*line \d+ is left out/)
    assert.include(stdout, "Not finished: the journal ends after")
  })

  it("says what is wrong, and writes nothing", async () => {
    using it = place()
    const svg = ["--svg", it.path("a.svg")]
    const [file, missing] = [await it.trace(it.path("nothing"), ...svg), await it.trace("plan.json")]
    const [folder, other] = [await it.trace(it.path("."), ...svg), await it.trace(it.path("plan.json"), ...svg)]
    assert.deepStrictEqual([file.code, missing.code, folder.code, other.code], [2, 2, 2, 2])
    assert.include(folder.stderr, "cannot be read: EISDIR")
    assert.include(other.stderr, "plan.json is neither a journal nor a log")
    assert.include(file.stderr, "there is no such file")
    assert.include(missing.stderr, "name a file to write")
    assert.isFalse(existsSync(it.path("a.svg")))
  })
})

describe("toolscope run --trace", () => {
  it("writes a page or a picture after the run, also of a run that waits for an answer", async () => {
    using it = place("room")
    const suspended = await it.run("--trace", it.path("run.html"))
    assert.strictEqual(suspended.code, 3, suspended.stderr)
    assert.include(it.read("run.html"), "<!doctype html>")
    assert.include(it.read("run.html"), "asks: ")
    await it.run("--trace", it.path("run.svg"))
    assert.match(it.read("run.svg"), /^<svg /)
  })

  it("draws the budget of a suspended run, and of the same run when it has continued", async () => {
    using it = place("room", {}, { budget: { calls: 9 } })
    const args = ["--session", "s", "--trace", it.path("run.svg")]
    await it.run(...args)
    assert.include(it.read("run.svg"), "calls 2 of 9")
    await it.run(...args, "--answer", "s.1/b?0=204")
    assert.match(it.read("run.svg"), /calls 2 of 9.*2 succeeded/)
  })

  it("refuses other files before anything starts", async () => {
    using it = place()
    const { code, stderr } = await it.run("--trace", it.path("run.png"))
    assert.strictEqual(code, 2)
    assert.include(stderr, "the name must end in .html or .svg")
  })
})

it("neither prints nor draws a secret, which still reaches its tool in a later process", async () => {
  using it = place("login", { pin: "s3cret-pin" })
  const args = ["--session", "s", "--journal", it.path("journal"), "--trace", it.path("run.html")]
  const suspended = await it.run(...args)
  assert.strictEqual(suspended.code, 3, suspended.stderr)
  const done = await it.run(...args, "--json", "--answer", "s.1/b?0=s3cret-code")
  assert.strictEqual(done.code, 0, done.stderr)
  assert.strictEqual(it.read("mark"), "plain\nlogin s3cret-pin s3cret-code\n")
  const drawn = await Promise.all(
    ["--svg", "--html", "--chrome"].map((format) => it.trace(it.path("journal"), format, "-"))
  )
  const outputs = [suspended, done, ...drawn].flatMap(({ stderr, stdout }) => [stderr, stdout])
  for (const text of [...outputs, it.read("journal"), it.read("run.html")]) assert.notInclude(text, "s3cret")
  assert.include(done.stdout, '"token":"<redacted>"')
  assert.include(it.read("journal"), '"pin":"<redacted>"')
})
