/**
 * A real HTTP service whose ledger judges the sweeps. Each run opens an account of its own.
 */
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { gzipSync } from "node:zlib"
import { afterAll } from "vitest"

export interface Account {
  readonly url: string
  /** The last segment of each POST. A known `Idempotency-Key` adds nothing. */
  readonly entries: Array<string>
}

export const serveBank = async (): Promise<() => Account> => {
  const accounts: Array<Account> = []
  const keys = new Set<string>()
  const server = createServer(({ headers, method, url = "" }, response) => {
    const [, account, what = ""] = url.split(/[/?]/)
    const { entries } = accounts[Number(account)]!
    if (what === "silent") return
    setTimeout(() => {
      const key = `${url} ${String(headers["idempotency-key"] ?? crypto.randomUUID())}`
      if (method === "POST" && !keys.has(key)) entries.push(what)
      keys.add(key)
      const body = JSON.stringify({ entries })
      if (what === "zipped") response.setHeader("content-encoding", "gzip")
      response.flushHeaders()
      const end = () => response.end(what === "zipped" ? gzipSync(body.padEnd(5_000_000)) : body)
      setTimeout(end, what === "lateBody" ? 120 : 3)
    }, 5)
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  afterAll(() => server.close().closeAllConnections())
  const { port } = server.address() as AddressInfo
  return () => {
    const account = { url: `http://127.0.0.1:${port}/${accounts.length}`, entries: [] }
    accounts.push(account)
    return account
  }
}
