/**
 * Wraps Effect Cluster's storage of requests, so that it reads only as many requests to run as this runner has places.
 *
 * **A stop needs no place.** It passes the requests that wait, and brings those of its own job along.
 */
import type * as Message from "effect/cluster/Message"
import * as MessageStorage from "effect/cluster/MessageStorage"
import * as Snowflake from "effect/cluster/Snowflake"
import * as SqlMessageStorage from "effect/cluster/SqlMessageStorage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import { Run, Stop } from "../protocol.ts"
import { Callers, RunnerCallers } from "./callers.ts"
import { Places, RunnerPlaces } from "./places.ts"
import { postgresPrefix, RequestTables } from "./tables.ts"

type Storage = MessageStorage.MessageStorage["Service"]

const hasTag = ({ envelope }: Message.Incoming<any>, tag: string): boolean =>
  envelope._tag === "Request" && envelope.tag === tag

const readWithinPlaces = Effect.fnUntraced(function* (
  storage: Storage,
  tables: RequestTables,
  places: Places,
  ...[shardIds, options]: Parameters<Storage["unprocessedMessages"]>
) {
  const shards = [...shardIds]
  // the cluster names addresses when it has its most entities, whose own requests must not wait then
  const isForResidents = options?.addresses !== undefined
  if (shards.length === 0 || isForResidents) return yield* storage.unprocessedMessages(shards, options)
  const limit = Math.min(places.countFree(), options?.limit ?? Infinity)
  const oldest = limit === 0 ? [] : yield* storage.unprocessedMessages(shards, { limit })
  const mayHaveMore = oldest.length >= limit
  const addresses = mayHaveMore ? yield* tables.listUrgent(shards) : []
  const urgent = addresses.length === 0 ? [] : yield* storage.unprocessedMessages(shards, { addresses })

  const stops = [...oldest, ...urgent].filter((message) => hasTag(message, Stop._tag))
  const stoppedIds = new Set(stops.map(({ envelope }) => envelope.address.entityId))
  const [admitted, refused]: [Array<Message.Incoming<any>>, Array<Snowflake.Snowflake>] = [[], []]
  for (const message of [...oldest, ...urgent]) {
    const { address, requestId } = message.envelope
    const needsPlace = hasTag(message, Run._tag) && !places.has(address)
    // senders on this runner may have taken the places during the read
    if (needsPlace && places.countFree() === 0 && !stoppedIds.has(address.entityId)) refused.push(requestId)
    else admitted.push(message)
    if (needsPlace && admitted.at(-1) === message) places.reserve(address)
    if (hasTag(message, Stop._tag)) places.announceStop(address)
  }
  // if this fails, `readAgain` removes their marks
  yield* Effect.ignore(storage.resetRequests(refused))
  places.hasBacklog = mayHaveMore || refused.length > 0
  if (urgent.length > 0) places.needsRead.openUnsafe()
  places.offerToBacklog()
  return admitted
})

export const layerPlaces = (limit: number): Layer.Layer<RunnerCallers | RunnerPlaces> =>
  Layer.syncContext(() => Context.add(Context.make(RunnerPlaces, new Places(limit)), RunnerCallers, new Callers()))

export const layerWithinPlaces: Layer.Layer<
  MessageStorage.MessageStorage,
  never,
  MessageStorage.MessageStorage | RunnerCallers | RunnerPlaces
> = Layer.effect(
  MessageStorage.MessageStorage,
  Effect.gen(function* () {
    const storage = yield* MessageStorage.MessageStorage
    const [callers, places, tables] = [yield* RunnerCallers, yield* RunnerPlaces, yield* RequestTables]
    const saveReply: Storage["saveReply"] = (message) =>
      Effect.map(storage.saveReply(message), () => {
        const { reply } = message
        if (reply._tag === "WithExit") callers.answer(reply.requestId, reply.exit as unknown as Exit.Exit<string>)
      })
    // a message would reply through the storage that has read it
    const withOurReply = (message: Message.Incoming<any>) =>
      message._tag === "IncomingRequest" ? Object.assign(message, { respond: saveReply }) : message
    return {
      ...storage,
      saveReply,
      saveRequest: (message) => {
        const { address, tag } = message.envelope
        const isForJob = tag === Run._tag || tag === Stop._tag
        const ring = isForJob ? tables.server?.ring(address.shardId) : undefined
        return ring === undefined ? storage.saveRequest(message) : Effect.tap(storage.saveRequest(message), ring)
      },
      unprocessedMessages: (...parameters) =>
        Effect.map(readWithinPlaces(storage, tables, places, ...parameters), (all) => all.map(withOurReply))
    }
  })
)

/** Effect's storage, in which the last replies of many requests share one statement. Each would take a transaction of five. */
export const layerPostgres = Layer.effect(
  MessageStorage.MessageStorage,
  Effect.gen(function* () {
    const encoded = yield* SqlMessageStorage.makeEncodedStorage({ prefix: postgresPrefix })
    const { server } = yield* RequestTables
    return yield* MessageStorage.makeEncoded({
      ...encoded,
      saveReply: (reply) => (reply._tag === "WithExit" ? server!.storeReply(reply) : encoded.saveReply(reply))
    })
  })
).pipe(Layer.provide(Snowflake.layerGenerator))
