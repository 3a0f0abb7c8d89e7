/**
 * `npm run coder`, with a model on a loopback endpoint and a user on its standard input.
 */
import { assert, it } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { globSync, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { fileURLToPath } from "node:url"
import { onTestFinished, vi } from "vitest"

const clone = fileURLToPath(new URL("../../../..", import.meta.url))

/** The model asks for `commands` in its first response, and then answers. The user works in `home`. */
const start = async (commands: ReadonlyArray<string>, args = ["shop"], variables: NodeJS.ProcessEnv = {}) => {
  const home = realpathSync(mkdtempSync(join(tmpdir(), "coder-")))
  mkdirSync(join(home, "shop"))
  const tool_calls = commands.map((command, index) => {
    return {
      index,
      id: `c${index}`,
      type: "function",
      function: { name: "shell", arguments: JSON.stringify({ command }) }
    }
  })
  const choices = [{ delta: { tool_calls }, finish_reason: "tool_calls" }]
  const server = createServer((request, response) => {
    const choice = choices.shift() ?? { delta: { content: "Done." }, finish_reason: "stop" }
    const chunk = { id: "r", created: 1, model: "m", choices: [{ index: 0, ...choice }] }
    request.resume()
    response.writeHead(200, { "content-type": "text/event-stream" })
    response.end(`data: ${JSON.stringify(chunk)}\n\ndata: [DONE]\n\n`)
  })
  await once(server.listen(0, "127.0.0.1"), "listening")

  const OPENAI_BASE_URL = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`
  const env = { PATH: process.env.PATH, HOME: home, OPENAI_MODEL: "m", OPENAI_BASE_URL, ...variables }
  const npmArgs = ["run", "--silent", "--no-update-notifier", "--prefix", clone, "coder", "--", ...args]
  const app = spawn("npm", npmArgs, { cwd: home, env })
  const exited = once(app, "close")
  onTestFinished(async () => {
    app.stdin.end()
    await exited
    server.close()
    rmSync(home, { recursive: true })
  })
  let screen = ""
  app.stdout.setEncoding("utf8").on("data", (output: string) => (screen += output))
  return {
    home,
    exited,
    errors: text(app.stderr),
    screen: () => screen,
    files: () => readdirSync(join(home, "shop")),
    type: (line: string) => app.stdin.write(`${line}\n`),
    see: (expected: string) => vi.waitFor(() => assert.include(screen, expected), 30_000)
  }
}

it("asks one question at a time, and takes yes and Y for the command that it shows", async () => {
  const { files, screen, see, type } = await start(["touch a", "touch b", "touch c"])
  type("Make the files")
  await see("[waiting for your answer]")
  assert.deepStrictEqual(screen().match(/.*\nAllow\?/g), ["shell touch a\nAllow?"])
  type("yes")
  await see("touch b\nAllow?")
  type(" Y")
  await see("touch c\nAllow?")
  type("No")
  await see("[Answered]")
  assert.deepStrictEqual(files(), ["a", "b"])
})

it("shows a command's control characters, and asks nothing about the commands behind a denied one", async () => {
  const { files, screen, see, type } = await start(["touch a #\rls", "touch b"])
  type("Make the files")
  await see("[waiting for your answer]")
  type("n")
  await see("[Answered]")
  assert.deepStrictEqual(screen().match(/.*\nAllow\?/g), ["shell touch a #%0Dls\nAllow?"])
  assert.deepStrictEqual(files(), [])
})

it("greets with the folder, keeps its log elsewhere, and gives commands the user's PATH", async () => {
  const { files, home, see, type } = await start(['echo "path=$PATH."'])
  await see(`Working in ${join(home, "shop")}\n`)
  await see("Ctrl-D")
  type("Show the path")
  await see("Allow?")
  type("y")
  await see(`path=${process.env.PATH}.`)
  assert.lengthOf(globSync(".local/state/toolscope-coder/*.db", { cwd: home }), 1)
  assert.deepStrictEqual(files(), [])
})

it.each([
  ["no folder", [], {}, /^Name the project's folder.*\n$/],
  ["a wrong folder", ["shpo"], {}, /^There is no folder .*shpo\.\n$/],
  ["no model", ["shop"], { OPENAI_MODEL: "" }, /^Set OPENAI_MODEL.*\n$/],
  ["no key and no server", ["shop"], { OPENAI_BASE_URL: "" }, /^Set OPENAI_API_KEY.*\n$/]
])("a start with %s ends with one sentence", async (_, args, variables, sentence) => {
  const { errors, exited } = await start([], args, variables)
  assert.match(await errors, sentence)
  assert.strictEqual((await exited)[0], 1)
})
