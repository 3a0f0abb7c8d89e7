/**
 * `toolscope()` under `streamText`, with Anthropic's async tools.
 */
import { type Options, toolscope } from "@toolscope/ai-sdk"
import { experimental_createSteering as createSteering, isStepCount, streamText, type ToolSet } from "ai"
import { once } from "node:events"
import { setTimeout as sleep } from "node:timers/promises"
import { expect, it, onTestFinished, vi } from "vitest"
import { gate, until } from "./chats.ts"
import { claude, marked, plain, type Script } from "./claude.ts"

const start = async (script: Script, tools: ToolSet, options: Options<any> = {}, more = (_: any): object => ({})) => {
  const api = claude(script)
  const scope = await toolscope({ ...tools, wait: api.wait }, options)
  const result = streamText({
    model: api.model,
    prompt: "Go",
    tools: scope.tools,
    abortSignal: scope.signal,
    stopWhen: isStepCount(10),
    onEnd: scope.drained,
    onError: () => {},
    maxRetries: 0,
    ...more(scope)
  })
  return { ...api, ended: result.consumeStream({ onError: () => {} }), scope }
}

it("holds no later step, and refuses a write until the model has read the same one", async () => {
  const deployed = gate()
  let deploys = 0
  const { ended, faults, read } = await start(
    [[["deploy"]], [["deploy"]], [["wait"]], [["notes"]], () => (deployed.open(), [["wait"]])],
    { deploy: marked(() => (deploys++, deployed.then(() => "live"))), notes: plain(() => "noted") },
    { contracts: { deploy: "request", notes: "request" } }
  )
  await ended
  expect([deploys, faults]).toEqual([1, []])
  expect(read().filter((line) => / (=|fails) /.test(line))).toEqual([
    expect.stringMatching(/^deploy fails .*an earlier call of deploy is still running/),
    "notes = noted",
    "deploy = live"
  ])
})

it("runs the same command again once the model has read the first", async () => {
  let deploys = 0
  const script: Script = [[["deploy"]], [["wait"]], [["deploy"]], [["wait"]]]
  const { ended } = await start(
    script,
    { deploy: marked(() => sleep(30, ++deploys)) },
    { contracts: { deploy: "command" } }
  )
  await ended
  expect(deploys).toBe(2)
})

it("holds no later step if only the AI SDK has the wait tool", async () => {
  const deployed = gate()
  let deploys = 0
  const { model, read, wait } = claude([[["deploy"]], [["deploy"]], [["notes"]]])
  const own = { deploy: marked(() => (deploys++, deployed)), notes: plain(deployed.open) }
  const { drained, tools } = await toolscope(own, { contracts: { deploy: "request" } })
  const settings = { model, prompt: "Go", stopWhen: isStepCount(10), onEnd: drained }
  await streamText({ ...settings, tools: { ...tools, wait } }).consumeStream()
  expect(deploys).toBe(1)
  expect(read()).toContainEqual(expect.stringMatching(/^deploy fails .*is still running/))
})

it("runs one turn at a time if nobody has the wait tool", async () => {
  const log: Array<string> = []
  const deploy = marked(() => (log.push("starts"), sleep(50).then(() => log.push("ends"))))
  const { tools } = await toolscope({ deploy }, { contracts: { deploy: "command" } })
  const call = (toolCallId: string) => tools.deploy.execute({}, { toolCallId, messages: [], context: {} })
  await Promise.allSettled([call("a"), call("b")])
  expect(log).toEqual(["starts", "ends", "starts", "ends"])
})

it("keeps the order on a resource across steps", async () => {
  const log: Array<string> = []
  const [edited, resource] = [gate(), () => "file"]
  const { ended } = await start(
    [[["edit"]], () => (void sleep(50).then(edited.open), [["show"]])],
    { edit: marked(() => edited.then(() => log.push("edit"))), show: plain(() => log.push("show")) },
    { contracts: { edit: { effect: "mutating", resource }, show: { effect: "none", resource } } }
  )
  await ended
  expect(log).toEqual(["edit", "show"])
})

it("counts an async call against concurrency", async () => {
  const log: Array<string> = []
  const tested = gate()
  const { ended } = await start(
    [[["tests"]], () => (void sleep(50).then(tested.open), [["list"]])],
    { tests: marked(() => tested.then(() => log.push("tests"))), list: plain(() => log.push("list")) },
    { concurrency: 1 }
  )
  await ended
  expect(log).toEqual(["tests", "list"])
})

it("does not stop an earlier call when the AI SDK gives up a later one", async () => {
  const tested = gate()
  const hang = { ...plain(() => {}), execute: (_: unknown, { abortSignal }: any) => once(abortSignal, "abort") }
  const { ended, read } = await start(
    [[["tests"]], [["hang"]], () => (tested.open(), [["wait"]])],
    { tests: marked((signal) => tested.then(() => (signal.aborted ? "stopped" : "green"))), hang },
    { contracts: { tests: "readOnly", hang: "readOnly" } },
    () => ({ timeout: { tools: { hangMs: 50 } } })
  )
  await ended
  expect(read()).toContain("tests = green")
})

it.each(["signal", "close", "error"])("drains an async call after %s", async (cause) => {
  const log: Array<string> = []
  const [request, failed] = [new AbortController(), gate()]
  const migrate = marked(async (signal) => {
    log.push("starts")
    await once(signal, "abort")
    await sleep(50)
    log.push("has cleaned up")
  })
  const script: Script = [[["migrate"]], cause === "error" ? () => failed.then(() => 400) : [["wait"]]]
  const { ended, scope } = await start(
    script,
    { migrate },
    { contracts: { migrate: "request" }, signal: request.signal }
  )
  await until(() => log.length > 0)
  if (cause === "signal") request.abort()
  failed.open()
  await (cause === "close" ? scope.close() : ended)
  expect(log).toEqual(["starts", "has cleaned up"])
  await ended
})

it("lets a steering message end a wait, and still holds the running write", async () => {
  const [steering, deployed] = [createSteering(), gate()]
  let deploys = 0
  const steer = () => void sleep(50).then(() => steering.steer("Again"))
  const { ended, faults, read } = await start(
    [[["deploy"]], () => (steer(), [["wait"]]), [["deploy"]], [["wait"]], () => (deployed.open(), [["wait"]])],
    { deploy: marked(() => (deploys++, deployed.then(() => "live"))) },
    { contracts: { deploy: "request" } },
    () => ({ experimental_steering: steering })
  )
  await ended
  expect([deploys, faults]).toEqual([1, []])
  expect(read()).toEqual(expect.arrayContaining(["Again", "deploy = live"]))
})

it("asks nobody to approve a wait", async () => {
  const { ended, read } = await start(
    [[["tests"]], [["wait"]]],
    { tests: marked(() => sleep(30, "green")) },
    { contracts: { tests: "readOnly" }, authorize: ({ tool }) => (tool === "tests" ? "allow" : "ask") },
    ({ toolApproval }) => ({ toolApproval })
  )
  await ended
  expect(read()).toEqual(expect.arrayContaining(["waited", "tests = green"]))
})

it("warns once that scope.stopped runs async tools inline", async () => {
  const printed: Array<string> = []
  const spies = (["log", "warn", "error"] as const).map((name) =>
    vi.spyOn(console, name).mockImplementation((...all) => void printed.push(all.join(" ")))
  )
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()))
  const { ended, read } = await start(
    [[["tests"]], [["tests"]]],
    { tests: marked(() => "green") },
    {},
    ({ stopped }) => ({
      stopWhen: [isStepCount(5), stopped]
    })
  )
  await ended
  expect(read(1)).toEqual(["Go", "tests({})", "tests = green"])
  expect(printed.filter((line) => line.includes("runs async tools inline"))).toHaveLength(1)
})
