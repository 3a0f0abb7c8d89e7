/**
 * Stored sessions on the command line: runs that continue after a crash, and `toolscope sessions`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Question, type Report, Session } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"
import { randomBytes } from "node:crypto"
import { existsSync, readFileSync } from "node:fs"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { call, child, type Done, fixture, folder, type Options, reportOf, toolscope } from "../command.ts"

/** A folder with a plan, its own default log, and the records of its tools. */
const place = (plan: object) => {
  const files = folder()
  const path = files.write("plan.json", { toolscope: 1, plan })
  const mark = files.path("mark")
  const command = (args: ReadonlyArray<string>, options: Options = {}) =>
    toolscope(args, {
      ...options,
      env: { TOOLSCOPE_MARK: mark, XDG_STATE_HOME: files.path("state"), ...options.env }
    })
  return {
    files,
    command,
    run: (args: ReadonlyArray<string>, options?: Options) =>
      command(["run", path, "--tools", fixture("asking.ts"), ...args], options),
    sessions: (...args: ReadonlyArray<string>) => command(["sessions", ...args]),
    marks: () => (existsSync(mark) ? readFileSync(mark, "utf8").trimEnd().split("\n").sort() : []),
    [Symbol.dispose]: () => {
      files[Symbol.dispose]()
    }
  }
}

interface Listed {
  readonly id: string
  readonly state: string
  readonly pid: number
  readonly calls: ReadonlyArray<{ readonly id: string; readonly tool: string; readonly outcome: string }>
}
const listOf = ({ stderr, stdout }: Done): ReadonlyArray<Listed> => {
  assert.notStrictEqual(stdout, "", stderr)
  return (JSON.parse(stdout) as { readonly sessions: ReadonlyArray<Listed> }).sessions
}
const message = (done: Done) => reportOf(done).faults![0]!.message

/** One call answers. The other dies at its gate, and succeeds when it runs again. */
const dies = { all: [child("a", "plain"), child("b", "dies")] }
const killed = { env: { TOOLSCOPE_DIE: "1" } }

describe("a run whose process was killed", () => {
  it("continues if its journal is given again", async () => {
    using it = place(dies)
    const journal = ["--journal", it.files.path("journal")]
    const suspended = await it.run(["--json", ...journal])
    const [question] = reportOf(suspended).questions
    const [{ id }] = listOf(await it.sessions("list", "--json")) as [Listed]
    assert.strictEqual((await it.sessions("answer", id, `${question!.id}=here`)).code, 0)
    assert.strictEqual((await it.run(journal, killed)).signal, "SIGKILL")
    const [listed] = listOf(await it.sessions("list", "--json"))
    assert.deepStrictEqual([listed!.id, listed!.state], [id, "unfinished"])

    const done = await it.run(["--json", ...journal])
    assert.strictEqual(done.code, 0, done.stderr)
    assert.strictEqual(reportOf(done).runId, reportOf(suspended).runId)
    assert.strictEqual(it.marks().filter((line) => line === "plain").length, 1)

    const next = await it.run(["--json", ...journal])
    assert.notStrictEqual(reportOf(next).runId, reportOf(done).runId)
  })

  it("is not begun anew by its journal while its log cannot be opened", async () => {
    using it = place(dies)
    const journal = ["--json", "--journal", it.files.path("journal")]
    await it.run(journal)
    const refused = await it.run(journal, { env: { TOOLSCOPE_LOG: it.files.path(".") } })
    assert.include(message(refused), "cannot be used")
    assert.deepStrictEqual(it.marks(), ["plain"])
  })

  it("is reported once by its journal if it has ended elsewhere, and then begins anew", async () => {
    using it = place({ call: "room" })
    const journal = ["--json", "--journal", it.files.path("journal")]
    const { questions, runId } = reportOf(await it.run(journal))
    await it.run(["--session", runId.replace(/\.1$/, ""), "--answer", `${questions[0]!.id}=7`])
    assert.deepInclude(reportOf(await it.run(journal)), { runId, status: "succeeded" })
    assert.notStrictEqual(reportOf(await it.run(journal)).runId, runId)
  })

  it("could not be resumed from an in-memory log, so --log :memory: is refused", async () => {
    using it = place(call("plain"))
    const refused = await it.run(["--json", "--log", ":memory:"], { cwd: it.files.path(".") })
    assert.deepStrictEqual([refused.code, it.marks(), existsSync(it.files.path(":memory:"))], [2, [], false])
    assert.include(message(refused), "Name a file")
  })

  it("exits with the same code when it is run again after a signal stopped it", async () => {
    using it = place(call("forever"))
    let isSent = false
    const stopped = await it.run(["--session", "s"], {
      onStderr: (text, kill) => {
        if (isSent || !text.includes("started")) return
        isSent = true
        kill("SIGTERM")
      }
    })
    assert.deepStrictEqual([stopped.code, (await it.run(["--session", "s"])).code], [143, 143])
  })

  it("is refused once its tool is removed, but sessions show still prints its report", async () => {
    using it = place(call("plain"))
    assert.strictEqual((await it.run(["--session", "s"])).code, 0)
    const again = await it.command(["run", it.files.path("plan.json"), "--tools", fixture("slow.ts"), "--session", "s"])
    assert.strictEqual(again.code, 2)
    assert.include(again.stderr, "UnknownTool")
    assert.match((await it.sessions("show", "s")).stdout, /plain +Succeeded/)
  })

  it("keeps no approval of a line whose other answer conflicts with an unread one", async () => {
    using it = place({ all: [child("a", "room"), child("m", "mail", { to: "Ada" })] })
    await it.run(["--session", "s", "--approve", "byContract"])
    await it.sessions("answer", "s", "s.1/a?0=1")
    const refused = await it.run(["--session", "s", "--answer", "s.1/m?approval=y", "--answer", "s.1/a?0=2"])
    assert.include(refused.stderr, "AlreadyAnswered")
    await it.run(["--session", "s"])
    assert.deepStrictEqual(it.marks(), ["room 1"])
  })

  it("does not show a malformed answer, which may be a secret", async () => {
    using it = place({ call: "room" })
    await it.run(["--session", "s"])
    const refused = await it.run(["--json", "--session", "s", "--answer", "s.1/?0=0815"])
    assert.notInclude(message(refused), "0815")
  })

  it("continues with the same line, although that line has an answer", async () => {
    using it = place(dies)
    await it.run(["--session", "s"])
    const line = ["--session", "s", "--answer", "s.1/b?0=here"]
    assert.strictEqual((await it.run(line, killed)).signal, "SIGKILL")
    const done = await it.run(line)
    assert.strictEqual(done.code, 0, done.stderr)
  })

  it("is found by its journal, although that shows the plan in another form and masks its secrets", async () => {
    const login = { id: "login", call: "login", params: { pin: "1234" } }
    using it = place({ quorum: 2, agree: false, of: [child("a", "plain"), login] })
    const line = ["--json", "--journal", it.files.path("journal")]
    assert.strictEqual(reportOf(await it.run(line)).runId, reportOf(await it.run(line)).runId)
    assert.deepStrictEqual(it.marks(), ["plain"])
    const of = [child("a", "plain"), { ...login, params: { pin: "9999" } }]
    const other = it.files.write("other.json", { toolscope: 1, plan: { quorum: 2, agree: false, of } })
    assert.strictEqual((await it.command(["run", other, "--tools", fixture("asking.ts"), ...line])).code, 3)
    assert.deepStrictEqual(it.marks(), ["plain", "plain"])
  })

  it("keeps no answer of a line that it refuses for its plan", async () => {
    using it = place({ call: "mail", params: { to: "Ada" } })
    const line = ["--tools", fixture("asking.ts"), "--session", "s", "--approve", "always"]
    await it.run(line.slice(2))
    const other = it.files.write("other.json", { toolscope: 1, plan: { call: "mail", params: { to: "Bob" } } })
    assert.strictEqual((await it.command(["run", other, ...line, "--answer", "s.1/?approval=y"])).code, 2)
    assert.strictEqual((await it.run(line.slice(2))).code, 3)
    assert.isEmpty(it.marks())
  })

  it("continues in a log that has other sessions, and is named if there are several of its plan", async () => {
    using it = place(dies)
    const log = ["--log", it.files.path("all.db")]
    const other = it.files.write("other.json", { toolscope: 1, plan: call("plain") })
    for (const session of ["x", "y"])
      await it.command(["run", other, "--tools", fixture("asking.ts"), ...log, "--session", session])
    await it.run([...log, "--session", "first"])
    const found = await it.run(["--json", ...log])
    assert.deepStrictEqual([found.code, reportOf(found).runId], [3, "first.1"], found.stderr)

    await it.run([...log, "--session", "second"])
    const several = await it.run(["--json", ...log])
    assert.strictEqual(several.code, 2)
    assert.include(message(several), "has 2 unfinished runs of this plan. Continue one of them with\n  toolscope run ")
    assert.match(message(several), /--log \S+all.db --session first$/m)
  })

  it("acts once if two terminals start it in the same log at the same moment", async () => {
    using it = place({ all: [child("slow", "slow"), child("mail", "mail", { to: "Ada" })] })
    const log = ["--log", it.files.path("log")]
    // the second one is refused, or prints the report of the first
    for (const { code, stderr } of await Promise.all([it.run(log), it.run(log)])) assert.oneOf(code, [0, 2], stderr)
    assert.strictEqual((await it.run(log)).code, 0)
    assert.deepStrictEqual(
      it.marks().filter((mark) => mark === "mail Ada"),
      ["mail Ada"]
    )
  })

  it("is refused if another process has opened its session, but has stored nothing yet", async () => {
    using it = place(call("plain"))
    const file = it.files.path("log")
    await Effect.runPromise(Effect.scoped(Effect.flatMap(SqliteLog.make(file), (log) => log.open("s"))))
    const line = ["--json", "--log", file, "--session", "s"]
    const refused = await it.run(line)
    assert.strictEqual(refused.code, 2)
    assert.match(message(refused), new RegExp(`^process ${process.pid} on .* runs session s`))
    assert.strictEqual((await it.run([...line, "--take-over"])).code, 0)
  })

  it("is refused if another process has just begun to continue its suspended session", async () => {
    using it = place(call("room"))
    const file = it.files.path("log")
    const line = ["--json", "--log", file, "--session", "s"]
    await it.run(line)
    await Effect.runPromise(Effect.scoped(Effect.flatMap(SqliteLog.make(file), (log) => log.open("s"))))
    const answered = [...line, "--answer", "s.1/?0=204"]
    assert.match(message(await it.run(answered)), new RegExp(`^process ${process.pid} on .* runs session s`))
    assert.strictEqual((await it.sessions("delete", "s", "--log", file)).code, 2)
    assert.isEmpty(it.marks())
    assert.strictEqual((await it.run([...answered, "--take-over"])).code, 0)
  })

  it("leaves a suspended session and its copies without an owner, so that any machine can continue them", async () => {
    using it = place(call("room"))
    const pidsIn = async (...log: ReadonlyArray<string>) =>
      listOf(await it.sessions("list", "--json", ...log)).map(({ pid }) => pid)
    const copy = it.files.path("copy.db")
    // the first run is in memory until it is suspended
    await it.run([])
    await it.run(["--session", "s"])
    await it.sessions("export", "s", copy)
    assert.deepStrictEqual([await pidsIn(), await pidsIn("--log", copy)], [[0, 0], [0]])
  })

  it("does not release its session if a call that was left behind may still act", async () => {
    using it = place({ all: [{ id: "deaf", settled: { call: "deaf", timeout: 10 } }, child("b", "room")] })
    assert.strictEqual((await it.run(["--session", "s"])).code, 3)
    assert.isAbove(listOf(await it.sessions("list", "--json"))[0]!.pid, 0)
  })

  it("reports the calls that it knows of after another process has taken over", async () => {
    using it = place({ all: [child("mail", "mail", { to: "Ada" }), child("slow", "forever")] })
    const onceStarted = (then: (kill: (signal: NodeJS.Signals) => void) => void): Options => {
      let isStarted = false
      return {
        onStderr: (text, kill) => {
          if (isStarted || !text.includes("/slow started")) return
          isStarted = true
          then(kill)
        }
      }
    }
    const takeOver = () =>
      it.run(
        ["--session", "s", "--take-over"],
        onceStarted((kill) => kill("SIGKILL"))
      )
    const first = await it.run(
      ["--session", "s"],
      onceStarted((kill) => void takeOver().then(() => kill("SIGINT")))
    )
    assert.strictEqual(first.code, 70, first.stderr)
    assert.match(first.stdout, /\/mail +mail +Succeeded/)
  })

  it("is refused while its process still runs, unless the user takes it over", async () => {
    using it = place({ all: [child("slow", "forever")] })
    const session = ["--session", "s"]
    // start one after the other: otherwise a new owner could end before the other run looks
    const others = async () => {
      const refused = await it.run([...session, "--json"])
      const taken = await it.run([...session, "--take-over"], {
        onStderr: (text, kill) => {
          if (text.includes("/slow started")) kill("SIGKILL")
        }
      })
      return { refused, taken }
    }
    let done: ReturnType<typeof others> | undefined
    const first = await it.run(session, {
      onStderr: (text, kill) => {
        if (text.includes("/slow started"))
          done ??= others().finally(() => {
            kill("SIGKILL")
          })
      }
    })
    assert.strictEqual(first.signal, "SIGKILL", first.stderr)
    const { refused, taken } = await done!
    assert.strictEqual(refused.code, 2)
    assert.match(message(refused), /^process \d+ on .* runs session s: wait until it has ended/)
    assert.strictEqual(taken.signal, "SIGKILL", taken.stderr)
  })
})

describe("toolscope sessions", () => {
  it("finds sessions by tool, outcome, state and time", async () => {
    using it = place({ all: [{ id: "fails", settled: call("fails") }, child("a", "plain")] })
    assert.deepStrictEqual(listOf(await it.sessions("list", "--json")), [])
    await it.run(["--session", "ended"])
    it.files.write("plan.json", { toolscope: 1, plan: { all: [child("a", "plain"), child("b", "room")] } })
    await it.run(["--session", "waits"])
    const find = async (...filter: ReadonlyArray<string>) =>
      listOf(await it.sessions("list", "--json", ...filter)).map(({ id }) => id)
    assert.deepStrictEqual(await find(), ["waits", "ended"])
    assert.deepStrictEqual(await find("--tool", "room"), ["waits"])
    assert.deepStrictEqual(await find("--outcome", "failed"), ["ended"])
    assert.deepStrictEqual(await find("--tool", "plain", "--outcome", "Failed"), [])
    assert.deepStrictEqual(await find("--state", "suspended"), ["waits"])
    assert.deepStrictEqual(await find("--since", "1 hour"), ["waits", "ended"])
    assert.deepStrictEqual(await find("--before", "1 hour"), [])
    assert.deepStrictEqual(await find("--since", "2100-01-01"), [])
    const wrong = await it.sessions("list", "--since", "yesterday")
    assert.strictEqual(wrong.code, 2)
    assert.include(wrong.stderr, '--since yesterday: write a date such as 2026-12-24, or a time such as "30 days"')
  })

  it("repeats --log in its hints, so that following them does not begin the run again", async () => {
    using it = place({ all: [child("a", "plain"), child("b", "room")] })
    const log = it.files.path("my trips.db")
    await it.run(["--session", "trip", "--log", log])
    assert.include((await it.sessions("show", "trip", "--log", log)).stdout, `'QUESTION=ANSWER' --log '${log}'`)
    const answered = await it.sessions("answer", "trip", "trip.1/b?0=204", "--log", log)
    assert.include(answered.stdout, `again with --session trip --log '${log}' to continue`)
  })

  it("shows a session as its run did, and says how to continue it", async () => {
    using it = place({ all: [child("a", "plain"), child("b", "room")] })
    const run = await it.run(["--session", "trip"])
    const open = await it.sessions("show", "trip")
    assert.include(open.stdout, run.stdout.trimEnd())
    assert.match(open.stdout, /trip\.1\/b\?0 +room +Which room\? +a number/)
    const answered = await it.sessions("answer", "trip", "trip.1/b?0=204", "--by", "Ada")
    assert.strictEqual(answered.stdout, "answered trip.1/b?0; run its plan again with --session trip to continue\n")
    assert.include((await it.sessions("show", "trip")).stdout, "all questions have an answer: run its plan again")
    const again = await it.sessions("answer", "trip", "trip.1/b?0=101")
    assert.deepStrictEqual([again.code, again.stdout], [2, ""])
    const done = await it.run(["--json", "--session", "trip"])
    const shown = JSON.parse((await it.sessions("show", "trip", "--json")).stdout) as {
      readonly session: { readonly runs: ReadonlyArray<{ readonly report: Report.Json }> }
    }
    assert.deepStrictEqual(shown.session.runs[0]!.report, reportOf(done))
  })

  it("stops a session that waits, and says so only if it has", async () => {
    using it = place({ all: [child("a", "plain"), child("b", "room")] })
    await it.run(["--session", "trip"])
    assert.include((await it.sessions("stop", "trip")).stdout, "stopped trip: run it once more")
    assert.include((await it.sessions("show", "trip")).stdout, "it was stopped: run it once more")
    const late = await it.sessions("answer", "trip", "trip.1/b?0=204")
    assert.strictEqual(late.code, 2)
    assert.include(late.stderr, "its job was stopped")
    const last = await it.run(["--json", "--session", "trip"])
    assert.deepStrictEqual([last.code, reportOf(last).status], [130, "interrupted"])
    const again = await it.sessions("stop", "trip")
    assert.strictEqual(again.code, 2)
    assert.include(again.stderr, "nothing was stopped: trip is interrupted")
  })

  it("shows when a job is due, and refuses an answer after its timeout", async () => {
    using it = place(call("plain"))
    const file = it.files.path("jobs.db")
    const room = Plan.effect(Question.ask({ prompt: "Which room?", schema: Schema.Number }), Contract.readOnly)
    // the test's clock begins in 1970, so the timeout is long over for the command
    await Fanout.run(room).pipe(
      Effect.timeout("1 hour"),
      Session.resumable("offer"),
      Effect.flip,
      Effect.provide([SqliteLog.layer(file), TestClock.layer()]),
      Effect.runPromise
    )
    assert.include((await it.sessions("show", "offer", "--log", file)).stdout, "it is due at 1970-01-01 01:00")
    const shown = await it.sessions("show", "offer", "--json", "--log", file)
    assert.strictEqual(JSON.parse(shown.stdout).session.wakeAt, 3_600_000)
    const late = await it.sessions("answer", "offer", "offer.1/?0=204", "--log", file)
    assert.strictEqual(late.code, 2)
    assert.include(late.stderr, "a timeout of its job ended at 1970-01-01T01:00:00.000Z")
  })

  it("copies a session into a log that continues it elsewhere, and deletes it", async () => {
    using it = place({ all: [child("a", "plain"), child("b", "room")] })
    await it.run(["--session", "trip"])
    const copy = it.files.path("copy.db")
    assert.strictEqual((await it.sessions("export", "trip", copy)).code, 0)
    assert.strictEqual((await it.sessions("export", "trip", copy)).code, 2)
    assert.strictEqual(
      (await it.sessions("delete", "--before", "2100-01-01")).stdout,
      "deleted 0 sessions\nspared 1 waiting for an approval or an answer: trip\n"
    )
    assert.strictEqual((await it.sessions("delete", "trip")).stdout, "deleted 1 session\n")
    assert.strictEqual((await it.sessions("show", "trip")).code, 2)
    const done = await it.run(["--log", copy, "--answer", "trip.1/b?0=204"])
    assert.strictEqual(done.code, 0, done.stderr)
    assert.deepStrictEqual(it.marks(), ["plain", "room 204"])
    assert.strictEqual(
      (await it.sessions("delete", "--before", "2100-01-01", "--log", copy)).stdout,
      "deleted 1 session\n"
    )
  })

  it("keeps a program whose fan-outs have ended, until the program itself has", async () => {
    using it = place(dies)
    const file = it.files.path("app.db")
    const step = Session.step("greet", Effect.void, { success: Schema.Void })
    await Effect.gen(function* () {
      const log = yield* SqliteLog.make(file)
      yield* Session.run(step, { id: "ended", log })
      yield* Session.run(step, { id: "unread", log })
      yield* Session.send(log, "unread", "hello")
      yield* Effect.exit(Session.run(Effect.andThen(step, Effect.die("bug")), { id: "died", log }))
      const waits = Session.run(Effect.andThen(step, Effect.sleep("60 days")), {
        id: "waits",
        log,
        onInterrupt: "handOver"
      })
      yield* Effect.timeoutOption(waits, 200)
    }).pipe(Effect.scoped, Effect.runPromise)
    await it.sessions("delete", "--before", "2999-01-01", "--log", file)
    const left = listOf(await it.sessions("list", "--json", "--log", file))
    assert.deepStrictEqual(Object.fromEntries(left.map(({ id, state }) => [id, state])), {
      died: "unfinished",
      unread: "succeeded",
      waits: "running"
    })
    const { code, stderr } = await it.sessions("delete", "died", "unread", "--log", file)
    assert.strictEqual(code, 2)
    assert.match(stderr, /^toolscope: died did not finish, .* or add --force\n$/)
    assert.lengthOf(listOf(await it.sessions("list", "--json", "--log", file)), 3)
    assert.strictEqual((await it.sessions("delete", "died", "--force", "--log", file)).code, 0)
  })

  it("refuses to delete a program that runs, even between two fan-outs", async () => {
    using it = place(dies)
    const file = it.files.path("app.db")
    const step = Session.step("greet", Effect.void, { success: Schema.Void })
    const deletion = Effect.promise(() => it.sessions("delete", "live", "--log", file))
    const { code, stderr } = await Effect.flatMap(SqliteLog.make(file), (log) =>
      Session.run(Effect.andThen(step, deletion), { id: "live", log })
    ).pipe(Effect.scoped, Effect.runPromise)
    assert.deepStrictEqual(
      [code, stderr],
      [2, "toolscope: live may be in use by another process: stop that process, or add --force\n"]
    )
  })

  it("deletes a running program with --force, which ends it before its next call", async () => {
    using it = place(dies)
    const file = it.files.path("app.db")
    let steps = 0
    const step = Session.step(
      "count",
      Effect.sync(() => ++steps),
      { success: Schema.Number }
    )
    const deletion = Effect.promise(() => it.sessions("delete", "live", "--force", "--log", file))
    const error = await Effect.flatMap(SqliteLog.make(file), (log) =>
      Session.run(Effect.all([step, deletion, step]), { id: "live", log })
    ).pipe(Effect.flip, Effect.scoped, Effect.runPromise)
    assert.deepStrictEqual([error._tag, steps], ["LogError", 1])
    assert.isEmpty(listOf(await it.sessions("list", "--json", "--log", file)))
  })

  it("copies the answers that a session has not used yet", async () => {
    using it = place(call("room"))
    await it.run(["--session", "trip"])
    await it.sessions("answer", "trip", "trip.1/?0=204")
    const copy = it.files.path("copy.db")
    await it.sessions("export", "trip", copy)
    assert.strictEqual((await it.run(["--log", copy])).code, 0)
    assert.deepStrictEqual(it.marks(), ["room 204"])
  })

  it("shows only questions as answered, whatever else is in the mailbox", async () => {
    using it = place(call("room"))
    const file = it.files.path("log")
    await it.run(["--session", "trip", "--log", file])
    await it.sessions("answer", "trip", "trip.1/?0=204", "--log", file)
    await Effect.runPromise(Effect.scoped(Effect.flatMap(SqliteLog.make(file), (log) => Session.send(log, "trip", 1))))
    const { stdout } = await it.sessions("show", "trip", "--json", "--log", file)
    assert.deepNestedPropertyVal(JSON.parse(stdout), "session.answered", ["trip.1/?0"])
  })

  it("refuses a misspelt outcome or state, which would match no session", async () => {
    using it = place(call("plain"))
    for (const flag of ["--outcome", "--state"]) {
      const { code, stderr } = await it.sessions("list", flag, "faild")
      assert.strictEqual(code, 2)
      assert.match(stderr, /failed/i)
    }
  })

  it("refuses an answer that does not fit the schema, says why, and accepts the next one", async () => {
    using it = place(call("room"))
    await it.run(["--session", "s"])
    const wrong = await it.sessions("answer", "s", "s.1/?0=true")
    assert.strictEqual(wrong.code, 2, wrong.stdout)
    assert.include(wrong.stderr, "Expected number")
    assert.strictEqual((await it.run(["--session", "s", "--answer", "s.1/?0=7"])).code, 0)
  })

  it("works on an encrypted log in PostgreSQL", async () => {
    await using server = await startPostgres()
    using it = place({ all: [child("a", "plain"), child("b", "room")] })
    const env = { TOOLSCOPE_LOG: server.newDatabase(), TOOLSCOPE_LOG_KEY: randomBytes(32).toString("base64") }
    const suspended = await it.run(["--session", "trip"], { env })
    assert.strictEqual(suspended.code, 3, suspended.stderr)
    const done = await it.run(["--session", "trip", "--answer", "trip.1/b?0=204"], { env })
    assert.strictEqual(done.code, 0, done.stderr)
    const unreadable = await it.command(["sessions", "show", "trip"], { env: { ...env, TOOLSCOPE_LOG_KEY: "" } })
    assert.strictEqual(unreadable.code, 2)
    assert.include(
      unreadable.stderr,
      "tick 0 of session trip cannot be read: the log is encrypted: open it with its key"
    )
  })
})
