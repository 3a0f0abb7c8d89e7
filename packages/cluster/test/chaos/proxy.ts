/**
 * A network between a runner and its database that can be cut.
 */
import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"

export interface Proxy {
  readonly port: number
  /** From now on nothing arrives, in both directions. Connections stay open, as when a cable is pulled. */
  readonly cut: () => void
  /** Cuts the network as soon as the database has received this text. */
  readonly cutAfter: (text: string) => Promise<void>
  /** Everything that was sent meanwhile arrives. */
  readonly heal: () => void
  readonly close: () => void
}

export const startProxy = async (socketPath: string): Promise<Proxy> => {
  const sockets = new Set<Socket>()
  let isCut = false
  let last: { readonly text: string; readonly passed: () => void } | undefined
  const cut = () => {
    isCut = true
    for (const socket of sockets) socket.pause()
  }
  const server = createServer((client) => {
    const database = connect(socketPath)
    for (const [from, to] of [
      [client, database],
      [database, client]
    ] as const) {
      sockets.add(from)
      from.on("error", () => {})
      from.on("data", (data) => {
        if (!to.write(data)) from.pause()
        if (last !== undefined && data.includes(last.text)) {
          cut()
          last.passed()
        }
      })
      to.on("drain", () => {
        if (!isCut) from.resume()
      })
      from.on("close", () => {
        sockets.delete(from)
        to.destroy()
      })
      if (isCut) from.pause()
    }
  })
  server.listen(0, "127.0.0.1")
  await once(server, "listening")
  return {
    port: (server.address() as AddressInfo).port,
    cut,
    cutAfter: (text) =>
      new Promise((passed) => {
        last = { text, passed }
      }),
    heal: () => {
      isCut = false
      last = undefined
      for (const socket of sockets) socket.resume()
    },
    close: () => {
      server.close()
      for (const socket of sockets) socket.destroy()
    }
  }
}

export const freePort = async (): Promise<number> => {
  const server = createServer().listen(0, "127.0.0.1")
  await once(server, "listening")
  const { port } = server.address() as AddressInfo
  server.close()
  await once(server, "close")
  return port
}
