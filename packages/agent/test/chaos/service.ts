/**
 * A service that declines, loses requests and answers, and fails to undo. Its own ledger says what has really happened.
 */
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

export interface Sent {
  readonly tool: string
  readonly order: string
  readonly key: string
}

export interface Change extends Sent {
  isUndone: boolean
}

export const startService = async (random: () => number) => {
  const ledger: Array<Change> = []
  const faults = { declined: 0, lostRequests: 0, lostAnswers: 0, failedUndos: 0, failedProbes: 0 }
  /** Every request for a change, and every approval of a user by the id of its question. */
  const [requests, yeses] = [new Array<Sent>(), new Map<string, Sent>()]
  const undos: Array<Omit<Sent, "tool">> = []
  const service = { ledger, requests, undos, yeses, faults, isHealthy: false, isOpen: true }
  const strikes = (fault: keyof typeof faults, share: number) =>
    !service.isHealthy && random() < share && ++faults[fault] > 0
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url!, "http://localhost")
    const { key, order, tool } = Object.fromEntries(searchParams) as Record<keyof Sent, string>
    const made = ledger.filter((change) => change.key === key)
    const answer = (status: number, body: unknown = null) => void response.writeHead(status).end(JSON.stringify(body))
    if (pathname === "/open") return answer(200, service.isOpen)
    if (pathname === "/probe")
      return strikes("failedProbes", 0.6)
        ? answer(503)
        : answer(
            200,
            made.some(({ isUndone }) => !isUndone)
          )
    if (pathname === "/undo") {
      undos.push({ order, key })
      if (strikes("failedUndos", 0.5)) return answer(503)
      for (const change of made) change.isUndone = true
      return answer(200)
    }
    if (pathname === "/yes") return answer(200, yeses.set(key, { tool, order, key }).size)
    requests.push({ tool, order, key })
    if (made.length === 0 && strikes("declined", 0.1)) return answer(402)
    if (strikes("lostRequests", 0.2)) return void request.socket.destroy()
    // only this tool's endpoint recognises a key
    if (tool !== "refund" || made.length === 0) ledger.push({ tool, order, key, isUndone: false })
    if (strikes("lostAnswers", 0.4)) return random() < 0.5 ? answer(502) : void request.socket.destroy()
    setTimeout(answer, 40 * random(), 200)
  })
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return Object.assign(service, { url, [Symbol.dispose]: () => server.close().closeAllConnections() })
}
