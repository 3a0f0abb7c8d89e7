/**
 * `toolscope agent` against a local endpoint. Each word of a prompt names the calls of one turn, and the tools' ledger judges.
 */
import type { Report } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { readFileSync } from "node:fs"
import { assert, it, onTestFinished, vi } from "vitest"
import { type Answer, listen, type Request, serve } from "../../../integration/test/providers/completions.ts"
import { hosted } from "../../../mcp/test/fixtures/hosted.ts"
import { atTerminal, fixture, hasTerminal, folder, type Options, reportOf, toolscope, typing } from "../command.ts"

const key = "made-up-key"

const open = async () => {
  const [dir, scope] = [folder(), Scope.makeUnsafe()]
  const close = () => Effect.runPromise(Scope.close(scope, Exit.void))
  onTestFinished(() => close().then(dir[Symbol.dispose]))
  const model = { requests: [] as Array<Request>, fault: (_turn: number): Answer | undefined => undefined }
  const answer = (request: Request): Answer => {
    model.requests.push(request)
    const turn = request.messages.filter(({ role }) => role === "assistant").length
    const calls = request.messages[0]!.content!.split(" ")
      [turn]?.split(",")
      .map((name) => ({
        id: `${name}${turn}`,
        name,
        arguments: /pay|lose|hang/.test(name) ? '{"order":"7"}' : "{}"
      }))
    return model.fault(turn) ?? (calls === undefined ? { text: "All done." } : { calls })
  }
  const url = await Effect.runPromise(Scope.provide(serve(answer), scope))
  const own = {
    LEDGER: dir.write("ledger", ""),
    TOOLSCOPE_LOG: dir.path("log.db"),
    XDG_CONFIG_HOME: dir.path("config")
  }
  const env = { ...own, OPENAI_BASE_URL: url, OPENAI_API_KEY: key, OPENAI_MODEL: "mine" }
  const agent = (prompt: string, args: ReadonlyArray<string> = [], options: Options = {}) =>
    toolscope(["agent", prompt, "--tools", fixture("shop.ts"), ...args], {
      ...options,
      env: { ...env, ...options.env }
    })
  const ledger = () => readFileSync(env.LEDGER, "utf8").split("\n").slice(0, -1)
  return { agent, close, dir, env, ledger, model }
}

/** Sends the signals one after the other, each when its text appears. */
const signalling = (...steps: Array<readonly [after: string, signal: NodeJS.Signals]>): Options => ({
  onStderr: (text, kill) => {
    if (steps[0] !== undefined && text.includes(steps[0][0])) kill(steps.shift()![1])
  }
})

const sessionIn = (stderr: string) => ["--session", /--session (\S+)/.exec(stderr)![1]!]

it("prints only the answer on standard output, blocks a duplicate, and names the write in doubt", async () => {
  const { agent, dir, ledger } = await open()
  const { code, stderr, stdout } = await agent("look,pay lose lose", ["--trace", dir.path("run.svg")])
  assert.deepStrictEqual([code, stdout, ledger()], [4, "All done.\n", ["pay", "lose"]], stderr)
  assert.include(stderr, "/pay0 pay started")
  assert.include(stderr, "toolscope: lose (turn 2, call /lose1) may have happened")
  assert.include(readFileSync(dir.path("run.svg"), "utf8"), "lose")
})

it("names neither a command that has exited nor a refusal as in doubt, unless its contract does", async () => {
  const { env } = await open()
  const { stderr } = await toolscope(["agent", "test book push", "--tools", fixture("commands.ts")], { env })
  assert.match(stderr, /1 +test +Failed +exited .*\n.*2 +book +Failed +- /)
  assert.deepStrictEqual(stderr.match(/toolscope: \w+(?= \(turn.* may have happened)/g), ["toolscope: push"])
})

it("refuses a tool with once without a log, and otherwise marks a shared result", async () => {
  const { env, model } = await open()
  const agent = (...args: Array<string>) => toolscope(["agent", "pay", "--tools", fixture("once.ts"), ...args], { env })
  const refused = await agent()
  assert.deepStrictEqual([refused.code, model.requests], [2, []], refused.stderr)
  assert.lengthOf(refused.stderr.match(/"pay" has once, and needs a log: add --log FILE/g)!, 1)
  assert.notInclude((await agent("--session", "a")).stderr, "shared")
  assert.match((await agent("--session", "b")).stderr, /pay +Succeeded +- +shared: the result of an earlier call/)
})

it("fails for a result that does not fit the model's context, and cuts it on request", async () => {
  const { agent, model } = await open()
  const tooLong = { status: 400, message: "the prompt is too long" }
  model.fault = () => (JSON.stringify(model.requests.at(-1)!.messages).length > 4_000 ? tooLong : undefined)
  const tools = ["--tools", fixture("longList.ts")]
  const failed = await agent("list", tools)
  assert.deepStrictEqual([failed.code, failed.stdout], [1, ""], failed.stderr)
  assert.include(failed.stderr, "or pass --on-overflow cut")
  const { code, stderr, stdout } = await agent("list", [...tools, "--on-overflow", "cut"])
  assert.deepStrictEqual([code, stdout], [0, "All done.\n"], stderr)
})

it("ends at its limit of turns, and reports that as JSON", async () => {
  const { agent, model } = await open()
  const done = await agent("look look look", ["--max-turns", "2", "--json"])
  const [call] = reportOf(done).calls as [Report.Json["calls"][number]]
  assert.deepStrictEqual([done.code, model.requests.length], [1, 2])
  assert.deepInclude(call.error!.details, { end: "TurnsExceeded" })
  assert.deepStrictEqual(
    call.calls!.map(({ tool }) => tool),
    ["model", "look", "model", "look"]
  )
})

it("ends when the model repeats its calls more often than --max-equal-turns allows", async () => {
  const { agent, model } = await open()
  const done = await agent("look look look look", ["--max-equal-turns", "2"])
  assert.deepStrictEqual([done.code, model.requests.length], [1, 3])
  assert.include(done.stderr, "kept making the same calls (look)")
})

it("asks on a terminal only before a write that has no undo", async () => {
  const { agent, ledger } = await open()
  const onTerminal = typing(["Allow pay", "y\n"], ["Allow lose", "n\n"])
  const { code, stderr } = await agent("look,reserve pay lose", [], { onTerminal })
  assert.deepStrictEqual([code, ledger()], [0, ["reserve", "pay"]], stderr)
  assert.notMatch(stderr, /Allow (look|reserve|model|agent)/)
})

it("keeps an approval of a terminal open, also if a pipe continues the session", async () => {
  const { agent, ledger } = await open()
  const first = await agent("pay", ["--json"], { onTerminal: () => {} })
  assert.strictEqual(first.code, 3, first.stderr)
  assert.match(first.stderr, /toolscope agent pay --tools .* --approve byContract --session /)
  const second = await agent("pay", sessionIn(first.stderr))
  assert.deepStrictEqual([second.code, ledger()], [3, []], second.stderr)
  const third = await agent("pay", [...sessionIn(first.stderr), "--answer", `${reportOf(first).questions[0]!.id}=y`])
  assert.deepStrictEqual([third.code, third.stdout, ledger()], [0, "All done.\n", ["pay"]], third.stderr)
})

it("stops its calls at Ctrl-C, says what may have happened, and stays stopped", async () => {
  const { agent, ledger, model } = await open()
  const line = ["reserve,pay hang", ["--session", "s"]] as const
  for (const options of [signalling(["noted hang", "SIGINT"]), {}]) {
    const { code, stderr, stdout } = await agent(...line, options)
    assert.deepStrictEqual([code, stdout, model.requests.length], [130, "", 2], stderr)
    assert.include(stderr, "toolscope: hang (turn 2, call /hang1) may have happened")
    assert.match(stderr, /pay +Succeeded +happened/)
    assert.deepStrictEqual(ledger().sort(), ["hang", "pay", "reserve"])
  }
})

it("names the running write at a second signal", async () => {
  const { agent } = await open()
  const { code, stderr } = await agent("hang", [], signalling(["noted hang", "SIGINT"], ["for 1 call", "SIGTERM"]))
  assert.strictEqual(code, 130, stderr)
  assert.match(stderr, /\/hang0 +hang +may have acted/)
})

it("continues after a kill with the same line, and repeats nothing", async () => {
  const { agent, ledger, model } = await open()
  const line = ["pay hang hang", ["--session", "s"]] as const
  assert.strictEqual((await agent(...line, signalling(["noted hang", "SIGKILL"]))).signal, "SIGKILL")
  assert.include((await agent("pay", ["--session", "s"])).stderr, "this is another prompt")
  for (const _ of ["continues", "has ended"]) {
    const { code, stderr, stdout } = await agent(...line)
    assert.deepStrictEqual(
      [code, stdout, ledger(), model.requests.length],
      [4, "All done.\n", ["pay", "hang"], 4],
      stderr
    )
    assert.include(stderr, "toolscope: hang (turn 2, call /hang1) may have happened")
  }
})

it("keeps its calls if the model fails, stores no key, and continues at that turn", async () => {
  const { agent, dir, ledger, model } = await open()
  model.fault = (turn) => (turn === 1 ? { status: 401, message: `Incorrect key: ${key}` } : undefined)
  const first = await agent("pay", ["--json"])
  assert.strictEqual(first.code, 1, first.stderr)
  assert.notInclude(first.stdout + first.stderr + readFileSync(dir.path("log.db"), "latin1"), key)
  model.fault = () => undefined
  const second = await agent("pay", sessionIn(first.stderr))
  assert.deepStrictEqual([second.code, ledger(), model.requests.length], [0, ["pay"], 3], second.stderr)
})

/** Runs the agent on a server that responds with these pieces, and whose key JSON may escape. */
const runOnRaw = async (status: number, type: string, pieces: ReadonlyArray<string>, args: Array<string> = []) => {
  const { agent } = await open()
  const server = listen((_, response) => {
    response.writeHead(status, { "content-type": type })
    for (const piece of pieces) response.write(piece)
    response.end()
  })
  const run = (url: string) => agent("look", args, { env: { OPENAI_BASE_URL: url, OPENAI_API_KEY: "made/up+secret" } })
  return Effect.runPromise(Effect.scoped(Effect.flatMap(server, (url) => Effect.promise(() => run(url)))))
}

it.each([
  ["with escapes", 401, "application/json", [String.raw`{"error":{"message":"Bad key made\/up\u002Bsecret"}}`]],
  ["under status 200", 200, "application/json", ['{"error":{"code":401,"message":"Bad key made/up+secret"}}']],
  [
    "in a stream",
    200,
    "text/event-stream",
    ['data: {"choices":[],"error":{"code":401,"message":"Bad key made/u', 'p+secret"}}\n\n']
  ]
])("hides a key that an error quotes %s", async (_, status, type, pieces) => {
  const { stderr, stdout } = await runOnRaw(status, type, pieces, ["--json"])
  assert.include(stderr, "Bad key [redacted OPENAI_API_KEY]")
  assert.notInclude(stdout + stderr, "secret")
})

it("leaves an answer unchanged, because a key may be an ordinary word", async () => {
  const { agent, model } = await open()
  model.fault = () => ({ text: 'The "error": start lm-studio, café.' })
  const { stdout } = await agent("look", [], { env: { OPENAI_API_KEY: "lm-studio" } })
  assert.strictEqual(stdout, 'The "error": start lm-studio, café.\n')
})

it("names the address if it serves a web page", async () => {
  const { code, stderr } = await runOnRaw(200, "text/html; charset=utf-8", ["<!doctype html><title>Chat</title>"])
  assert.strictEqual(code, 1)
  assert.include(stderr, "has answered with a web page: correct OPENAI_BASE_URL")
})

it("says in one line what is wrong with the model, the key or the endpoint", async () => {
  const { agent, close, model } = await open()
  const says = async (code: number, words: RegExp, env = {}) => {
    const done = await agent("look", [], { env })
    assert.deepStrictEqual(
      [done.code, done.stdout, done.stderr.trimEnd().split("\n").length],
      [code, "", 1],
      done.stderr
    )
    assert.match(done.stderr, words)
  }
  await says(2, /add --model NAME, or set OPENAI_MODEL/, { OPENAI_MODEL: "" })
  await says(2, /OPENAI_BASE_URL must begin with http/, { OPENAI_BASE_URL: "no address" })
  model.fault = () => ({ status: 404 })
  await says(1, /has no model "mine"/)
  model.fault = () => ({ status: 401 })
  await says(1, /has refused the key .*OPENAI_API_KEY/)
  await close()
  await says(1, /cannot be reached \(ECONNREFUSED\).*OPENAI_BASE_URL/)
})

it("logs in on a terminal, and uses that login in a pipe while its token expires", async () => {
  const { agent, dir } = await open()
  const site = await hosted()
  onTestFinished(site.close)
  site.rules.onCall = site.expire
  const mcp = ["--mcp", dir.write("mcp.json", { mcpServers: { s: { url: site.url, toolscope: { trust: true } } } })]
  const refused = await agent("s__find", mcp)
  assert.deepStrictEqual([refused.code, /needs a terminal/.test(refused.stderr)], [2, true], refused.stderr)
  let page: string | undefined
  const onTerminal = (text: string) => {
    if (page === undefined && (page = /log in .*(http:\S+)\n/.exec(text)?.[1]) !== undefined) void fetch(page)
  }
  assert.strictEqual((await agent("s__find", mcp, { onTerminal, env: { DISPLAY: "", WAYLAND_DISPLAY: "" } })).code, 0)
  assert.strictEqual((await agent("s__find s__file", mcp)).code, 0)
  assert.deepStrictEqual(
    [site.seen.calls.map(({ tool }) => tool), site.seen.pages.length],
    [["find", "find", "file"], 1]
  )
  site.rules.onCall = site.revoke
  const { stderr } = await agent("s__find s__find,s__file", [...mcp, "--quiet"])
  assert.match(stderr, /^toolscope: .*the login is missing or has ended.* run `toolscope tools --mcp CONFIG` on one\n$/)
})

it("draws the calls of its turns on a real terminal", async ({ skip }) => {
  skip(!hasTerminal(), "that needs `script` of util-linux")
  const { env } = await open()
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  const args = ["agent", "look pay", "--tools", fixture("shop.ts")]
  let hasTyped = false
  const approve = (text: string, type: (keys: string) => void) => {
    if (hasTyped || !/Allow pay[\s\S]*\n> /.test(text)) return
    hasTyped = true
    type("y\r")
  }
  const { code, text } = await atTerminal(args, approve, { columns: 100, rows: 30 })
  assert.strictEqual(code, 0, text)
  assert.match(text, /✓ model .*\r\n.*✓ look /)
})

it("names --approve once, before the first write that a terminal would have asked about", async () => {
  const { agent } = await open()
  const { stderr } = await agent("look,reserve pay lose")
  assert.match(stderr, /noted reserve.*toolscope: pay and later writes .*--approve byContract.*noted pay/s)
  assert.lengthOf(stderr.match(/without a question/g)!, 1)
  assert.notInclude((await agent("pay", ["--approve", "never"])).stderr, "--approve")
})

it("asks on the controlling terminal in a pipe", async ({ skip }) => {
  skip(!hasTerminal(), "that needs `script` of util-linux")
  const { env, ledger } = await open()
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  const args = ["agent", "pay lose", "--tools", fixture("shop.ts"), "--approve", "byContract", "--quiet"]
  const person = typing(["Allow pay", "n\r"], ["Allow lose", "y\r"])
  const { text } = await atTerminal(args, person, undefined, (line) => `echo y | ${line} 2>&1 | cat`)
  assert.deepStrictEqual([ledger(), text.includes("All done.")], [["lose"], true], text)
})

it("passes on a piped text and instructions, and keeps its flags in the line that continues", async () => {
  const { agent, ledger, model } = await open()
  model.fault = (turn) =>
    turn === 0 ? { calls: [{ id: "a", name: "pay", arguments: '{"order":"7"}' }] } : { text: "Paid." }
  const flags = ["--stdin", "--instructions", "Brief", "--budget", "tokens=900", "--model-timeout", "600000ms"]
  const run = (stdin: string, ...more: Array<string>) =>
    agent("Pay", [...flags, "--approve", "byContract", "--session", "s", ...more], { stdin })
  assert.include((await run("")).stderr, "--stdin: standard input is empty")
  const first = await run("café", "--json")
  assert.include(first.stderr, flags.join(" ").replace("tokens=900", "'tokens=900'"))
  assert.deepStrictEqual(
    model.requests[0]!.messages.map(({ content }) => content),
    ["Brief", "Pay\n\ncafé"]
  )
  const second = await run("café", "--answer", `${reportOf(first).questions[0]!.id}=y {"order":"8"}`)
  assert.deepStrictEqual([second.stdout, ledger()], ["Paid.\n", ["pay"]], second.stderr)
  assert.match(second.stderr, /pay +Succeeded +happened +\{"order":"8"\}/)
})

it("lets the model stop a call that hangs, with --async-after", async () => {
  const { agent, ledger, model } = await open()
  const stop = { id: "s", name: "toolscope_stop", arguments: '{"call":"hang0"}' }
  model.fault = (turn) => (turn === 2 ? { calls: [stop] } : undefined)
  const { stderr, stdout } = await agent("hang look", ["--async-after", "200ms"])
  assert.deepStrictEqual([stdout, ledger()], ["All done.\n", ["hang"]], stderr)
  assert.match(stderr, /1 +hang +Unknown +may have happened +you stopped this call.*\n.*2 +look +Succeeded/)
})

it("ends at its budget, shows the parameters of its calls, and says what a higher limit does", async () => {
  const { agent, model } = await open()
  for (const limit of ["tokens=30", "tokens=900"]) {
    const { code, stderr } = await agent("pay look look", ["--budget", limit, "--session", "s"])
    assert.deepStrictEqual([code, model.requests.length], [1, 2], stderr)
    assert.match(stderr, /pay +Succeeded +happened +\{"order":"7"\}.*a higher --budget starts over/s)
  }
  assert.include((await agent("look", ["--budget", "token=5"])).stderr, '--budget "token=5" is no limit')
})

it("names --model-timeout if the model stays silent for so long", async () => {
  const { agent } = await open()
  const run = (url: string) => agent("look", ["--model-timeout", "50ms"], { env: { OPENAI_BASE_URL: url } })
  const silent = Effect.flatMap(
    listen(() => {}),
    (url) => Effect.promise(() => run(url))
  )
  assert.match((await Effect.runPromise(Effect.scoped(silent))).stderr, /50 ms.*raise --model-timeout/)
})

it("prints the cause that OpenRouter keeps apart", async () => {
  const error = { message: "Provider returned error", metadata: { raw: '{"error":{"message":"No such region"}}' } }
  const { stderr } = await runOnRaw(400, "application/json", [JSON.stringify({ error })])
  assert.include(stderr, "Provider returned error: No such region")
})

it("prints only JSON with --json --quiet, and otherwise says that it ignores a piped text", async ({ skip }) => {
  skip(!hasTerminal(), "that needs `script` of util-linux")
  for (const [name, value] of Object.entries((await open()).env)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  const run = async (flags: string) => {
    const inShell = (line: string) => `echo text | ${line} ${flags} 2>&1 | grep -v '^noted'`
    return (await atTerminal(["agent", "pay", "--tools", fixture("shop.ts")], () => {}, undefined, inShell)).text
  }
  assert.strictEqual(JSON.parse(await run("--json --quiet")).value, "All done.")
  assert.include(await run(""), "pass --stdin")
  assert.notInclude(await run("< /dev/null"), "--stdin")
})

it("masks passwords in its table", async () => {
  const { agent, model } = await open()
  const calls = [{ id: "a", name: "pay", arguments: '{"order":"postgres://app:hunter22@db"}' }]
  model.fault = (turn) => (turn === 0 ? { calls } : undefined)
  const { stderr } = await agent("pay")
  assert.include(stderr, "postgres://app:<redacted>@db")
  assert.notInclude(stderr, "hunter22")
})

it("writes its last line behind a long output of a tool", async () => {
  const { agent } = await open()
  const { stderr } = await agent("lose", ["--quiet"], { env: { NOISE: "20000000" } })
  assert.include(stderr.slice(-500), "may have happened")
})

it("warns on standard error if a run resends its prompt to Claude without caching", async () => {
  const { agent } = await open()
  const usage = { prompt_tokens: 60_000, completion_tokens: 1, total_tokens: 60_001 }
  const call = { index: 0, id: "c1", type: "function", function: { name: "look", arguments: "{}" } }
  const gateway = listen(({ model }, response, count) => {
    const choice =
      count === 1
        ? { delta: { tool_calls: [call] }, finish_reason: "tool_calls" }
        : { delta: { content: "All done." }, finish_reason: "stop" }
    const chunk = {
      id: "c",
      object: "chat.completion.chunk",
      created: 0,
      model,
      choices: [{ index: 0, ...choice }],
      usage
    }
    response.writeHead(200, { "content-type": "text/event-stream" })
    response.end(`data: ${JSON.stringify(chunk)}\n\ndata: [DONE]\n\n`)
  })
  const runOnClaude = (url: string) =>
    Effect.promise(() => agent("look", ["--model", "claude-sonnet-5-5"], { env: { OPENAI_BASE_URL: url } }))
  const { stderr, stdout } = await Effect.runPromise(Effect.scoped(Effect.flatMap(gateway, runOnClaude)))
  assert.strictEqual(stdout, "All done.\n")
  assert.match(stderr, /none was cached.*With toolscope agent, let your gateway add the marks/)
})
