/**
 * The network between the instances and PostgreSQL. Its delay gives races their chance, and it counts round trips.
 */
import { once } from "node:events"
import { type AddressInfo, connect, createServer } from "node:net"

/** From a connection's request to its answer, on the clock of `performance.now()`. */
export interface Trip {
  readonly start: number
  readonly end: number
}

/** The longest chain of trips that follow each other, among these, which are in the order of their ends. */
export const countTripsInARow = (trips: ReadonlyArray<Trip>): number =>
  trips.reduce<Array<Trip>>((chain, trip) => (trip.start >= (chain.at(-1)?.end ?? 0) ? [...chain, trip] : chain), [])
    .length

export interface Network extends Disposable {
  readonly url: string
  /** In the order of their ends. */
  readonly trips: ReadonlyArray<Trip>
}

export const startNetwork = async (database: string, delayMillis = 5): Promise<Network> => {
  const { pathname, searchParams } = new URL(database)
  const trips: Array<Trip> = []
  const server = createServer({ noDelay: true }, (client) => {
    const postgres = connect(`${searchParams.get("host")!}/.s.PGSQL.5432`)
    let start: number | undefined
    client.on("data", (bytes) => {
      const sentAt = performance.now()
      setTimeout(() => ((start ??= sentAt), postgres.write(bytes)), delayMillis)
    })
    postgres.on("data", (bytes) => {
      if (start !== undefined) trips.push({ start, end: performance.now() })
      start = undefined
      client.write(bytes)
    })
    client.on("error", () => {}).on("close", () => postgres.destroy())
    postgres.on("error", () => {}).on("close", () => client.destroy())
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  return {
    url: `postgres://toolscope@127.0.0.1:${(server.address() as AddressInfo).port}${pathname}`,
    trips,
    [Symbol.dispose]: () => void server.close()
  }
}
