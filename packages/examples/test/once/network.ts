/**
 * The network between the instances and PostgreSQL. Its delay gives races their chance, and it counts round trips.
 */
import { once } from "node:events"
import { type AddressInfo, connect, createServer } from "node:net"

export const delayMillis = 5

export interface Network extends Disposable {
  readonly url: string
  /** How often a connection has got an answer after it had sent something. */
  readonly roundTrips: () => number
}

export const startNetwork = async (database: string): Promise<Network> => {
  const { pathname, searchParams } = new URL(database)
  let roundTrips = 0
  const server = createServer({ noDelay: true }, (client) => {
    const postgres = connect(`${searchParams.get("host")!}/.s.PGSQL.5432`)
    let hasAsked = false
    client.on("data", (bytes) => {
      setTimeout(() => ((hasAsked = true), postgres.write(bytes)), delayMillis)
    })
    postgres.on("data", (bytes) => {
      if (hasAsked) roundTrips++
      hasAsked = false
      client.write(bytes)
    })
    client.on("error", () => {}).on("close", () => postgres.destroy())
    postgres.on("error", () => {}).on("close", () => client.destroy())
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  return {
    url: `postgres://toolscope@127.0.0.1:${(server.address() as AddressInfo).port}${pathname}`,
    roundTrips: () => roundTrips,
    [Symbol.dispose]: () => void server.close()
  }
}
