/**
 * MCP servers as tools, tested with real processes: the reference server for files, and servers that misbehave.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract } from "@toolscope/core"
import * as ContractRules from "@toolscope/core/internal/shared/contractRules"
import { parametersJsonSchemaOf } from "@toolscope/core/internal/shared/tools"
import { Config, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import {
  config,
  errorOf,
  folder,
  isAlive,
  newFile,
  pidsOf,
  reads,
  reportOf,
  run,
  serverOf,
  until,
  written
} from "../support.ts"

const server = serverOf("server.ts")

describe("the reference server for files", () => {
  const filesystem = fileURLToPath(import.meta.resolve("@modelcontextprotocol/server-filesystem/dist/index.js"))

  it.live("lists its tools, reads files and reports errors; invalid parameters are found before anything starts", () =>
    Effect.gen(function* () {
      writeFileSync(join(folder, "hello.txt"), "hello")
      const tools = yield* McpTools.connect(
        config({ files: { command: process.execPath, args: [filesystem, folder], ...reads("read_text_file") } })
      )
      const read = tools.find(({ name }) => name === "files__read_text_file")!
      assert.deepStrictEqual(read.contract, Contract.readOnly)
      assert.include(read.description, "Read")
      assert.deepInclude(parametersJsonSchemaOf(read), { type: "object" })
      assert.deepStrictEqual<object>(tools.find(({ name }) => name === "files__write_file")!.contract, {
        ...Contract.unknown,
        asserted: "hint",
        writes: true
      })
      const report = yield* reportOf(tools, {
        all: [
          { id: "ok", call: read.name, params: { path: join(folder, "hello.txt") } },
          { id: "no", settled: { call: read.name, params: { path: join(folder, "missing") } } }
        ]
      })
      const [ok, no] = report.calls.map(({ outcome }) => outcome)
      assert.deepInclude(ok, { _tag: "Succeeded", value: { content: "hello" } })
      assert.strictEqual(no!._tag, "Failed")
      assert.include(JSON.stringify(no), "ENOENT")

      const faults = (yield* Effect.flip(run(tools, { call: read.name, params: { path: 1 } }))).faults
      assert.deepStrictEqual(
        faults.map(({ _tag, pointer }) => [pointer, _tag]),
        [["/plan/params/path", "BadParameters"]]
      )
    })
  )
})

describe("a tool of a server", () => {
  it.live("returns structured content, else text, else its whole content; its errors are typed", () =>
    Effect.gen(function* () {
      const tools = yield* McpTools.connect(config({ s: server("plain") }))
      const one = (id: string) => ({ id, settled: { call: `s__${id}`, params: { n: 3 } } })
      const names = ["text", "texts", "image", "structured", "owes", "fails", "refuses"]
      const report = yield* reportOf(tools, { all: names.map(one) })
      const [plain, texts, image, structured, owes, fails, refuses] = report.calls.map(({ outcome }) => outcome)
      assert.deepInclude(plain, { value: "one" })
      assert.deepInclude(texts, { value: "one\ntwo" })
      assert.deepInclude(image, { value: [{ type: "image", data: "AAAA", mimeType: "image/png" }] })
      assert.deepInclude(structured, { value: { sum: 3 } })
      assert.include(JSON.stringify(owes), "missing structured content")
      assert.deepInclude((fails as { error: object }).error, {
        _tag: "McpToolError",
        message: "it is\nfull",
        server: "s"
      })
      // an internal error does not tell what the tool did before
      assert.deepStrictEqual([refuses!._tag, errorOf(report, 6)?._tag], ["Unknown", "McpAnswerLost"])
      // structured content that does not fit the output schema
      const wrong = yield* reportOf(tools, { call: "s__structured" })
      assert.strictEqual(errorOf(wrong)?.reason?._tag, "MalformedResult")
      const big = yield* reportOf(tools, { call: "s__big" })
      assert.strictEqual((big.value as string).length, 20_000_000)
    })
  )

  it.live("is refused with all invalid parameters before it starts; an unusable schema affects only its own tool", () =>
    Effect.gen(function* () {
      const tools = yield* McpTools.connect(config({ s: server("plain") }))
      const { faults } = yield* Effect.flip(
        run(tools, {
          all: [
            { id: "a", call: "s__strict", params: { mode: "x", extra: 1 } },
            { id: "b", call: "s__broken", params: {} },
            { id: "c", call: "s__text" }
          ]
        })
      )
      assert.sameMembers(
        faults.map(({ pointer }) => pointer),
        ["/plan/all/0/params", "/plan/all/0/params/mode", "/plan/all/0/params/extra", "/plan/all/1/params"]
      )
      assert.include(faults.map(({ message }) => message).join("\n"), "schema for this tool cannot be used")
    })
  )

  it.live("asks for approvals as the keys of other clients say, and refuses a mode that we do not know", () =>
    Effect.gen(function* () {
      const entry = (more: object) => ({ ...server("plain", newFile(), { toolscope: { trust: true } }), ...more })
      const tools = yield* McpTools.connect(
        config({ listed: entry({ alwaysAllow: ["image"] }), writes: entry({ default_tools_approval_mode: "writes" }) })
      )
      const asking = tools.filter(({ approval, name }) => approval === "always" && /__(image|texts)$/.test(name))
      assert.deepStrictEqual(
        asking.map(({ name }) => name),
        ["listed__texts", "writes__image"]
      )
      const error = yield* Effect.flip(Config.decode(config({ odd: entry({ default_tools_approval_mode: "never" }) })))
      assert.include(error.message, "/mcpServers/odd/default_tools_approval_mode")
    })
  )

  it.live("has the operator's contract, else the hints of a trusted server, else the most careful contract", () =>
    Effect.gen(function* () {
      const tools = yield* McpTools.connect(
        config({
          plain: server("plain"),
          trusted: server("plain", newFile(), { toolscope: { trust: true } }),
          again: server("plain", newFile(), {
            toolscope: {
              unresponsive: "restart",
              tools: { image: { failure: { McpServerGone: "maybe", McpToolError: "nothing" } } }
            }
          }),
          set: server("plain", newFile(), {
            toolscope: { trust: true, tools: { texts: { effect: "mutating", failure: "nothing" } } }
          })
        })
      )
      const contract = (name: string) => tools.find((tool) => tool.name === name)!.contract
      assert.deepStrictEqual(contract("plain__text"), Contract.unknown)
      // a hint of an untrusted server allows nothing
      assert.deepStrictEqual<object>(contract("plain__texts"), { ...Contract.unknown, asserted: "hint", writes: false })
      assert.deepInclude(contract("trusted__texts"), { effect: "none", asserted: "operator" })
      assert.deepInclude(contract("trusted__image"), {
        effect: "additive",
        repeat: "natural",
        openWorld: false,
        asserted: "operator"
      })
      assert.deepStrictEqual(contract("trusted__text"), Contract.unknown)
      const set = contract("set__texts")
      assert.deepInclude(set, { effect: "mutating", asserted: "operator" })
      // a retry may follow if the server did not restart in time, because then the call was not sent
      const again = contract("again__text")
      assert.deepStrictEqual(again, { ...(Contract.unknown as Contract.Acting), failure: { McpServerGone: "nothing" } })
      assert.isFalse(ContractRules.canRetry(contract("plain__text")))
      assert.isTrue(ContractRules.mayHaveActed(again, { _tag: "McpToolError" }))
      const { failure } = contract("again__image") as Contract.Acting
      assert.deepStrictEqual(failure, { McpServerGone: "maybe", McpToolError: "nothing" })
      // "failure: nothing" does not cover a lost answer
      assert.isFalse(ContractRules.mayHaveActed(set, { _tag: "McpToolError" }))
      assert.isTrue(ContractRules.mayHaveActed(set, { _tag: "McpAnswerLost" }))
    })
  )

  it.live("sees only safe environment variables and those that its entry names", () =>
    Effect.gen(function* () {
      process.env.TOOLSCOPE_TEST_SECRET = "hunter2"
      const tools = yield* McpTools.connect(config({ s: server("plain", newFile(), { env: { OWN: "1" } }) }))
      delete process.env.TOOLSCOPE_TEST_SECRET
      const names = String((yield* reportOf(tools, { call: "s__environment" })).value).split("\n")
      assert.includeMembers(names, ["PATH", "OWN"])
      assert.notInclude(names, "TOOLSCOPE_TEST_SECRET")
    })
  )
})

describe("a server that cannot be used", () => {
  it.live("is reported with its reason, together with all others, and the usable servers are ended again", () =>
    Effect.gen(function* () {
      const good = newFile()
      const error = yield* Effect.flip(
        Effect.scoped(
          McpTools.connect(
            config({
              absent: { command: "there-is-no-such-command", args: ["hunter2"] },
              nowhere: { ...server("plain"), cwd: "/there/is/no/such/folder" },
              dies: server("dies", newFile(), { env: { SECRET: "hunter2" } }),
              missing: { command: process.execPath, args: ["/there/is/no/such/server.js"] },
              // only these two wait for their limit, which must not judge the others on a busy machine
              silent: server("silent", newFile(), { toolscope: { startTimeout: "6 seconds" } }),
              garbage: server("garbage", newFile(), { toolscope: { startTimeout: "10 seconds" } }),
              unknown: server("plain", newFile(), reads("text", "txt")),
              good: server("plain", good),
              off: { command: "there-is-no-such-command", disabled: true }
            }),
            { startTimeout: "10 minutes" }
          )
        )
      )
      const { reason } = error
      assert.deepStrictEqual(
        reason._tag === "ServersFailed" ? reason.servers.map((failed) => [failed.server, failed.reason._tag]) : [],
        [
          ["absent", "NotFound"],
          ["nowhere", "CannotStart"],
          ["dies", "DiedAtStart"],
          ["missing", "DiedAtStart"],
          ["silent", "NoHandshake"],
          ["garbage", "NoHandshake"],
          ["unknown", "UnknownTools"]
        ]
      )
      for (const part of [
        'command "there-is-no-such-command" not found',
        "exit code 3",
        "| no licence for [redacted env.SECRET]",
        "| Error: Cannot find module",
        "within 6000 ms",
        "Listening on port 3000",
        "/mcpServers/unknown/toolscope/tools/txt"
      ]) {
        assert.include(error.message, part)
      }
      assert.notInclude(error.message + JSON.stringify(error), "hunter2")
      assert.isFalse(isAlive(pidsOf(good)[0]!))
    })
  )

  it.live("ends when its caller stops waiting for it", () =>
    Effect.gen(function* () {
      const file = newFile()
      const fiber = yield* Effect.forkChild(
        Effect.scoped(McpTools.connect(config({ silent: server("silent", file) }), { startTimeout: "1 hour" })),
        {
          startImmediately: true
        }
      )
      yield* written(file, "pid")
      yield* Fiber.interrupt(fiber)
      assert.isFalse(isAlive(pidsOf(file)[0]!))
    })
  )
})

describe("closing the scope", () => {
  it.live("does not report a server as failed that was still starting", () =>
    Effect.gen(function* () {
      const file = newFile()
      const scope = yield* Scope.make()
      const servers = yield* McpTools.open(config({ silent: server("silent", file) }), { unusable: "retry" }).pipe(
        Effect.provideService(Scope.Scope, scope)
      )
      const ready = yield* Effect.forkChild(servers.ready, { startImmediately: true })
      yield* written(file, "pid")
      yield* Scope.close(scope, Exit.void)
      yield* Fiber.await(ready)
      assert.deepStrictEqual(servers.failures, [])
    })
  )

  it.live.runIf(process.platform !== "win32")("ends the daemon of a server that exits when its input closes", () =>
    Effect.gen(function* () {
      const file = newFile()
      yield* Effect.scoped(McpTools.connect(config({ s: server("daemon", file) })))
      assert.lengthOf(pidsOf(file), 2)
      yield* until(() => !pidsOf(file).some(isAlive))
    })
  )

  it.live("ends every server, even one that ignores SIGTERM, and what a launcher has started", () =>
    Effect.gen(function* () {
      const [plain, stubborn, launcher] = [newFile(), newFile(), newFile()]
      const scope = yield* Scope.make()
      yield* McpTools.connect(
        config({
          plain: server("plain", plain),
          stubborn: server("stubborn", stubborn),
          launcher: server("launcher", launcher)
        })
      ).pipe(Scope.provide(scope))
      const pids = [plain, stubborn, launcher].flatMap(pidsOf)
      assert.strictEqual(pids.length, 4)
      assert.isTrue(pids.every(isAlive))
      yield* Scope.close(scope, Exit.void)
      assert.deepStrictEqual(pids.filter(isAlive), [])
    })
  )
})
