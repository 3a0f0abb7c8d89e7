/**
 * Follows the tutorial as a reader would: saves its files in an empty folder, and runs each command in a process of its own.
 */
import assert from "node:assert/strict"
import { execFile } from "node:child_process"
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { root } from "../install/packages.ts"

export const page = ["tutorial", "tutorial-agent", "tutorial-log"]
  .map((name) => readFileSync(join(root, `docs/${name}.md`), "utf8"))
  .join("")
const approvalsBegin = page.indexOf("\n## Wait for an approval\n")
assert.notEqual(approvalsBegin, -1)
/** The part in which a payment needs no approval yet. */
export const firstPart = page.slice(0, approvalsBegin)
const walkthrough = page.slice(approvalsBegin)

export const wordsOf = (line: string) => [...line.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word)

/** Saves the files inside this package, so that they can import the others. Makes the text's edits to `tools.ts`. `node` runs a command there. */
export const save = (name: string, variables: Record<string, string> = {}, text: string = page) => {
  const folder = join(root, "packages/integration/.cache", name)
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  copyFileSync(join(root, "docs/hotel.ts"), join(folder, "hotel.ts"))
  for (const [, name, code] of text.matchAll(/^```ts file=(\S+)\n([\s\S]*?)^```/gm))
    writeFileSync(join(folder, name!), code!)
  const tools = join(folder, "tools.ts")
  for (const [, line, added] of text.matchAll(/^```diff\n (.*\n)\+(.*\n)```/gm))
    writeFileSync(tools, readFileSync(tools, "utf8").replace(line!, line! + added!))
  const env = { ...process.env, NO_COLOR: "1", FORCE_COLOR: "0", ...variables }
  const node = async (...args: ReadonlyArray<string>) =>
    (await promisify(execFile)(process.execPath, ["--conditions=@toolscope/source", ...args], { cwd: folder, env }))
      .stdout
  return { folder, node }
}

/** Each command prints what the text shows, and a fresh hotel gets one payment for each booking in `paid`. */
export const follow = async (
  { folder, node }: ReturnType<typeof save>,
  text: string = walkthrough,
  paid: ReadonlyArray<string> = ["B1"]
): Promise<void> => {
  const books = join(folder, "hotel.json")
  rmSync(books, { force: true })
  const commands = [...text.matchAll(/^\$ node (.*)\n((?:[^$`].*\n)*)/gm)]
  assert.equal(commands.length, text.match(/^\$ /gm)?.length)
  for (const [, line, output] of commands) {
    const printed = node(...wordsOf(line!))
    if (line!.endsWith("--crash")) await assert.rejects(printed, { code: 1, stdout: output })
    else assert.equal(await printed, output)
  }
  assert.deepEqual(Object.values(JSON.parse(readFileSync(books, "utf8")).payments), paid)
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
  if (!/tool_call_id|tool_use_id/.test(last)) return ["search", { city: "Oslo", toolscope_policy: null }]
  if (last.includes("Denied")) return "I could not confirm your trip."
  if (last.includes("Plaza")) return ["book", { hotel: "Plaza", toolscope_policy: null }]
  const booking = /booking\W+(B\d+)/.exec(last)?.[1]
  return booking === undefined
    ? "Your room in the Plaza is booked and paid."
    : ["pay", { booking, euros: 80, toolscope_policy: null }]
}
