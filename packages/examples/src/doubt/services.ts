/**
 * A bank and a hotel behind one local HTTP server. Their own counts say what has really happened.
 */
import { once } from "node:events"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"

export interface Services extends Disposable {
  readonly url: string
  readonly world: { readonly refunds: number; readonly bookings: number }
}

export const startServices = async (say: (who: string, text: string) => void): Promise<Services> => {
  const world = { refunds: 0, bookings: 0, cancellations: 0 }
  const routes: Record<string, (response: ServerResponse) => void> = {
    "/refunds": (response) => {
      say("bank", `pays refund number ${++world.refunds}, and the connection breaks before its answer`)
      response.destroy()
    },
    "/bookings": (response) => {
      world.bookings++
      say("hotel", "books a room, but the flight is sold out")
      response.end()
    },
    "/cancellations": (response) => {
      const isLocked = ++world.cancellations === 1
      say("hotel", isLocked ? "refuses the cancellation with HTTP 409" : "cancels the room at the next try")
      if (!isLocked) world.bookings--
      response.writeHead(isLocked ? 409 : 200).end()
    }
  }
  const server = createServer(({ url = "" }, response) => {
    const route = routes[url]
    if (route === undefined) response.writeHead(404).end()
    else route(response)
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { url, world, [Symbol.dispose]: () => server.close().closeAllConnections() }
}
