/**
 * An error keeps its structured content, short and without secrets.
 */
import { assert, it } from "@effect/vitest"
import * as Result from "effect/Result"
import { answered, listen } from "../src/internal/catalog/origins.ts"
import { Secrets } from "../src/internal/config/secrets.ts"
import { answerOf } from "../src/internal/server/answer.ts"

const PIN = 'ab"cd-hidden'
const server: any = { name: "vault", secrets: new Secrets({ command: "vault", env: { PIN } }) }

/** Returns the added text, which is the same in the error and for the host of a gateway. */
const detailsOf = (structuredContent: any, text = "Refused"): string | undefined => {
  const result = { isError: true, content: [{ type: "text" as const, text }], structuredContent }
  const error: any = Result.merge(Result.try(() => answerOf(server, { name: "open" } as any, result)))
  let forHost: any
  const stop = listen("run", { answered: ({ content }) => (forHost = content), asking: () => {} })
  answered("run", "/", server, result)
  stop()
  assert.deepStrictEqual([error.message, error.content ?? result.content], [text, forHost])
  return forHost[1]?.text
}

it("keeps the values that its text lacks", () => {
  const details = { page: "https://vault.example/unlock?id=7", nextPageToken: "b", maxTokens: 5, needsPassword: true }
  assert.strictEqual(detailsOf(details), JSON.stringify(details))
})

it("keeps a sentence about a secret", () => {
  const details = { why: "invalid token: expired", hint: "the password is too short", pwd: "/srv" }
  assert.strictEqual(detailsOf(details), JSON.stringify(details))
})

it("does not repeat its text", () => {
  assert.isUndefined(detailsOf({ error: "Refused" }))
  assert.isUndefined(detailsOf({ code: 5 }, '{ "code": 5 }'))
})

it.each([
  { sent: JSON.stringify({ pin: PIN }) },
  { [PIN]: 1 },
  { headers: { Authorization: "Basic hidden", "set-cookie": ["id=hidden"], "X-Api-Key": "hidden" } },
  { GITHUB_TOKEN: "hidden", clientSecret: { value: "hidden" } },
  { body: JSON.stringify({ password: 'a "hidden" one' }) },
  { command: "PGPASSWORD=hidden psql postgres://app:hidden@db; curl -H 'Authorization: Bearer hidden'" },
  { command: "login --password hidden; curl -H 'X-Api-Key: hidden'" },
  { yaml: "password: hidden", python: "{'password': 'hidden'}", toml: 'password = "hidden"' },
  { password_confirmation: "hidden", odbc: "Server=db;Pwd=hidden" },
  { env: [{ name: "DB_PASSWORD", value: "hidden" }] },
  { input: `${"x".repeat(1_983)}${PIN}` }
])("shows no secret (%#)", (details) => assert.notMatch(detailsOf(details)!, /hidden|ab\\/))

it("cuts long content", () => {
  assert.match(detailsOf({ page: "/unlock", rows: Array(9_000).fill(1) })!, /^(?=\{"page":"\/unlock").{1999}…$/)
})

it("masks the secrets of an error without text, whose message is its structured content", () => {
  const result = { isError: true, content: [], structuredContent: { reason: "refused", password: "word", note: PIN } }
  const { message }: any = Result.merge(Result.try(() => answerOf(server, { name: "open" } as any, result)))
  assert.include(message, '"reason":"refused"')
  assert.notMatch(message, /"word"|hidden/)
})

it.each([
  [{ token: "USDC" }, true],
  [{ token: "abc123" }, false],
  [{ token: "QWERTYUIOP" }, false],
  [{ password: "USDC" }, false],
  [{ accessToken: "USDC" }, false]
])("an error without text keeps %j: %s", (structuredContent, isKept) => {
  const result = { isError: true, content: [], structuredContent }
  const { message }: any = Result.merge(Result.try(() => answerOf(server, { name: "open" } as any, result)))
  assert.strictEqual(message === JSON.stringify(structuredContent), isKept)
})
