/**
 * Runs that ask: on a terminal, or suspended and continued by the same line, in processes of their own.
 */
import type { Report } from "@toolscope/core"
import { assert, describe, it } from "@effect/vitest"
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import {
  atTerminal,
  call,
  child,
  type Done,
  fixture,
  folder,
  hasTerminal,
  inProcess,
  type Options,
  reportOf,
  toolscope,
  typing
} from "../command.ts"
import { screenOf } from "../screen.ts"

const tools = ["--tools", fixture("asking.ts")]

const three = {
  toolscope: 1,
  plan: {
    all: [
      child("a", "room"),
      { id: "fails", settled: call("fails") },
      child("b", "color"),
      child("slow", "slow"),
      child("plain", "plain"),
      child("c", "sure")
    ]
  }
}

/** A folder with a plan in it, and what its tools have said that they did. */
const place = (plan: object) => {
  const files = folder()
  const path = files.write("plan.json", plan)
  const [mark, state] = [files.path("mark"), files.path("state")]
  return {
    files,
    log: files.path("trip.log"),
    /** The log that the command uses if none is named. */
    ownLog: join(state, "toolscope", "sessions.db"),
    marks: () => (existsSync(mark) ? readFileSync(mark, "utf8").trimEnd().split("\n").sort() : []),
    run: (args: ReadonlyArray<string> = [], options: Options = {}) =>
      toolscope(["run", path, ...tools, ...args], {
        ...options,
        env: { TOOLSCOPE_MARK: mark, XDG_STATE_HOME: state, ...options.env }
      }),
    [Symbol.dispose]: () => {
      files[Symbol.dispose]()
    }
  }
}

/** The words of the line that continues a run, without those before `--session` and the answer. */
const continuing = ({ stderr }: Done): readonly [string, string] => {
  const [, session] = /--session (\S+) --answer/.exec(stderr) ?? assert.fail(stderr)
  return ["--session", session!]
}

const idOf = (report: Report.Json, call: string): string =>
  report.questions.find((question) => question.call === call)!.id

const states = (report: Report.Json) => report.questions.map(({ call, state }) => [call, state])

const faults = (report: Report.Json) => report.faults!.map(({ _tag }) => _tag)

describe("a run whose questions nobody answers", () => {
  it("exits with 3, and prints the line that answers and continues it", async () => {
    using it = place(three)
    const done = await it.run()
    assert.strictEqual(done.code, 3, done.stderr)
    assert.strictEqual(statSync(it.ownLog).mode & 0o777, 0o600)
    const session = continuing(done)
    assert.include(done.stderr, "suspended; 3 questions are open:")
    assert.match(done.stderr, /\/b\?0 +color +Which colour\?\\u001b\[31m +text/)
    assert.include(
      done.stderr,
      `toolscope run ${it.files.path("plan.json")} --tools ${tools[1]!} --session ${session[1]} --answer `
    )
    assert.include(done.stdout, "suspended: 3 suspended, 1 failed, 2 succeeded")
    assert.deepStrictEqual(it.marks(), ["fails", "plain", "slow"])

    const answer = /--answer '(.*)=ANSWER'/.exec(done.stderr)![1]!
    const next = await it.run(["--json", ...session, "--answer", `${answer}=101`, "--by", "Ada"])
    assert.strictEqual(next.code, 3, next.stderr)
    const report = reportOf(next)
    assert.deepStrictEqual(states(report), [
      ["/a", "answered"],
      ["/b", "open"],
      ["/c", "open"]
    ])
    assert.strictEqual(report.questions[0]!.by, "Ada")

    const last = ["--answer", `${idOf(report, "/b")}=blue`, "--answer", `${idOf(report, "/c")}=y`]
    const rest = await it.run(["--json", ...session, ...last])
    assert.strictEqual(rest.code, 0, rest.stderr)
    assert.strictEqual(reportOf(rest).runId, report.runId)
    assert.deepStrictEqual(it.marks(), ["color blue", "fails", "plain", "room 101", "slow", "sure true"])
  })

  it("continues its journal with consecutive numbers", async () => {
    using it = place({ toolscope: 1, plan: call("room") })
    const journal = it.files.path("journal")
    const first = await it.run(["--json", "--log", it.log, "--journal", journal])
    // the last write was cut off
    writeFileSync(journal, `${readFileSync(journal, "utf8")}{"toolsc`)
    const answer = `${idOf(reportOf(first), "/")}=1`
    const done = await it.run(["--log", it.log, "--journal", journal, "--answer", answer])
    assert.strictEqual(done.code, 0, done.stderr)
    const events = readFileSync(journal, "utf8")
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line) as { readonly seq: number; readonly type: string })
    assert.deepStrictEqual(
      events.map(({ seq }) => seq),
      events.map((_, i) => i)
    )
    assert.includeMembers(
      events.map(({ type }) => type),
      ["fanout.opened", "question.asked", "fanout.resumed", "question.answered"]
    )
  })
})

describe("the same line again", () => {
  it("prints the stored report of a run that has ended, and runs nothing", async () => {
    using it = place({ toolscope: 1, plan: { all: [child("plain", "plain"), child("mail", "mail", { to: "bob" })] } })
    const first = await it.run(["--json", "--log", it.log])
    const again = await it.run(["--json", "--log", it.log])
    assert.deepStrictEqual([first.code, again.code], [0, 0], again.stderr)
    assert.deepStrictEqual(reportOf(again), reportOf(first))
    assert.include((await it.run(["--log", it.log])).stderr, "nothing ran: session ")
    assert.deepStrictEqual(it.marks(), ["mail bob", "plain"])
  })

  it("continues a run whose process was killed, and repeats an effect in doubt only under its key", async () => {
    using it = place({ toolscope: 1, plan: call("dies") })
    const first = await it.run(["--json", "--log", it.log])
    const answer = ["--answer", `${idOf(reportOf(first), "/")}=here`]
    const killed = await it.run(["--log", it.log, ...answer], { env: { TOOLSCOPE_DIE: "1" } })
    assert.strictEqual(killed.signal, "SIGKILL")
    const done = await it.run(["--json", "--log", it.log])
    assert.strictEqual(done.code, 0, done.stderr)
    assert.strictEqual(new Set(it.marks()).size, 1, it.marks().join())
  })

  it("is refused with another plan, and changes nothing", async () => {
    using it = place({ toolscope: 1, plan: call("plain") })
    await it.run(["--log", it.log])
    it.files.write("plan.json", { toolscope: 1, plan: call("mail", { to: "eve" }) })
    const done = await it.run(["--json", "--log", it.log])
    assert.strictEqual(done.code, 2, done.stderr)
    assert.deepStrictEqual(faults(reportOf(done)), ["Diverged"])
    assert.include(done.stdout, "pass a new name to --session")
    assert.deepStrictEqual(it.marks(), ["plain"])
  })

  it("skips a reply that it has, refuses a different one, and names who gave the first", async () => {
    using it = place({ toolscope: 1, plan: call("room") })
    const id = idOf(reportOf(await it.run(["--json", "--log", it.log])), "/")
    const answer = (room: number) => it.run(["--json", "--log", it.log, "--answer", `${id}=${room}`, "--by", "Ada"])
    for (const time of ["first", "second"]) assert.strictEqual((await answer(1)).code, 0, time)
    const other = await answer(2)
    assert.strictEqual(other.code, 2)
    assert.deepStrictEqual(faults(reportOf(other)), ["AlreadyAnswered"])
    assert.include(other.stdout, "Ada")
    assert.deepStrictEqual(it.marks(), ["room 1"])
  })
})

describe("wrong arguments about a session", () => {
  it("are refused all at once, and leave the session as it was", async () => {
    using it = place(three)
    const report = reportOf(await it.run(["--json", "--log", it.log]))
    const id = (of: string) => idOf(report, of)
    const wrong = await inProcess([
      ...["run", it.files.path("plan.json"), "--json", "--log", it.log, "--tools", it.files.path("none.ts")],
      ...["--answer", `${id("/a")}=one`, "--answer", "run/x?0=1", "--answer", "nothing", "--deny", "run/y?0"],
      ...["--answer", `${id("/b")}=x`, "--deny", id("/b")]
    ])
    assert.strictEqual(wrong.code, 2, wrong.stderr)
    assert.sameMembers(faults(reportOf(wrong)), [
      ...["MalformedAnswer", "UnknownQuestion", "BadUsage", "UnknownQuestion", "BadUsage", "BadModule"]
    ])
    const deny = ["/a", "/b", "/c"].flatMap((call) => ["--deny", id(call)])
    const denied = await it.run(["--json", "--log", it.log, ...deny])
    assert.strictEqual(denied.code, 1, denied.stderr)
    assert.strictEqual(reportOf(denied).calls[0]!.outcome, "Denied")
  })

  it("are refused if the log is another file, or has several sessions and none is named", async () => {
    using it = place({ toolscope: 1, plan: call("plain") })
    const other = it.files.write("notes.txt", "my notes")
    const noLog = await it.run(["--json", "--log", other])
    assert.deepStrictEqual(faults(reportOf(noLog)), ["BadFile"])
    assert.strictEqual(readFileSync(other, "utf8"), "my notes")
    for (const session of ["one", "two"]) await it.run(["--log", it.log, "--session", session])
    const many = await it.run(["--json", "--log", it.log])
    assert.deepStrictEqual(faults(reportOf(many)), ["BadUsage"])
    assert.include(many.stdout, "one of two, one with --session")
    const without = await it.run(["--json", "--answer", "x=1"])
    assert.deepStrictEqual(faults(reportOf(without)), ["BadUsage"])
    assert.deepStrictEqual(it.marks(), ["plain", "plain"])
  })
})

describe("on a terminal", () => {
  it("a run asks one question at a time, and ends as usual", async () => {
    using it = place(three)
    const onTerminal = typing(
      ["Which room?", "x\n"],
      ["a number", "7\n"],
      ["Which colour?", "blue\n"],
      ["Sure?", "n\n"]
    )
    const done = await it.run([], { onTerminal })
    assert.strictEqual(done.code, 0, done.stderr)
    assert.deepStrictEqual(it.marks(), ["color blue", "fails", "plain", "room 7", "slow", "sure false"])
    assert.isFalse(existsSync(it.ownLog))
  })

  it("Ctrl-D leaves a question open and suspends the run; the line that it prints asks again", async () => {
    using it = place({ toolscope: 1, plan: { all: [child("a", "room"), child("mail", "mail", { to: "bob" })] } })
    const first = await it.run(["--approve", "byContract"], {
      onTerminal: typing(["Allow mail to run?", "y\n"], ["Which room?", "\u0004"])
    })
    assert.strictEqual(first.code, 3, first.stderr)
    assert.include(first.stderr, '"to": "bob"')
    const second = await it.run(["--approve", "byContract", ...continuing(first), "--by", "Ada"], {
      onTerminal: typing(["Which room?", "5\n"])
    })
    assert.strictEqual(second.code, 0, second.stderr)
    assert.deepStrictEqual(it.marks(), ["mail bob", "room 5"])
    assert.match(second.stdout, /\?0 +answered +Ada +Which room\?/)
  })

  it("Ctrl-C at a question interrupts the run, which withdraws the question and prints a report", async () => {
    using it = place({ toolscope: 1, plan: call("room") })
    const done = await it.run([], { onTerminal: typing(["Which room?", "\u0003"]) })
    assert.strictEqual(done.code, 130, done.stderr)
    assert.match(done.stdout, /\?0 +withdrawn/)
    assert.isFalse(existsSync(it.ownLog))
  })

  it("a run also asks on a real terminal, if `script` can provide one", async ({ skip }) => {
    skip(!hasTerminal(), "no terminal of the system was tried: that needs `script` of util-linux")
    using it = place({ toolscope: 1, plan: call("color") })
    const done = await atTerminal(["run", it.files.path("plan.json"), ...tools], typing(["Which colour?", "green\r"]))
    assert.strictEqual(done.code, 0, done.text)
    assert.match(done.text, /\?0 +answered/)
  })

  it("a continued run also shows the calls that ended before", async ({ skip }) => {
    skip(!hasTerminal(), "no terminal of the system was tried: that needs `script` of util-linux")
    using it = place({ toolscope: 1, plan: { all: [child("plain", "plain"), child("room", "room")] } })
    const args = ["--log", it.log]
    assert.strictEqual((await it.run(args)).code, 3)
    let asked: string | undefined
    const size = { columns: 80, rows: 24 }
    const done = await atTerminal(
      ["run", it.files.path("plan.json"), ...tools, ...args],
      (text, type) => {
        const screen = screenOf(text, size.columns, size.rows)
        if (asked !== undefined || !screen.endsWith("\n>")) return
        asked = screen
        type("7\r")
      },
      size
    )
    assert.strictEqual(done.code, 0, done.text)
    assert.match(
      asked!,
      /^ {2}all of 2\n✓ {3}plain +\d\.\d s {2}succeeded\n\? {3}room .* asks: Which room\?\n\n\? Which/
    )
  })

  it("a run shows its calls above the question, and goes on while somebody types", async ({ skip }) => {
    skip(!hasTerminal(), "no terminal of the system was tried: that needs `script` of util-linux")
    const race = { id: "race", firstSuccess: [child("quick", "quick"), child("tidy", "tidy")] }
    const all = [child("search", "search"), child("download", "download"), race, child("room", "room")]
    using it = place({ toolscope: 1, plan: { all } })
    const size = { columns: 80, rows: 24 }
    const screens: Array<string> = []
    const parts = [
      /^ {2}all of 4$/m,
      /^↻ {3}search +\d\.\d s {2}attempt 1 failed, waits to retry: HTTP 503$/m,
      /^▸ {3}download +\d\.\d s {2}3 of 9 pages$/m,
      /^✓ {3}race first success of 2\n✓ {5}quick +\d\.\d s {2}succeeded$/m,
      /^◂ {5}tidy +\d\.\d s {2}stops: another call in \/race succeeded$/m,
      /^half a line\n/m,
      /\n\n\? Which room\? Free: 101, 204\n {2}call \/room .*\n {2}answer with a number\n>$/
    ]
    const keys = ["1", "02", "\u007f", "1", "\r"]
    const whole = (screen: string) => parts.every((part) => part.test(screen))
    const done = await atTerminal(
      ["run", it.files.path("plan.json"), "--tools", fixture("watched.ts")],
      (text, type) => {
        const screen = screenOf(text, size.columns, size.rows)
        screens.push(screen)
        const typed = ["", "1", "102", "10", "101"].findIndex((typed) => screen.endsWith(`\n>${typed && ` ${typed}`}`))
        if (keys.length > 0 && typed === 5 - keys.length && (typed > 0 || whole(screen))) type(keys.shift()!)
      },
      size
    )
    assert.strictEqual(done.code, 0, done.text)
    assert.deepStrictEqual(keys, [], screens.at(-1))
    for (const screen of screens) assert.isAtMost(screen.split("all of 4").length, 2, screen)
    const after = screens.find((screen) => /^✓ {3}room/m.test(screen))
    assert.match(after!, /\n> 101\n {2}all of 4\n/)
  })
})
