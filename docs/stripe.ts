// Stripe's real client, on a local stand-in for its service. In your application: new Stripe(SECRET_KEY).
import { once } from "node:events"
import { createServer, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import Stripe from "stripe"

interface Intent {
  readonly id: string
  readonly customer: string | null
  readonly metadata: Readonly<Record<string, string | null>>
  status: string
}

/** `intents` has one payment for each idempotency key. A fault meets every request while it is set. */
export const service: { readonly intents: Map<unknown, Intent>; fault?: "down" | "losesResponses" | undefined } = {
  intents: new Map()
}

const create = (key: unknown, form: URLSearchParams): Intent => {
  const { intents } = service
  const names = ["tenant", "order", "requestId"]
  const intent = intents.get(key) ?? {
    id: `pi_${intents.size + 1}`,
    customer: form.get("customer"),
    metadata: Object.fromEntries(names.map((name) => [name, form.get(`metadata[${name}]`)])),
    status: form.get("payment_method") === "pm_pending" ? "processing" : "succeeded"
  }
  intents.set(key, intent)
  return intent
}

const carryOut = ({ headers, method, url = "" }: IncomingMessage, body: string): object => {
  const all = [...service.intents.values()]
  const customer = new URLSearchParams(url.split("?")[1]).get("customer")
  if (method === "GET") return { data: all.filter((intent) => intent.customer === customer), has_more: false }
  return create(headers["idempotency-key"], new URLSearchParams(body))
}

const server = createServer((request, response) => {
  void text(request).then((body) => {
    const { fault } = service
    const result = fault === "down" ? undefined : carryOut(request, body)
    if (fault === undefined) response.end(JSON.stringify(result))
    else response.writeHead(fault === "down" ? 503 : 502).end('{"error":{"message":"Try again later"}}')
  })
}).unref()
server.on("connection", (socket) => socket.unref())
await once(server.listen(0, "127.0.0.1"), "listening")
const { port } = server.address() as AddressInfo

export const stripe: Stripe = new Stripe("test", {
  host: "127.0.0.1",
  port,
  protocol: "http",
  maxNetworkRetries: 0,
  telemetry: false
})
