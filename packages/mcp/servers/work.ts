/**
 * `npm run outside mcp:work [-- PATTERN]`: runs each task of `tasks.ts` in each way of `ways.ts`, on fresh servers. Exits
 * with 1 if a task fails in a way in which it is not known to.
 */
import { once } from "node:events"
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { chromiumPath } from "../../trace/test/live/chromium.ts"
import { here, install } from "./install.ts"
import { listTasks, type Task } from "./tasks.ts"
import { type Entry, ways } from "./ways.ts"

install()

const page = `<form method="post" action="/book"><input id="city" name="city"><input id="nights" name="nights"><button id="book">Book</button></form>
<form method="post" action="/pay"><button id="pay">Pay</button></form>`

const orders: Array<string> = []
/** A payment is made at once, and answered only after Playwright has given up its click. */
const shop = createServer((request, response) => {
  void text(request).then((body) => {
    if (request.method === "POST") orders.push(`${request.url!} ${body}`)
    setTimeout(() => response.setHeader("content-type", "text/html").end(page), request.url === "/pay" ? 7_000 : 0)
  })
})
await once(shop.listen(0, "127.0.0.1").unref(), "listening")

const configure = ({ messages, timeout }: Task, folder: string): Record<string, Entry> => {
  const entry = (bin: string, ...args: Array<string>): Entry => ({
    command: process.execPath,
    args: [realpathSync(join(here, "node_modules/.bin", bin)), ...args],
    cwd: folder,
    ...(timeout !== undefined && { timeout })
  })
  const asRoot = process.getuid?.() === 0 ? ["--no-sandbox"] : []
  const all = {
    files: entry("mcp-server-filesystem", folder),
    memory: { ...entry("mcp-server-memory"), env: { MEMORY_FILE_PATH: join(folder, "memory.jsonl") } },
    shell: entry("mcp-server-commands"),
    browser: entry("playwright-mcp", "--headless", "--isolated", "--executable-path", chromiumPath(), ...asRoot)
  }
  const calls = messages.flatMap(({ turns }) => turns.flat())
  return Object.fromEntries(Object.entries(all).filter(([name]) => calls.some(({ call }) => call.startsWith(name))))
}

const tasksIn = (folder: string): ReadonlyArray<Task> => {
  const path = (file: string): string => join(folder, file)
  const read = (file: string): string => (existsSync(path(file)) ? readFileSync(path(file), "utf8") : "")
  return listTasks({ orders, path, read, shop: `http://127.0.0.1:${(shop.address() as AddressInfo).port}` })
}

for (const [index, { failsIn = [], name }] of tasksIn("").entries()) {
  if (!new RegExp(process.argv[2] ?? "").test(name)) continue
  const cells: Array<string> = []
  for (const [way, play] of Object.entries(ways)) {
    const folder = realpathSync(mkdtempSync(join(tmpdir(), "toolscope-work-")))
    const task = tasksIn(folder)[index]!
    orders.length = 0
    const results = await play(configure(task, folder), task.messages, folder)
    const isDone = task.isDone()
    rmSync(folder, { recursive: true })
    cells.push(`${way} ${isDone ? "yes" : "no "}`)
    if (isDone || failsIn.includes(way)) continue
    process.exitCode = 1
    for (const result of results) console.error(`  ${way} read: ${JSON.stringify(result).slice(0, 400)}`)
  }
  console.log(`${cells.join("  ")}  ${name}`)
}
