/**
 * The shop on the release that is installed around this file. Arguments: the log, and the file that gets each payment.
 */
import { appendFileSync } from "node:fs"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { openShop } from "../../../ai-sdk/test/bench/shop.ts"

const [log, ledger] = process.argv.slice(2) as [string, string]
const push = (order: number): number => {
  appendFileSync(ledger, `${order}\n`)
  return order
}
const chats = await openShop({ log }, Object.assign([], { push }))

const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
  const post = { method: "POST", headers: { "content-type": "application/json" }, body: await text(request) }
  const { body, status } = await chats.fetch(
    new Request(`http://localhost${request.url!}`, post.body === "" ? {} : post)
  )
  response.writeHead(status, { connection: "close" })
  for await (const bytes of body ?? []) response.write(bytes)
  response.end()
}

const server = createServer((request, response) => void answer(request, response).catch(() => response.destroy()))
server.listen(0, "127.0.0.1", () => console.log(`http://127.0.0.1:${(server.address() as AddressInfo).port}`))
process.once("SIGTERM", () => void chats.close().then(() => server.close(() => process.exit())))
