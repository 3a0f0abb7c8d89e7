/**
 * Credentials in successful results, and exclusions that would exclude nothing.
 */
import { assert, it } from "@effect/vitest"
import { Fanout } from "@toolscope/core"
import { McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { fileURLToPath } from "node:url"
import { Secrets } from "../../src/internal/config/secrets.ts"
import { config, errorOf, reportOf } from "../support.ts"

const notes = { command: process.execPath, args: [fileURLToPath(new URL("../fixtures/notes.ts", import.meta.url))] }
const key = "made-up-4f9a1c77e2b04d58"

it.live("masks a key in a successful result, and does not let the mask overwrite it", () =>
  Effect.gen(function* () {
    const tools = yield* McpTools.connect(config({ s: { ...notes, env: { API_KEY: key, REGION: "northern-europe" } } }))
    const { value: text } = yield* reportOf(tools, { call: "s__read_note" })
    assert.strictEqual(text, "key=[redacted env.API_KEY] region=northern-europe")
    const refused = yield* reportOf(tools, { call: "s__write_note", params: { text: `${text as string}!` } })
    assert.include(errorOf(refused)!.message, "only stands for a secret")
    assert.strictEqual((yield* reportOf(tools, { call: "s__read_note" })).value, text)
    assert.strictEqual(
      (yield* reportOf(tools, { call: "s__write_note", params: { text: "[redacted]" } })).value,
      "[redacted]"
    )
  })
)

it.each([
  { command: "x", env: { DATABASE_URL: `postgres://app:${key}@db/shop` } },
  { command: "x", env: { PROJECT_KEY: key } },
  { command: "x", env: { SLACK_TOKEN_USER: key } },
  { command: "x", args: ["--api-key", key] },
  { command: "x", args: [`--token=${key}`] },
  { command: "x", args: ["--header", `Authorization: Bearer ${key}`] },
  { command: "x", env: { OPENAPI_MCP_HEADERS: JSON.stringify({ Authorization: `Bearer ${key}` }) } },
  { url: "https://a.example/mcp", headers: { Authorization: `Bearer ${key}` } },
  { url: `https://a.example/mcp?api_key=${key}` },
  { url: `https://a.example/${key}/mcp` },
  { url: "https://a.example/mcp", headers: { Cookie: `theme=dark; session=${key}; lang=en` } },
  { url: "https://a.example/mcp", headers: { cookie: `_shop="${key}"` } },
  { command: "x", env: { SHOP_COOKIES: `a=${key};b=1` } },
  { command: "x", args: ["--header", `Cookie: sid=${key}; lang=en`] }
])("a result, its keys and an error lose the credential of %j", (server) => {
  const secrets = new Secrets(server)
  const result = secrets.redactResult([`it is ${key}`, { usage: { [key]: 3 } }])
  assert.notInclude(JSON.stringify([result, secrets.redactAnswer(`${key} has expired`), secrets.redact(key)]), key)
})

it("keys that get the same mask keep their values and their order", () => {
  const secrets = new Secrets({ url: "https://a.example/mcp" })
  for (const token of [key, `new-${key}`]) secrets.addToken(token)
  const result = { [key]: 1, plain: 2, [`new-${key}`]: 3 }
  for (const masked of [secrets.redactResult(result), secrets.redactTokens(result)])
    assert.strictEqual(JSON.stringify(masked), '{"[redacted token]":1,"plain":2,"[redacted token] 2":3}')
})

it("a result keeps folders, settings and plain words", () => {
  const env = { POSTGRES_PASSWORD: "postgres", TOKEN_FILE: "/etc/shop/token", PROJECT: "shop-2027" }
  const text = "postgres /etc/shop/token shop-2027 /home/ada/notes"
  assert.strictEqual(new Secrets({ command: "x", args: ["/home/ada/notes"], env }).redactResult(text), text)
})

it.each([
  ["PLATFORM2", { command: "x", env: { JIRA_PROJECT_KEY: "PLATFORM2" } }],
  ["acme-shop", { command: "x", args: ["--project-key", "acme-shop"] }],
  ["ada@acme.example", { command: "x", env: { AUTH_EMAIL: "ada@acme.example" } }],
  ["ada.lovelace", { command: "x", env: { BASIC_AUTH_USERNAME: "ada.lovelace" } }],
  ["/home/ada/key.json", { command: "x", env: { GOOGLE_APPLICATION_CREDENTIALS: "/home/ada/key.json" } }],
  ["/home/ada/notes", { command: "x", args: ["--no-auth", "/home/ada/notes"] }],
  ["10000000", { command: "x", env: { TOKEN_BUDGET: "10000000" } }],
  ["Europe/Berlin", { url: "https://a.example/mcp", headers: { Cookie: `zone=Europe/Berlin; session=${key}` } }],
  ["acme-shop-v2-2027", { url: "https://a.example/acme-shop-v2-2027/mcp" }]
])("a result keeps %s, which only stands beside a word for secrets", (text, server) =>
  assert.strictEqual(new Secrets(server).redactResult(text), text)
)

it.each(["XkQpLmZrTwVbNs", "/made/up+4f9a1c77e2b04d58"])("a result loses the password %s", (password) =>
  assert.notInclude(new Secrets({ command: "x", env: { DB_PASSWORD: password } }).redactResult(password), password)
)

it.live("refuses a name in excludeTools that the server does not have", () =>
  Effect.gen(function* () {
    const error = yield* Effect.flip(McpTools.connect(config({ s: { ...notes, excludeTools: ["writeNote"] } })))
    assert.match(error.message, /excludeTools\/writeNote: no such tool.*"write_note"/)
  })
)

it.live("does not offer an excluded tool that the server has renamed", () =>
  Effect.gen(function* () {
    const servers = yield* McpTools.open(config({ s: { ...notes, excludeTools: ["write_note"] } }))
    yield* reportOf(yield* servers.tools, { call: "s__rename" })
    const leftOut = yield* Effect.repeat(
      Effect.sync(() => servers.leftOut),
      { until: ({ length }) => length > 0, schedule: Schedule.spaced(20) }
    )
    assert.include(leftOut[0]!.why, "may be the excluded tool write_note")
    assert.sameMembers(
      (yield* servers.tools).map(({ name }) => name),
      ["s__read_note", "s__rename"]
    )
  })
)

it.live("a text that only looks like a mask is written", () =>
  Effect.gen(function* () {
    const tools = yield* McpTools.connect(config({ s: { ...notes, env: { API_KEY: key } } }))
    const text = "Logs show [redacted env.AN_EXAMPLE]"
    assert.strictEqual((yield* reportOf(tools, { call: "s__write_note", params: { text } })).value, text)
  })
)

it.live("a tool outside autoApprove does not run where nobody can be asked", () =>
  Effect.gen(function* () {
    const tools = yield* McpTools.connect(config({ s: { ...notes, autoApprove: ["read_note"] } }))
    const before = yield* reportOf(tools, { call: "s__read_note" })
    const write = tools.find(({ name }) => name === "s__write_note")!
    yield* Effect.flip(Fanout.call(write, { text: "wiped" } as never) as Effect.Effect<unknown, unknown>)
    assert.isString(before.value)
    assert.strictEqual((yield* reportOf(tools, { call: "s__read_note" })).value, before.value)
  })
)
