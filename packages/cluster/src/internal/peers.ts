/**
 * The other runners of a PostgreSQL database. A runner without an address makes one up, which is also the name of its connections.
 *
 * - **One kind only.** A runner with an address would ping a made-up one in vain, and keep taking its sessions away.
 * - **No connection, no runner.** Nobody can ping a runner without an address, so the database says whether it lives.
 */
import { RunnerStorage } from "effect/cluster/RunnerStorage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { SqlClient } from "effect/sql/SqlClient"
import { RequestTables } from "./requests/tables.ts"

const madeUpPrefix = "toolscope-runner-"

/** PostgreSQL keeps 63 characters of a connection's name, and no resolver knows the domain `invalid`. */
export const makeUpAddress = () => ({ host: `${madeUpPrefix}${crypto.randomUUID()}.invalid`, port: 0 })

const isMadeUp = ({ host }: { readonly host: string }): boolean => host.startsWith(madeUpPrefix)

/** Says whether this runner shares its database with others that it cannot call. */
export const HasUnreachablePeers = Context.Reference<Effect.Effect<boolean>>("@toolscope/cluster/HasUnreachablePeers", {
  defaultValue: () => Effect.succeed(false)
})

const listAddresses = Effect.flatMap(Effect.service(RunnerStorage), ({ getRunners }) =>
  Effect.map(getRunners, (runners) => runners.map(([{ address }]) => address))
)

const dropDeadRunners = Effect.gen(function* () {
  const sql = yield* SqlClient
  const storage = yield* RunnerStorage
  const madeUp = (yield* listAddresses).filter(isMadeUp)
  if (madeUp.length === 0) return
  const connections = yield* sql<{ readonly name: string }>`
    SELECT DISTINCT application_name AS name FROM pg_stat_activity WHERE datname = current_database()`
  const { server } = yield* RequestTables
  for (const address of madeUp.filter(({ host }) => !connections.some(({ name }) => name === host))) {
    yield* server!.releaseLocks(address)
    yield* storage.unregister(address)
  }
})

const explainMix = (other: { readonly host: string; readonly port: number }): string => {
  const difference = isMadeUp(other)
    ? "this runner has an address, and another runner of its database has none"
    : `this runner has no address, and another runner of its database has one (${other.host}:${other.port})`
  return `${difference}. Give all of them an address, or none. To switch, end the old runners first: one that was killed counts until its lease is over`
}

/** Fails if a runner of the other kind lives. Build it before the runner at `own` joins the cluster. */
export const layer = (own: { readonly host: string }) =>
  Layer.effect(
    HasUnreachablePeers,
    Effect.gen(function* () {
      yield* dropDeadRunners
      const other = (yield* listAddresses).find((address) => isMadeUp(address) !== isMadeUp(own))
      if (other !== undefined) return yield* Effect.fail(new Error(explainMix(other)))
      if (!isMadeUp(own)) return Effect.succeed(false)
      yield* Effect.ignore(dropDeadRunners).pipe(Effect.delay("3 seconds"), Effect.forever, Effect.forkScoped)
      return listAddresses.pipe(
        Effect.map((addresses) => addresses.some(({ host }) => host !== own.host)),
        Effect.orElseSucceed(() => true),
        Effect.provideService(RunnerStorage, yield* RunnerStorage)
      )
    })
  )
