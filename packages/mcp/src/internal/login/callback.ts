/**
 * The address on this machine to which the browser returns after a login.
 */
import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"

export interface Callback {
  readonly url: string
  /** Only a browser that brings this value back belongs to our login. */
  readonly state: string
  /** Resolves with the query of the browser, or with `undefined` when the signal aborts. */
  readonly returned: Promise<URLSearchParams | undefined>
  readonly close: () => void
}

/** `port`: the one that a registered client has named. Default: any. */
export const listenForCallback = async (port: number | undefined, signal: AbortSignal): Promise<Callback> => {
  const state = randomUUID()
  const { promise: returned, resolve } = Promise.withResolvers<URLSearchParams | undefined>()
  const server = createServer((request, response) => {
    const url = URL.parse(request.url ?? "/", "http://127.0.0.1")
    const isOurs = url?.pathname === "/callback" && url.searchParams.get("state") === state
    response.writeHead(isOurs ? 200 : 404, { "content-type": "text/plain", connection: "close" })
    response.end(isOurs ? "You can close this window and return to Toolscope." : "Not found")
    if (isOurs) resolve(url.searchParams)
  })
  await once(server.listen(port ?? 0, "127.0.0.1"), "listening").catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error
    throw new Error(
      `the "callbackPort" ${port} is in use: finish the other login, or end the program that listens there`
    )
  })
  const giveUp = () => {
    resolve(undefined)
  }
  if (signal.aborted) giveUp()
  signal.addEventListener("abort", giveUp, { once: true })
  // other hosts have made people register this name with the port
  const host = port === undefined ? "127.0.0.1" : "localhost"
  return {
    url: `http://${host}:${(server.address() as AddressInfo).port}/callback`,
    state,
    returned,
    close: () => {
      signal.removeEventListener("abort", giveUp)
      server.close()
    }
  }
}
