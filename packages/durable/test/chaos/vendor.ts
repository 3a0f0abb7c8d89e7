/**
 * The outside world: a service that acts, undoes and remembers, whatever becomes of its clients.
 */
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

/**
 * What the tools with a probe declare, in milliseconds. A process that freezes while it sends can deliver at any time, so only the service can make
 * this true: it refuses a request that was already this old when a probe did not find it.
 */
export const landsWithin = 100

export interface Entry {
  /** `told`: what the program learned of a fan-out. `late`: a change that was refused for its age. */
  readonly op: "act" | "undo" | "told" | "up" | "late"
  readonly key: string
  readonly detail: string
}

export interface Vendor {
  readonly url: string
  /** In the order in which the requests came, by session. */
  readonly ledger: ReadonlyMap<string, ReadonlyArray<Entry>>
  /** Calls back when a process of this session begins to work. */
  readonly onUp: Map<string, () => void>
  readonly [Symbol.asyncDispose]: () => Promise<void>
}

export const startVendor = async (): Promise<Vendor> => {
  const ledger = new Map<string, Array<Entry>>()
  const onUp = new Map<string, () => void>()
  const missedAt = new Map<string, number>()
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url!, "http://vendor")
    const [, session = "", op = ""] = pathname.split("/")
    const entries = ledger.get(session) ?? []
    ledger.set(session, entries)
    const key = searchParams.get("key") ?? ""
    if (op === "probe") {
      const isThere = entries.some((entry) => entry.op === "act" && entry.key === key)
      if (!isThere) missedAt.set(key, Date.now())
      response.end(String(isThere))
      return
    }
    if (op === "act" && Number(searchParams.get("begun")) + landsWithin <= (missedAt.get(key) ?? 0)) {
      entries.push({ op: "late", key, detail: "" })
      response.end("false")
      return
    }
    entries.push({ op: op as Entry["op"], key, detail: searchParams.get("detail") ?? "" })
    if (op === "up") onUp.get(session)?.()
    // the client may die between the change and its answer
    setTimeout(() => response.end("true"), Number(searchParams.get("millis") ?? 0))
  })
  server.listen(0, "127.0.0.1")
  await once(server, "listening")
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    ledger,
    onUp,
    [Symbol.asyncDispose]: async () => {
      server.closeAllConnections()
      server.close()
      await once(server, "close")
    }
  }
}
