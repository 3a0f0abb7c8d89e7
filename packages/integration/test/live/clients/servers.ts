/**
 * Local servers that act and then fail, or that truly refuse. Each keeps a ledger of the requests that took effect.
 */
import { once } from "node:events"
import { createServer as createHttp, type ServerResponse } from "node:http"
import {
  type AddressInfo,
  connect,
  createServer as createTcp,
  type NetConnectOpts,
  type Server,
  type Socket
} from "node:net"
import { text } from "node:stream/consumers"
import pg from "pg"
import { SMTPServer } from "smtp-server"

export interface Service extends Disposable {
  readonly port: number
  readonly hasActed: (id: string) => boolean | Promise<boolean>
}

const serve = async (server: Server, hasActed: Service["hasActed"], behind?: Disposable): Promise<Service> => {
  await once(server.listen(0, "127.0.0.1"), "listening")
  const close = () => {
    server.close()
    behind?.[Symbol.dispose]()
  }
  return { port: (server.address() as AddressInfo).port, hasActed, [Symbol.dispose]: close }
}

export const http = (does: "acts" | "refuses", answer: (response: ServerResponse) => unknown): Promise<Service> => {
  const ledger: Array<string> = []
  const server = createHttp((request, response) => {
    if (does === "acts") ledger.push(String(request.headers["idempotency-key"]))
    request.resume().on("end", () => answer(response))
  })
  return serve(server, (id) => ledger.includes(id))
}

/** A port on which nothing listens any more. */
export const closedPort = async (): Promise<Service> => {
  using service = await serve(createTcp(), () => false)
  return { ...service, [Symbol.dispose]: () => {} }
}

export const smtp = (rejects?: "the recipient" | "the message", code?: number): Promise<Service> => {
  const ledger: Array<string> = []
  const rejection = (responseCode: number) => Object.assign(new Error("Not wanted here"), { responseCode })
  const mailer = new SMTPServer({
    disabledCommands: ["AUTH", "STARTTLS"],
    disableReverseLookup: true,
    onRcptTo: (_address, _session, done) => done(rejects === "the recipient" ? rejection(code ?? 550) : null),
    onData: (stream, _session, done) =>
      void text(stream).then((message) => {
        if (rejects === "the message") return done(rejection(code ?? 554))
        ledger.push(message)
        done()
      })
  })
  // the tests cut its connections
  mailer.on("error", () => {})
  return serve(mailer.server, (id) => ledger.some((message) => message.includes(id)))
}

export const query = async (
  config: pg.ClientConfig,
  sql: string,
  ...values: Array<string>
): Promise<pg.QueryResult> => {
  // the query rejects with the same error
  const client = new pg.Client(config).on("error", () => {})
  await client.connect()
  return client.query(sql, values).finally(() => client.end())
}

export const database = async (connectionString: string, constraint = ""): Promise<Service> => {
  await query({ connectionString }, `DROP TABLE IF EXISTS payments; CREATE TABLE payments (id text ${constraint})`)
  // the database listens only on a socket file
  const path = `${new URL(connectionString).searchParams.get("host")}/.s.PGSQL.5432`
  const hasActed = async (id: string) =>
    (await query({ connectionString }, "SELECT FROM payments WHERE id = $1", id)).rowCount === 1
  return serve(
    proxyTo({ path }, (client, answer) => client.write(answer)),
    hasActed
  )
}

const proxyTo = (target: NetConnectOpts, pass: (client: Socket, answer: Buffer) => unknown): Server =>
  createTcp((client) => {
    const upstream = connect(target).on("error", () => client.destroy())
    upstream.on("data", (answer: Buffer) => pass(client, answer)).on("end", () => client.end())
    client
      .on("error", () => {})
      .on("close", () => upstream.destroy())
      .pipe(upstream)
  })

/** Loses the answer with which the service confirms its change. */
export const losing = (
  service: Service,
  confirmation: string,
  how: "reset" | "close" | "silence"
): Promise<Service> => {
  const proxy = proxyTo({ host: "127.0.0.1", port: service.port }, (client, answer) => {
    if (!answer.includes(confirmation)) client.write(answer)
    else if (how === "reset") client.resetAndDestroy()
    else if (how === "close") client.end()
  })
  return serve(proxy, service.hasActed, service)
}
