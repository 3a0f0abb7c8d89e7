/**
 * A hotel, a bank and a mailer behind one HTTP server. They fail at random, and keep the ledger that judges the run.
 */
import { once } from "node:events"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { setTimeout } from "node:timers/promises"

export const services = ["hotel", "bank", "mailer"] as const
export type Service = (typeof services)[number]

/** The services drop a request that is older. Otherwise a frozen runner could write after a probe's "no". */
export const landsWithinMillis = 2_000

export interface Write {
  readonly service: Service
  readonly order: number
  readonly requestId: string
  readonly receipt: string
  /** The receipt of the previous write, which this request has named. */
  readonly after: string
  readonly at: number
  isCancelled: boolean
}

export interface Shop extends Disposable {
  readonly url: string
  readonly ledger: ReadonlyArray<Write>
  /** The services that answer every request with 503 now, probes and undos too. */
  readonly down: Set<Service>
  /** How many requests have met each fault. */
  readonly faults: Readonly<Record<string, number>>
  readonly find: (requestId: string | undefined) => Write | undefined
}

/** A status, with a receipt or without. `reset` ends the connection at once, and `silence` only long after the tool's timeout. */
type Reply = readonly [status: number, receipt?: string] | "reset" | "silence"

/** Each fault gets a function that makes the write, and returns its receipt. */
const faultsOfWrites: Readonly<Record<string, (write: () => string) => Reply>> = {
  "429": () => [429],
  "504 without a write": () => [504],
  "504 after the write": (write) => (write(), [504]),
  "504 before a late write": (write) => (globalThis.setTimeout(write, 300), [504]),
  "reset after the write": (write) => (write(), "reset"),
  "silence after the write": (write) => (write(), "silence")
}
const faultRate = 0.2

/** With `hasBlindProbes`, a probe never finds a write. */
export const startShop = async (hasBlindProbes: boolean): Promise<Shop> => {
  const ledger: Array<Write> = []
  const down = new Set<Service>()
  const faults: Record<string, number> = {}
  const countFault = (name: string): void => void (faults[name] = (faults[name] ?? 0) + 1)
  const find: Shop["find"] = (requestId) => ledger.find((write) => write.requestId === requestId)

  const replyTo = (action: string, query: URLSearchParams): Reply => {
    const service = query.get("service") as Service
    const requestId = String(query.get("requestId"))
    if (down.has(service)) return (countFault("outage"), [503])
    if (action === "/probe") return [200, hasBlindProbes ? "" : (find(requestId)?.receipt ?? "")]
    if (action === "/cancel") {
      for (const write of ledger) if (write.requestId === requestId) write.isCancelled = true
      return Math.random() < faultRate ? (countFault("reset after an undo"), "reset") : [200]
    }
    const isTooOld = () => Date.now() - Number(query.get("sentAt")) > landsWithinMillis
    const write = (): string => {
      const earlier = query.get("way") === "keyed" ? find(requestId) : undefined
      if (earlier !== undefined) return earlier.receipt
      if (isTooOld()) return ""
      const receipt = `${service}-${ledger.length}`
      const order = Number(query.get("order"))
      ledger.push({
        service,
        order,
        requestId,
        receipt,
        after: String(query.get("after")),
        at: Date.now(),
        isCancelled: false
      })
      return receipt
    }
    const all = Object.entries(faultsOfWrites)
    const [name, fault] = all[Math.floor((Math.random() / faultRate) * all.length)] ?? []
    if (name !== undefined && fault !== undefined) return (countFault(name), fault(write))
    const receipt = write()
    return receipt === "" ? (countFault("too old"), [504]) : [200, receipt]
  }

  const respond = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { pathname, searchParams } = new URL(String(request.url), "http://shop")
    // both pauses give a kill its chance: before the write, and between the write and its response
    await setTimeout(Math.random() * 200)
    const reply = replyTo(pathname, searchParams)
    await setTimeout(Math.random() * 200)
    if (reply === "silence") await setTimeout(8_000)
    if (typeof reply === "string") response.destroy()
    else response.writeHead(reply[0]).end(reply[1])
  }
  const server = createServer((request, response) => void respond(request, response))
  await once(server.listen(0, "127.0.0.1"), "listening")
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    ledger,
    down,
    faults,
    find,
    [Symbol.dispose]: () => server.close().closeAllConnections()
  }
}
