// Stripe's real client, on a local stand-in for its service. In your application: new Stripe(SECRET_KEY).
import { once } from "node:events"
import { createServer, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import Stripe from "stripe"

interface Intent {
  readonly id: string
  readonly customer: string | null
  readonly payment_method: string | null
  readonly metadata: Readonly<Record<string, string | null>>
  status: string
}

interface Service {
  /** One payment for each idempotency key. */
  readonly intents: Map<unknown, Intent>
  /** While it is set, a fault meets every request but the creation of a payment. A 500 meets only confirmations. */
  fault?: "down" | "losesResponses" | "answers500" | undefined
}

export const service: Service = { intents: new Map() }

type Answer = readonly [status: number, body: object]

/** Stripe repeats the first answer under each key, even a 500. */
const confirmations = new Map<unknown, Answer>()

const failure = (status: number): Answer => [status, { error: { message: "Try again later" } }]

const create = (key: unknown, form: URLSearchParams): Intent => {
  const { intents } = service
  const names = ["tenant", "order", "requestId"]
  const intent = intents.get(key) ?? {
    id: `pi_${intents.size + 1}`,
    customer: form.get("customer"),
    payment_method: form.get("payment_method"),
    metadata: Object.fromEntries(names.map((name) => [name, form.get(`metadata[${name}]`)])),
    status: "requires_confirmation"
  }
  intents.set(key, intent)
  return intent
}

const confirm = (intent: Intent): Answer => {
  if (service.fault === "answers500") return failure(500)
  intent.status = intent.payment_method === "pm_pending" ? "processing" : "succeeded"
  return [200, { ...intent }]
}

const answer = ({ headers, method, url = "" }: IncomingMessage, body: string): Answer => {
  const all = [...service.intents.values()]
  const key = headers["idempotency-key"]
  const named = all.find(({ id }) => url.endsWith(`/${id}/confirm`))
  if (method === "POST" && named === undefined) return [200, create(key, new URLSearchParams(body))]
  if (service.fault === "down") return failure(503)
  if (named !== undefined && !confirmations.has(key)) confirmations.set(key, confirm(named))
  if (service.fault === "losesResponses") return failure(502)
  const customer = new URLSearchParams(url.split("?")[1]).get("customer")
  return confirmations.get(key) ?? [200, { data: all.filter((one) => one.customer === customer), has_more: false }]
}

const server = createServer((request, response) => {
  void text(request).then((body) => {
    const [status, json] = answer(request, body)
    response.writeHead(status).end(JSON.stringify(json))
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
