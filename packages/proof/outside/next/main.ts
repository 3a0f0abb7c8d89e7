/**
 * `npm run outside next`: installs the tarballs into a Next.js app, builds it, and uses it in Chromium. The route, the
 * configuration and the page at /manual are those of the manual, word for word, as are the serverless chats.
 */
import assert from "node:assert/strict"
import { execFileSync } from "node:child_process"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { launch } from "../../../trace/test/live/chromium.ts"
import { journey, serve, type Server } from "../../../examples/test/live/chatJourney.ts"
import { root } from "../../../integration/test/install/packages.ts"

const app = mkdtempSync(join(tmpdir(), "toolscope-next-"))
const env = {
  ...process.env,
  NEXT_TELEMETRY_DISABLED: "1",
  NO_COLOR: "1",
  DATABASE_URL: "function.db",
  CRON_SECRET: "secret"
}
const run = (cwd: string, command: string, ...args: ReadonlyArray<string>) =>
  execFileSync(command, args, { cwd, env, stdio: ["ignore", "inherit", "inherit"] })
const read = (path: string) => readFileSync(join(root, path), "utf8")

const manual = read("docs/chat.md")

/** The journey needs the demo's page and its slow tools, so those of the manual move to a folder of their own. */
const ofManual = Object.fromEntries(
  [...manual.matchAll(/^```tsx\n\/\/ (\S+)\n([\s\S]*?)^```/gm)].map(
    ([, path, code]) => [path!.replace(/^app\/(page|tools)\./, "app/manual/$1."), code!] as const
  )
)

const own = {
  "app/tools.ts": `import { toolsOf } from "./club"
export const tools = toolsOf("ledger.txt")`,
  "app/club.ts": read("packages/examples/src/chat/club.ts"),
  "app/model.ts": read("packages/examples/src/chat/model.ts"),
  "app/page.tsx": `import "./style.css"
export { Treasurer as default } from "./Treasurer"`,
  // the build checks the types of this page
  "app/own-loop/page.tsx": /^```tsx\n([\s\S]*?)^```/m.exec(read("docs/ai-sdk.md"))![1]!,
  "app/api/code/[[...path]]/route.ts": read("packages/proof/outside/next/codeRoute.ts"),
  "app/api/function/route.ts": `import { chats } from "../../chats"
export const POST = async (request: Request) =>
  chats.fetch(new Request("http://localhost/api/chat", { method: "POST", headers: request.headers, body: await request.text() }))`,
  "tsconfig.json": JSON.stringify({ compilerOptions: { strict: true, target: "ES2022" } })
}

const install = () => {
  run(root, process.execPath, "scripts/pack.mjs", join(app, "tarballs"))
  const { version } = JSON.parse(read("package.json")) as { readonly version: string }
  const examples = JSON.parse(read("packages/examples/package.json")) as Record<string, Record<string, string>>
  const pinned = { ...examples["dependencies"], ...examples["devDependencies"] }
  const others = ["@ai-sdk/react", "@types/react", "ai", "react", "react-dom", "zod"].map(
    (name) => `${name}@${pinned[name]}`
  )
  const ours = ["adapter", "agent", "ai-sdk", "code", "core", "durable", "mcp", "promise", "support"].map(
    (name) => `./tarballs/toolscope-${name}-${version}.tgz`
  )
  writeFileSync(join(app, "package.json"), JSON.stringify({ private: true, type: "module" }))
  run(
    app,
    "npm",
    "install",
    "--no-audit",
    "--no-fund",
    "next@16.5.3",
    "typescript@5.9.3",
    "@types/node@26.6.13",
    ...others,
    ...ours
  )
}

const next = join(app, "node_modules/next/dist/bin/next")

const build = () => {
  for (const name of ["Call.tsx", "Treasurer.tsx", "catchUp.ts", "outbox.ts", "server.ts", "style.css"])
    cpSync(join(root, "packages/examples/src/chat/page", name), join(app, "app", name))
  for (const [path, code] of Object.entries({ ...ofManual, ...own })) {
    mkdirSync(dirname(join(app, path)), { recursive: true })
    writeFileSync(join(app, path), code)
  }
  run(app, process.execPath, next, "build")
}

/** A program calls a tool of an MCP server, and a tool that needs an approval. */
const useCodeMode = async ({ url }: Server) => {
  const post = async (message: object) => {
    const body = JSON.stringify({ id: "code", message })
    const init = { method: "POST", headers: { "content-type": "application/json" }, body }
    return (await fetch(new URL("/api/code", url), init)).text()
  }
  const asked = await post({ id: "1", role: "user", parts: [{ type: "text", text: "Run" }] })
  const [answer, id] = ["messageId", "approvalId"].map((field) => new RegExp(`"${field}":"(.*?)"`).exec(asked)?.[1])
  assert.ok(id, asked)
  const parts = [{ type: "tool-double", state: "approval-responded", approval: { id, approved: true } }]
  assert.match(await post({ id: answer, role: "assistant", parts }), /The program returned 42 and listed ledger.txt/)
}

/** Sends SIGTERM while the model writes. Returns as much of the response as its client has read. */
const deployDuringAnswer = async (server: Server, path: string, id: string, client: "stays" | "leaves") => {
  const body = JSON.stringify({
    id,
    message: { id: "1", role: "user", parts: [{ type: "text", text: "Pay the hall" }] }
  })
  const response = await fetch(new URL(path, server.url), {
    method: "POST",
    headers: { "content-type": "application/json" },
    body
  })
  let text = ""
  let stopped: Promise<void> | undefined
  for await (const piece of response.body!.pipeThrough(new TextDecoderStream())) {
    text += piece
    if (!text.includes("booking")) continue
    if (client === "leaves") break
    stopped ??= server.stop()
  }
  await (stopped ?? server.stop())
  return text
}

const assertFinished = (log: string, id: string): void => {
  using database = new DatabaseSync(join(app, log))
  const events = database.prepare("SELECT body FROM toolscope_mail WHERE session LIKE ?").all(`${id}#events-%`)
  assert.match(JSON.stringify(events), /Suspended/)
}

const reopenInvoice = (): void => writeFileSync(join(app, "ledger.txt"), "")

const kills: Array<Server["kill"]> = []
try {
  const route = ofManual["app/api/chat/[[...path]]/route.ts"]!
  assert.ok(route.trimEnd().split("\n").length <= 25, "the back end fits in 25 lines")
  install()
  build()
  await using browser = await launch()
  const page = await browser.newPage()
  const files = join(root, "node_modules/@modelcontextprotocol/server-filesystem/dist/index.js")
  const start = (port: string, more = {}) =>
    serve([next, "start", "--hostname", "127.0.0.1", "--port", port], kills, {
      cwd: app,
      env: { ...env, FILES_SERVER: files, ...more }
    })
  await (await journey(page, start, join(app, "ledger.txt"))).kill()

  // the manual's page pays the same invoice, which `once` would remember
  for (const ending of ["", "-wal", "-shm"]) rmSync(join(app, `chats.db${ending}`), { force: true })
  reopenInvoice()
  const server = await start("0")
  await page.goto(new URL("/manual", server.url).href, { waitUntil: "networkidle" })
  await page.getByRole("textbox").fill("Pay the hall")
  await page.keyboard.press("Enter")
  await page.getByRole("button", { name: "Approve" }).click()
  await page.getByText("The hall is paid.").waitFor()

  await useCodeMode(server)

  reopenInvoice()
  const whole = await deployDuringAnswer(server, "/api/chat", "open", "stays")
  assert.match(whole, /tool-approval-request.*"finish".*\[DONE\]/s)
  await deployDuringAnswer(await start("0", { NEXT_MANUAL_SIG_HANDLE: "true" }), "/api/chat", "left", "leaves")
  assertFinished("chats.db", "left")

  // only `after` keeps this server alive
  const last = await start("0")
  const cron = await fetch(new URL("/api/cron", last.url), { headers: { authorization: "Bearer secret" } })
  assert.deepEqual(await cron.json(), { isDone: true })
  await deployDuringAnswer(last, "/api/function", "left", "leaves")
  assertFinished("function.db", "left")
  console.log(
    "The Next.js build survived a reload, two kills, a regeneration and three deploys, paid once, and ran a program."
  )
} finally {
  await Promise.all(kills.map((kill) => kill()))
  if (process.argv.includes("--keep")) console.log(`The app is in ${app}`)
  else rmSync(app, { recursive: true, force: true })
}
