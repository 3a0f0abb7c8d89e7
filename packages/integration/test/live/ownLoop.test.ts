/**
 * Real processes serve one conversation, and one is killed while the bank has its payment.
 */
import { afterAll, assert, expect, it, onTestFinished } from "@effect/vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { createInterface } from "node:readline"
import type { Readable } from "node:stream"
import { folder, toolscope } from "../../../cli/test/command.ts"
import { startPostgres } from "../../../durable/test/postgres.ts"

const server = await startPostgres()
afterAll(() => server[Symbol.asyncDispose]())

const startTwo = async (entry: "route" | "script", log: string) => {
  const ledger: Array<string> = []
  const bank = createServer(({ url }, response) => {
    const isFirst = !ledger.includes(url!)
    ledger.push(url!)
    if (url === "/fatal" && isFirst) first.child.kill("SIGKILL")
    else response.end("paid")
  })
  await once(bank.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void bank.close())
  const address = `http://127.0.0.1:${(bank.address() as AddressInfo).port}`
  const start = () => {
    const args = ["--conditions=@toolscope/source", `${import.meta.dirname}/ownLoopProcess.ts`, entry, log, address]
    const child = spawn(process.execPath, args, { stdio: ["pipe", "ignore", "ignore", "pipe"] })
    onTestFinished(() => void child.kill("SIGKILL"))
    const lines = createInterface(child.stdio[3] as Readable)[Symbol.asyncIterator]()
    const pay = async (order: string) => (child.stdin!.write(`${order}\n`), String((await lines.next()).value))
    return { child, pay }
  }
  const [first, second] = [start(), start()]
  return { first, ledger, second }
}

it("two routes on PostgreSQL pay each order once, and retention deletes their turns", async () => {
  const log = server.newDatabase()
  const { first, ledger, second } = await startTwo("route", log)
  assert.include(await first.pay("a"), "paid")
  assert.include(await second.pay("a"), "has already happened")
  await Promise.all([first.pay("fatal"), once(first.child, "exit")])
  assert.include(await second.pay("fatal"), "may already have happened")
  assert.include(await second.pay("b"), "paid")
  assert.deepStrictEqual(ledger, ["/a", "/fatal", "/b"])
  const retention = ["sessions", "delete", "--before", "2100-01-01", "--log", log]
  assert.include((await toolscope(retention)).stdout, "deleted 4 sessions")
  assert.include(await second.pay("fatal"), "may already have happened")
  // nobody has listed the inbox, so retention itself must find that the process is dead
  await expect
    .poll(async () => (await toolscope(retention)).stdout, { interval: 4_000, timeout: 60_000 })
    .toContain("spared 1 with an open inbox entry")
  assert.include(
    (await toolscope([...retention, "--no-keep-open"])).stdout,
    "deleted 1 session, with these inbox entries"
  )
}, 120_000)

it("a script continues its message after a kill, and pays once", async () => {
  using files = folder()
  const { first, ledger, second } = await startTwo("script", files.path("chats.db"))
  await Promise.all([first.pay("fatal"), once(first.child, "exit")])
  assert.match(await second.pay("fatal"), /"Suspended".*may have happened/)
  assert.deepStrictEqual(ledger, ["/fatal"])
}, 120_000)
