/**
 * Follows the walkthrough as a reader would: saves its files in an empty folder, and runs each of its commands in a process of its own.
 */
import assert from "node:assert/strict"
import { execFile } from "node:child_process"
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { root } from "./programs.ts"

export const page = readFileSync(join(root, "docs/start/walkthrough.md"), "utf8")

export const wordsOf = (line: string) => [...line.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word)

/** Saves the files inside this package, so that they can import the others. `node` runs a command there. */
export const save = (name: string, variables: Record<string, string> = {}) => {
  const folder = join(root, "packages/examples/.cache", name)
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  for (const [, name, code] of page.matchAll(/^```ts file=(\S+)\n([\s\S]*?)^```/gm))
    writeFileSync(join(folder, name!), code!)
  const env = { ...process.env, NO_COLOR: "1", FORCE_COLOR: "0", ...variables }
  const node = async (...args: ReadonlyArray<string>) =>
    (await promisify(execFile)(process.execPath, ["--conditions=@toolscope/source", ...args], { cwd: folder, env }))
      .stdout
  return { folder, node }
}

/** Each command prints what the page shows, and one refund is paid. */
export const follow = async ({ folder, node }: ReturnType<typeof save>): Promise<void> => {
  const commands = [...page.matchAll(/^\$ node (.*)\n((?:[^$`].*\n)*)/gm)]
  assert.equal(commands.length, 5)
  for (const [, line, output] of commands) assert.equal(await node(...wordsOf(line!)), output)
  assert.deepEqual(Object.values(JSON.parse(readFileSync(join(folder, "refunds.json"), "utf8"))), [80])
}

/** Follows the page with one of its files for a real model, whose server is at `url`. */
export const followWith = (server: "Anthropic" | "llama.cpp", url: string): Promise<void> => {
  const saved = save(`walkthrough-${server}`, { ANTHROPIC_BASE_URL: url, ANTHROPIC_API_KEY: "key" })
  const [, code] = /^```ts\n([\s\S]*?)^```/m.exec(page.slice(page.indexOf(`For ${server},`)))!
  writeFileSync(join(saved.folder, "model.ts"), code!.replace("http://localhost:8080/v1", url))
  return follow(saved)
}

/** The answer of the page's model to the last message of a request, in any API: a text, or a call. */
export const answerTo = (message: unknown): string | readonly [name: string, params: object] => {
  const last = JSON.stringify(message)
  if (!/tool_call_id|tool_use_id/.test(last)) return ["look_up", { order: "1042", toolscope_policy: null }]
  if (last.includes("teapot")) return ["refund", { order: "1042", euros: 80, toolscope_policy: null }]
  return last.includes("Denied")
    ? "I am sorry, I cannot refund this order."
    : "I have refunded 80 euros for your teapot."
}
