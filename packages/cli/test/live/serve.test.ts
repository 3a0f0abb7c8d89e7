/**
 * `toolscope serve`, and runs that use it.
 */
import { assert, describe, it, vi } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync, readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { isThorough } from "../../../../scripts/vitest/effort.ts"
import { freePort } from "../../../cluster/test/chaos/proxy.ts"
import {
  call,
  child,
  type Done,
  fixture,
  type Folder,
  folder,
  type Options,
  reportOf,
  toolscope,
  typing
} from "../command.ts"

const bin = fileURLToPath(new URL("../../dist/bin.js", import.meta.url))
const secret = "0123456789abcdef"

interface Server extends AsyncDisposable {
  readonly url: string
  readonly pid: number
  readonly stderr: () => string
  /** Ends the server with a signal. Resolves with its exit code. */
  readonly end: (signal: NodeJS.Signals) => Promise<number | null>
}

/** Starts a server with its log in the folder, and waits until it serves. */
const serve = async (files: Folder, port: number, tools = "asking.ts"): Promise<Server> => {
  const args = ["serve", "--tools", fixture(tools), "--log", files.path("serve.db"), "--port", String(port)]
  const process_ = spawn(process.execPath, [bin, ...args], {
    env: { ...process.env, TOOLSCOPE_TOKENS: `me=${secret}`, TOOLSCOPE_MARK: files.path("mark") },
    stdio: ["ignore", "ignore", "pipe"]
  })
  let stderr = ""
  const ended = once(process_, "close") as unknown as Promise<readonly [number | null]>
  await new Promise<void>((resolve, reject) => {
    process_.stderr.setEncoding("utf8").on("data", (text: string) => {
      stderr += text
      if (stderr.includes("serving")) resolve()
    })
    process_.once("close", () => {
      reject(new Error(`the server has ended: ${stderr}`))
    })
  })
  const end: Server["end"] = async (signal) => {
    process_.kill(signal)
    return (await ended)[0]
  }
  return {
    url: `http://127.0.0.1:${port}`,
    pid: process_.pid!,
    stderr: () => stderr,
    end,
    [Symbol.asyncDispose]: () => end("SIGKILL") as Promise<never>
  }
}

const runOn = (url: string, plan: object, args: ReadonlyArray<string> = [], options: Options = {}): Promise<Done> =>
  toolscope(["run", "-", "--remote", url, ...args], {
    ...options,
    env: { TOOLSCOPE_TOKEN: secret },
    stdin: JSON.stringify({ toolscope: 1, ...plan })
  })

/** Ids, times and the widths of columns differ from run to run. */
const comparable = (text: string) =>
  text
    .replaceAll(/(me\.)?run_\w{16}/g, "RUN")
    .replaceAll(/[\d.]+/g, "0")
    .replaceAll(/ +/g, " ")

describe("a plan on a server", () => {
  it("prints the same report as here, and exits with the same code", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const plans = [
      { plan: { all: [child("a", "plain"), child("b", "mail", { to: "Ada" })] } },
      { plan: { all: [child("a", "plain"), child("b", "fails")] } },
      { plan: { all: [child("a", "plain"), child("b", "room")] } },
      { plan: call("nowhere") }
    ]
    const codes = await Promise.all(
      plans.map(async (plan) => {
        const here = await toolscope(["run", "-", "--tools", fixture("asking.ts")], {
          stdin: JSON.stringify({ toolscope: 1, ...plan }),
          env: { XDG_STATE_HOME: files.path("state") }
        })
        const there = await runOn(server.url, plan)
        assert.strictEqual(comparable(there.stdout), comparable(here.stdout), there.stderr)
        assert.strictEqual(there.code, here.code)
        return there.code
      })
    )
    assert.deepStrictEqual(codes, [0, 1, 3, 2])
  })

  it("keeps the digits of a long integer in a plan and in an answer", async () => {
    using files = folder()
    await using server = await serve(files, await freePort(), "digits.ts")
    const id = 4100200300400500601n
    const run = (tool: string, params: string, ...more: ReadonlyArray<string>) =>
      toolscope(["run", "-", "--json", "--remote", server.url, "--session", tool, ...more], {
        env: { TOOLSCOPE_TOKEN: secret },
        stdin: `{"toolscope":1,"plan":{"call":"${tool}","params":${params}}}`
      })
    assert.strictEqual(reportOf(await run("big", `{"id":${id}}`)).value, `bigint ${id}`)
    assert.match((await run("number", `{"id":${id}}`)).stdout, new RegExp(`/plan/params/id.*cannot hold ${id}`))
    const [question] = reportOf(await run("ask_big", "{}")).questions
    const answered = await run("ask_big", "{}", "--answer", `${question!.id}={"id":${id}}`)
    assert.strictEqual(reportOf(answered).value, `bigint ${id}`)
  })

  it("continues with an answer, and shows its report again afterwards", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const plan = { plan: call("room") }
    const { questions } = reportOf(await runOn(server.url, plan, ["--session", "trip", "--json"]))
    const answered = await runOn(server.url, plan, ["--session", "trip", "--answer", `${questions[0]!.id}=204`])
    assert.include(answered.stdout, "204")
    const again = await runOn(server.url, plan, ["--session", "trip"])
    assert.include(again.stderr, "nothing ran")
    assert.strictEqual(again.stdout, answered.stdout)
    const other = await runOn(server.url, { plan: call("plain") }, ["--session", "trip"])
    assert.strictEqual(other.code, 2, other.stderr)
    assert.notInclude(other.stderr, "this is its report")
    assert.include(other.stderr, "use a new session id")
  })

  it("is refused if --journal is given without --session, because the journal may miss the start of a run", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const plan = { plan: call("mail", { to: "Ada" }) }
    const { code, stderr } = await runOn(server.url, plan, ["--journal", files.path("journal")])
    assert.strictEqual(code, 2, stderr)
    assert.include(stderr, "add --session NAME")
    assert.isFalse(existsSync(files.path("mark")))
  })

  it("ends its journal with the report, even if another client has finished the run", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const run = (...args: ReadonlyArray<string>) =>
      runOn(server.url, { plan: call("room") }, ["--session", "s", ...args])
    const journal = files.path("journal")
    await run("--journal", journal)
    await run("--answer", "me.s.1/?0=7")
    await run("--journal", journal)
    assert.match(readFileSync(journal, "utf8"), /"fanout.closed".*"status":"succeeded".*\n$/)
  })

  it("follows its session if somebody else has answered the question at its prompt", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const plan = { plan: call("room") }
    const path = files.write("plan.json", { toolscope: 1, ...plan })
    const elsewhere = () => runOn(server.url, plan, ["--session", "s", "--answer", "me.s.1/?0=1"])
    const typed = typing(["Which room?", "2\n"])
    const done = await toolscope(["run", path, "--remote", server.url, "--session", "s"], {
      env: { TOOLSCOPE_TOKEN: secret },
      onTerminal: (text, type) => typed(text, (keys) => void elsewhere().then(() => type(keys)))
    })
    assert.strictEqual(done.code, 0, done.stderr)
  })

  it("follows its session when the question at its prompt expires", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const path = files.write("plan.json", { toolscope: 1, plan: call("hurried") })
    const options = { env: { TOOLSCOPE_TOKEN: secret }, onTerminal: () => {} }
    assert.match((await toolscope(["run", path, "--remote", server.url], options)).stdout, /hurried +Denied/)
  })

  it("refuses an address without a scheme or with a password, and does not show that", async () => {
    for (const url of ["localhost:4321", "http://ada:hunter2@localhost"]) {
      const { code, stderr } = await runOn(url, { plan: call("plain") })
      assert.deepStrictEqual([code, stderr.includes("--remote must be"), stderr.includes("hunter2")], [2, true, false])
    }
  })

  it("promises nothing about its calls if its client exits before the server has stopped them", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    let isKilled = false
    const { stderr } = await runOn(server.url, { plan: call("forever") }, [], {
      onStderr: (text, kill) => {
        if (isKilled || !text.includes("started")) return
        isKilled = true
        void server.end("SIGKILL").then(() => [kill("SIGINT"), kill("SIGTERM")])
      }
    })
    assert.match(stderr, /the server may not have received the stop.*--session run_\w+/)
  })

  it("stores no answers from a command whose plan it refuses", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const line = ["--session", "s", "--approve", "always"]
    const plan = { plan: call("mail", { to: "Ada" }) }
    await runOn(server.url, plan, line)
    for (const other of [call("mail", { to: "Bob" }), call("nowhere")]) {
      const refused = await runOn(server.url, { plan: other }, [...line, "--answer", "me.s.1/?approval=y"])
      assert.strictEqual(refused.code, 2)
      assert.match(refused.stderr, /another plan|unknown tool/)
    }
    assert.strictEqual((await runOn(server.url, plan, line)).code, 3)
  })

  it("holds writes for an approval that expires, and takes an edit", async () => {
    using files = folder()
    await using server = await serve(files, await freePort(), "refunds.ts")
    const plan = { plan: { all: [child("m", "mail"), child("r", "refund", { to: "ada", euros: 800 })] } }
    const line = ["--session", "s", "--approve-first", "--approval-expires", "1h", "--json"]
    const { calls, questions } = reportOf(await runOn(server.url, plan, line))
    const { askedAt, effectiveParams, expiresAt, id } = questions[0]!
    assert.deepStrictEqual([calls[0]?.attempts, expiresAt! - askedAt], [0, 3_600_000])
    assert.deepStrictEqual(effectiveParams, { to: "ada", euros: 800, notify: true })
    const { value } = reportOf(await runOn(server.url, plan, [...line, "--answer", `${id}=y {"euros":80}`]))
    assert.deepStrictEqual(value, { m: "sent", r: { to: "ada", euros: 80, notify: true } })
  })

  it("asks for an approval on the terminal of its client, and continues with the answer", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const path = files.write("plan.json", { toolscope: 1, plan: call("mail", { to: "Bob" }) })
    const done = await toolscope(["run", path, "--remote", server.url, "--approve", "byContract", "--by", "Ada"], {
      env: { TOOLSCOPE_TOKEN: secret },
      onTerminal: typing(["Allow mail to run?", "y\n"])
    })
    assert.strictEqual(done.code, 0, done.stderr)
    assert.match(done.stdout, /approval +answered +Ada/)
    assert.strictEqual(readFileSync(files.path("mark"), "utf8"), "mail Bob\n")
  })

  it("asks several questions on the terminal of its client, each once, and prints nothing over them", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const calls = [
      ...[child("a", "mail", { to: "Ada" }), child("slow", "slow"), child("b", "mail", { to: "Bob" })],
      ...[child("c", "room"), child("d", "mail", { to: "Dan" }), child("e", "sure")]
    ]
    const path = files.write("plan.json", { toolscope: 1, plan: { settled: { all: calls } } })
    const done = await toolscope(["run", path, "--remote", server.url, "--approve", "byContract"], {
      env: { TOOLSCOPE_TOKEN: secret },
      onTerminal: typing(
        ["Allow mail to run?", "y\n"],
        ["Allow mail to run?", "y\n"],
        ["Allow mail to run?", "y\n"],
        ["Which room?", "x\n"],
        ["a number", "7\n"],
        ["Sure?", "n\n"]
      )
    })
    assert.strictEqual(done.code, 0, done.stderr)
    const marks = readFileSync(files.path("mark"), "utf8").trimEnd().split("\n").sort()
    assert.deepStrictEqual(marks, ["mail Ada", "mail Bob", "mail Dan", "room 7", "slow", "sure false"])
    const asked = done.stderr.slice(done.stderr.indexOf("\n? "), done.stderr.lastIndexOf("> "))
    assert.notMatch(asked, /\[ +[\d.]+s\]|still open|withdrawn/)
    assert.strictEqual(asked.match(/^\? /gm)?.length, 5)
  })

  it("leaves a question open after Ctrl-D, and takes answers and refusals from the line that it prints", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const calls = [child("a", "room"), child("b", "color"), child("c", "sure")]
    const path = files.write("plan.json", { toolscope: 1, plan: { settled: { all: calls } } })
    const line = ["run", path, "--remote", server.url, "--session", "trip"]
    const env = { TOOLSCOPE_TOKEN: secret }
    const first = await toolscope(line, {
      env,
      onTerminal: typing(["Which room?", "\u0004"], ["Which colour?", "blue\n"], ["Sure?", "\u0004"])
    })
    assert.strictEqual(first.code, 3, first.stderr)
    assert.include(first.stderr, "2 questions are open")
    const id = (call: string) => `me.trip.1/${call}?0`
    const wrong = await toolscope([...line, "--answer", `${id("a")}=x`, "--deny", id("b"), "--deny", "other"], { env })
    assert.strictEqual(wrong.code, 2)
    for (const tag of ["MalformedAnswer", "AlreadyAnswered", "UnknownQuestion"]) assert.include(wrong.stderr, tag)
    const last = await toolscope([...line, "--answer", `${id("a")}=101`, "--deny", id("c")], { env })
    assert.strictEqual(last.code, 0, last.stderr)
    assert.match(last.stdout, /\/c +sure +Denied/)
    assert.strictEqual(readFileSync(files.path("mark"), "utf8"), "color blue\nroom 101\n")
  })

  // the client tries to reconnect for a minute
  it.runIf(isThorough)("is not reported as refused if its server stays down", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const lost = await runOn(server.url, { plan: { all: [child("a", "forever")] } }, [], {
      onStderr: (text) => {
        if (text.includes("/a started")) void server.end("SIGKILL")
      }
    })
    assert.strictEqual(lost.code, 70, lost.stderr)
    assert.match(lost.stderr, /The plan may have started: to reconnect, run the command again with --session run_\w+/)
    assert.include(
      (await runOn(server.url, { plan: call("plain") }, ["--session", ".."])).stderr,
      "must be 1 to 150 characters"
    )
  })

  it("is not reported as refused if it has started, and the next server lacks its tool", async () => {
    using files = folder()
    const port = await freePort()
    const first = await serve(files, port)
    const plan = { plan: { all: [child("a", "mail", { to: "Ada" }), child("b", "forever")] } }
    let restarted: Promise<Server> | undefined
    const { code, stderr } = await runOn(first.url, plan, ["--session", "s"], {
      onStderr: (text) => {
        if (text.includes("/a answered")) restarted ??= first.end("SIGKILL").then(() => serve(files, port, "slow.ts"))
      }
    })
    await using _second = await restarted!
    assert.strictEqual(code, 70, stderr)
    assert.match(stderr, /the plan has started, but .*unknown tool.*--session s$/m)
  })

  it.skipIf(!existsSync("/dev/full"))("says that it continued if its journal cannot be written", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const plan = { plan: { all: [child("a", "slow"), child("b", "mail", { to: "Ada" })] }, concurrency: 1 }
    const { code, stderr } = await runOn(server.url, plan, ["--session", "s", "--journal", "/dev/full"])
    assert.strictEqual(readFileSync(files.path("mark"), "utf8"), "slow\nmail Ada\n")
    assert.strictEqual(code, 70)
    assert.include(stderr, "the journal refused a record, but the server continued the run: ENOSPC")
  })

  it("names the variable that holds a wrong token", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const path = files.write("plan.json", { toolscope: 1, plan: call("plain") })
    const { code, stderr } = await toolscope(["run", path, "--remote", server.url], { env: { TOOLSCOPE_TOKEN: "old" } })
    assert.strictEqual(code, 2)
    assert.include(stderr, "TOOLSCOPE_TOKEN is not one of its tokens")
  })

  it("is refused if it is too large", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const { code, stderr } = await runOn(server.url, { plan: { call: "mail", params: { to: "x".repeat(1_200_000) } } })
    assert.strictEqual(code, 2, stderr)
    assert.include(stderr, "too large")
  })

  it("stops when its client is interrupted", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    let isKilled = false
    const done = await runOn(server.url, { plan: call("forever") }, ["--json"], {
      onStderr: (text, kill) => {
        if (isKilled || !text.includes("started")) return
        isKilled = true
        kill("SIGINT")
      }
    })
    assert.strictEqual(done.code, 130, done.stderr)
    const { calls, status } = reportOf(done)
    assert.deepStrictEqual([status, calls[0]?.outcome], ["interrupted", "Cancelled"])
  })

  it("exits with 143 on SIGTERM, and with 130 when the line runs again", async () => {
    using files = folder()
    await using server = await serve(files, await freePort())
    const run = (options?: Options) => runOn(server.url, { plan: call("forever") }, ["--session", "s"], options)
    let isKilled = false
    const stopped = await run({
      onStderr: (text, kill) => {
        if (isKilled || !text.includes("started")) return
        isKilled = true
        kill("SIGTERM")
      }
    })
    assert.deepStrictEqual([stopped.code, (await run()).code], [143, 130])
  })

  it("is listed as unfinished if the next server lacks its tool", async () => {
    using files = folder()
    const port = await freePort()
    const first = await serve(files, port)
    await runOn(first.url, { plan: call("forever") }, ["--session", "s"], {
      onStderr: (text, kill) => {
        if (text.includes("started")) kill("SIGKILL")
      }
    })
    await first.end("SIGKILL")
    await using second = await serve(files, port, "slow.ts")
    const list = () => toolscope(["sessions", "list", "--json", "--log", files.path("serve.db")])
    // wait until the second server has opened the session
    await vi.waitFor(async () => assert.notInclude((await list()).stdout, `"pid":${first.pid}`), { timeout: 20_000 })
    await vi.waitFor(async () => assert.include((await list()).stdout, '"state":"unfinished"'), { timeout: 5_000 })
    assert.strictEqual((await fetch(`${second.url}/health/live`)).status, 200)
  })

  for (const [signal, code] of [
    ["SIGTERM", 143],
    ["SIGKILL", null]
  ] as const)
    it(`continues on the next server after ${signal}, and its client follows it`, async () => {
      using files = folder()
      const port = await freePort()
      const first = await serve(files, port)
      const calls = Array.from({ length: 15 }, (_, i) => child(`c${i}`, i % 3 === 0 ? "slow" : "plain"))
      let restarted: Promise<Server> | undefined
      const done = await runOn(first.url, { plan: { all: calls }, concurrency: 1 }, ["--json"], {
        onStderr: (text) => {
          if (text.includes("/c4 answered"))
            restarted ??= first.end(signal).then((ended) => {
              assert.strictEqual(ended, code, first.stderr())
              return serve(files, port)
            })
        }
      })
      await using _second = await restarted!
      assert.strictEqual(done.code, 0, done.stderr)
      assert.strictEqual(reportOf(done).calls.length, calls.length)
      const marks = readFileSync(files.path("mark"), "utf8").trimEnd().split("\n")
      // after SIGTERM, no call is interrupted; after SIGKILL, a call that only reads runs again
      if (signal === "SIGTERM") assert.strictEqual(marks.length, calls.length)
      else assert.isAtLeast(marks.length, calls.length)
    })
})

describe("a server", () => {
  it("does not start with wrong arguments, and names all of them", async () => {
    const { code, stderr } = await toolscope(
      ["serve", "--runner", "here", "--drain", "soon", "--port", "99999", "--lease", "0 seconds"],
      {
        env: { TOOLSCOPE_TOKENS: "me=short" }
      }
    )
    assert.strictEqual(code, 2)
    for (const part of [
      "16 characters, got 5",
      "--tools MODULE",
      "HOST:PORT",
      "--drain soon",
      "--port 99999",
      "--lease 0 seconds"
    ])
      assert.include(stderr, part)
  })

  it("does not start with a log in memory, which would lose its sessions", async () => {
    using files = folder()
    const tools = fileURLToPath(new URL("../fixtures/tools.ts", import.meta.url))
    const { code, stderr } = await toolscope(["serve", "--tools", tools, "--port", "0", "--log", ":memory:"], {
      cwd: files.path("."),
      env: { TOOLSCOPE_TOKENS: `me=${secret}` }
    })
    assert.strictEqual(code, 2)
    assert.include(stderr, "Name a file")
  })

  it("prints the port that the system chose, and says when a port is taken", async () => {
    using files = folder()
    using others = folder()
    await using server = await serve(files, 0)
    const port = Number(/127\.0\.0\.1:(\d+)/.exec(server.stderr())![1])
    assert.isAbove(port, 0)
    const second = await serve(others, port).then(({ end }) => end("SIGKILL"), String)
    assert.include(String(second), "address already in use")
  })
})
