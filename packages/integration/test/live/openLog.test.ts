/**
 * `openLog` on a PostgreSQL server that demands a password.
 */
import { afterAll, afterEach, assert, it, vi } from "@effect/vitest"
import { call, contract, LogError, openLog, run, tool } from "@toolscope/promise"
import { writeFileSync } from "node:fs"
import { inspect } from "node:util"
import { startPostgres } from "../../../durable/test/postgres.ts"

const server = await startPostgres()
afterAll(() => server[Symbol.asyncDispose]())
afterEach(() => vi.unstubAllEnvs())

const { folder } = server
const password = "p@ss w%rd+&"
const admin = server.newDatabase()
const database = new URL(admin).pathname.slice(1)
server.query(admin, `CREATE ROLE app SUPERUSER LOGIN PASSWORD '${password}'`)
writeFileSync(`${folder}/data/pg_hba.conf`, "local all app scram-sha-256\nlocal all toolscope trust\n")
await server.kill()
await server.start()

const host = encodeURIComponent(folder)
const login = { PGUSER: "app", PGPASSWORD: password }

it.each<readonly [string, string, Record<string, string>]>([
  [
    "a URL that beats the environment",
    `postgres://app:${encodeURIComponent(password)}@${host}/${database}`,
    { PGUSER: "other", PGPASSWORD: "other", PGPORT: "1" }
  ],
  ["PGUSER and PGPASSWORD", `postgresql://${host}/${database}`, login],
  ["empty parameters", `postgres://${host}/${database}?user=&password=`, login],
  ["a user and a socket", `postgres://app@/${database}?host=${folder}`, { PGPASSWORD: password }],
  ["only the environment", "postgres://", { ...login, PGHOST: folder, PGDATABASE: database }]
])("stores a session, given %s", async (id, url, env) => {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  let payments = 0
  const pay = tool({ name: "pay", contract: contract.irreversible, execute: () => ++payments })
  for (let i = 0; i < 2; i++) {
    await using log = await openLog(url)
    assert.strictEqual((await run(call(pay), { session: { id, log } })).value, 1)
  }
  assert.include(server.query(admin, "SELECT id FROM toolscope_sessions"), id)
})

it("rejects a wrong password without showing it", async () => {
  vi.stubEnv("PGPASSWORD", "mistaken")
  const error = await openLog(`postgres://app@${host}/${database}`).catch((error: unknown) => error)
  assert.instanceOf(error, LogError)
  assert.include(error.message, "password authentication failed")
  assert.notInclude(inspect(error, { depth: null }), "mistaken")
})

it("does not show the password of a URL that lacks a slash", async () => {
  const error = await openLog("postgres:/app:mistaken@host/database").catch((error: unknown) => error)
  assert.notInclude(inspect(error, { depth: null }), "mistaken")
  assert.include(String(error), "postgres://")
})
