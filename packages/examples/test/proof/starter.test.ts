/**
 * A new user copies the starter into an empty folder, and runs the commands of its README.
 */
import { assert, beforeAll, it, onTestFinished } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { serve } from "../../../integration/test/providers/completions.ts"
import { root } from "../../../integration/test/install/packages.ts"
import { run, succeed } from "../../../integration/test/install/project.ts"
import { newFolder, shell } from "../../../integration/test/install/ways.ts"

const readme = readFileSync(join(root, "packages/examples/src/starter/README.md"), "utf8")
const [commands = "", message = "", writes = "", stop = ""] = readme.match(/(?<=^```\w+\n)[^`]+/gm)!
const [, install = "", test = "", start = ""] = /^([^]*)\n(.+)\n(.+)\n$/.exec(commands)!
const folder = newFolder()
const cwd = join(folder, /cd (\S+)/.exec(install)![1]!)

/** `end` presses Ctrl-C, and returns all that the server has printed beside its address. */
const startServer = async (variables: Record<string, string> = {}) => {
  const env = { PATH: process.env["PATH"], PORT: "0", npm_config_loglevel: "silent", ...variables }
  const server = spawn(start, { cwd, env, shell: true, detached: true })
  const closed = once(server, "close")
  let printed = ""
  const end = async (): Promise<string> => {
    if (!server.stdout.closed) process.kill(-server.pid!, "SIGINT")
    await closed
    return printed.replace(/.*Listening on .*\n/, "")
  }
  onTestFinished(async () => {
    await end()
  })
  const host = await new Promise<string>((resolve, reject) => {
    for (const stream of [server.stdout, server.stderr])
      stream.on("data", (chunk) => {
        printed += String(chunk)
        const found = /Listening on http:\/\/([\d.:]+)/.exec(printed)
        if (found !== null) resolve(found[1]!)
      })
    server.on("close", () => reject(new Error(printed)))
  })
  const send = (curl: string) => succeed("sh", ["-c", curl.replace("localhost:3000", `--fail ${host}`)], cwd)
  return { end, send }
}

beforeAll(() => shell(install.replaceAll("/PATH/TO/CLONE", `'${root}'`), folder))

it("its tests pass without a warning, and its types are right", async () => {
  const [{ all, isOk }] = await Promise.all([run("sh", ["-c", test], cwd), shell("npm run check", cwd)])
  assert.isTrue(isOk, all)
  assert.include(all, "pass 5")
  assert.notMatch(all, /warn/i)
})

it("it pays and mails once for a repeated message, and prints nothing else", async () => {
  const { end, send } = await startServer()
  assert.include(await send(message), "Done.")
  assert.include(await send(message), "Done.")
  await send(stop)
  assert.strictEqual(await end(), writes)
  await shell(/`(npx .*?)`/.exec(readme)![1]!, cwd)
})

it.live("a model behind an endpoint reads why a card was declined", () =>
  Effect.gen(function* () {
    const payment = '{"order":"8","card":"expired"}'
    let read: string | null | undefined
    const OPENAI_BASE_URL = yield* serve(({ messages }) => {
      read = messages.find(({ role }) => role === "tool")?.content
      return read === undefined ? { calls: [{ id: "1", name: "pay", arguments: payment }] } : { text: "Another card?" }
    })
    const { end, send } = yield* Effect.promise(() => startServer({ OPENAI_BASE_URL, LOG: "endpoint.db" }))
    assert.include(yield* Effect.promise(() => send(message)), "Another card?")
    assert.include(read, "The card has expired.")
    assert.strictEqual(yield* Effect.promise(end), `shop: POST /payments ${payment}\n`)
  })
)
