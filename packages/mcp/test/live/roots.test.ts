/**
 * The official filesystem server judges which roots have reached it.
 */
/* eslint-disable @typescript-eslint/no-deprecated -- hosts still offer roots */
import { assert, describe, it } from "@effect/vitest"
import { Client, InMemoryTransport } from "@modelcontextprotocol/client"
import { type Config, Gateway, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import { mkdirSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join } from "node:path"
import { pathToFileURL } from "node:url"
import { serve } from "../../conformance/loopback.ts"
import { newer } from "../../conformance/upstream.ts"
import { getsRoots } from "../../src/internal/server/roots.ts"
import { config, folder } from "../support.ts"

const here = import.meta.dirname
const above = dirname(here)

const official = (name: string, ...args: ReadonlyArray<string>) => ({
  command: process.execPath,
  args: [createRequire(import.meta.url).resolve(`@modelcontextprotocol/server-${name}/dist/index.js`), ...args]
})

const connect = Effect.fnUntraced(function* (up: Config.Server, mode: "auto" | "legacy") {
  const servers = yield* McpTools.open(config({ up }), { unusable: "retry" })
  const [ours, theirs] = InMemoryTransport.createLinkedPair()
  yield* Gateway.serve(ours, { tools: [], servers })
  const capabilities = { roots: { listChanged: true } }
  const host = new Client({ name: "host", version: "1" }, { capabilities, versionNegotiation: { mode } })
  let root = here
  host.setRequestHandler("roots/list", () => ({ roots: [{ uri: pathToFileURL(root).href }] }))
  yield* Effect.acquireRelease(
    Effect.promise(() => host.connect(theirs)),
    () => Effect.promise(() => host.close())
  )
  const call = (name: string) =>
    Effect.promise(async () =>
      String(Object((await host.callTool({ name: `up__${name}`, arguments: {} })).content[0]).text)
    )
  const moveTo = (folder: string) =>
    Effect.promise(async () => {
      root = folder
      if (mode === "legacy") await host.sendRootsListChanged()
    })
  return { call, moveTo, allowed: Effect.map(call("list_allowed_directories"), (text) => text.split("\n").at(-1)) }
})

describe.each(["legacy", "auto"] as const)("a host that negotiates as %s", (mode) => {
  it.live("gives its roots, and their changes, to the filesystem server", () =>
    Effect.gen(function* () {
      const { allowed, moveTo } = yield* connect(official("filesystem"), mode)
      // a busy machine may take longer to apply them than the gateway waits
      const awaitFolder = (folder: string) => Effect.repeat(allowed, { until: (now) => now === folder, times: 500 })
      assert.strictEqual(yield* awaitFolder(here), here)
      yield* moveTo(above)
      assert.strictEqual(yield* awaitFolder(above), above)
    })
  )

  it.live("gives them to a remote server only if its entry asks for them", () =>
    Effect.gen(function* () {
      const { url } = yield* Effect.acquireRelease(
        Effect.promise(() => serve(newer())),
        ({ close }) => Effect.sync(close)
      )
      const ask = (up: Config.Server) =>
        Effect.flatMap(connect(up, mode), ({ call }) => call("test_input_required_result_list_roots"))
      assert.include(yield* ask({ url }), "does not support roots")
      assert.include(yield* ask({ url, toolscope: { roots: true } }), pathToFileURL(here).href)
    })
  )
})

it.live("leaves a server the folders in its arguments", () =>
  Effect.gen(function* () {
    const { allowed } = yield* connect(official("filesystem", above), "legacy")
    assert.strictEqual(yield* allowed, above)
  })
)

it("gives roots to a server whose script has a space in its path, but not beside a folder", () => {
  const spaced = join(folder, "my servers")
  const script = join(spaced, "main.js")
  mkdirSync(spaced)
  writeFileSync(script, "")
  const gets = (...args: ReadonlyArray<string>) => getsRoots({ command: "node", args })
  assert.deepStrictEqual([gets(script), gets(`--import=${script}`), gets("-c", `node '${script}'`)], [true, true, true])
  assert.deepStrictEqual([gets(script, spaced), gets("-c", `node '${script}' '${spaced}'`)], [false, false])
})

it.live("leaves out a tool that runs only as a task", () =>
  Effect.gen(function* () {
    const servers = yield* McpTools.open(config({ up: official("everything") }))
    assert.deepStrictEqual(
      servers.leftOut.map(({ name }) => name),
      ["simulate-research-query"]
    )
    assert.notInclude((yield* servers.tools).map(({ name }) => name).join(), "research")
  })
)
