/**
 * Stands in for your services, in the tests and until you set SHOP_URL. Its bank takes idempotency keys, and declines
 * the card "expired". It checks nothing else, so that its books show every mistake of the agent.
 */
import { once } from "node:events"
import { createServer, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"

export class Books {
  /** The idempotency key of each charge. */
  readonly payments = new Set<string>()
  mails = 0
  alerts = 0
}

export const startFakeShop = async (print?: (line: string) => void): Promise<{ url: string; books: Books }> => {
  const shop = { url: "", books: new Books() }

  const respond = async (request: IncomingMessage): Promise<[status: number, body: string]> => {
    const { books } = shop
    const [, route = "", id = ""] = request.url!.split("/")
    const body = await text(request)
    if (request.method === "POST") print?.(`shop: POST /${route} ${body}`)
    switch (route) {
      case "price":
        return [200, "80 euros"]
      case "stock":
        return [200, "in stock"]
      case "payments":
        if (body.includes("expired")) return [402, "The card has expired."]
        books.payments.add(String(request.headers["idempotency-key"] ?? crypto.randomUUID()))
        return [200, "paid"]
      case "receipts":
        return books.payments.has(id) ? [200, "paid"] : [404, "There is no such payment."]
      case "mails":
      case "alerts":
        books[route]++
        return [200, "sent"]
      default:
        return [404, "There is no such route."]
    }
  }

  const server = createServer((request, response) => {
    respond(request).then(
      ([status, body]) => response.writeHead(status).end(body),
      () => response.destroy()
    )
  })
  // The fake never keeps its process alive.
  server.unref().on("connection", (socket) => socket.unref())
  await once(server.listen(0, "127.0.0.1"), "listening")
  shop.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return shop
}
