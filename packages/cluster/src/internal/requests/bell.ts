/** Listens to the notifications of other processes, which name a new request, a reply, or a job that has mail. */
import { programServicePrefix } from "@toolscope/core/internal/shared/inbox"
import { announceReply } from "@toolscope/core/internal/shared/runners"
import type { SqlLog } from "@toolscope/durable"
import { type MailNotice, makeBatcher } from "@toolscope/durable/internal/shared/runners"
import { MessageStorage } from "effect/cluster/MessageStorage"
import { EntityId } from "effect/cluster/EntityId"
import { Sharding } from "effect/cluster/Sharding"
import * as ShardId from "effect/cluster/ShardId"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Queue from "effect/Queue"
import { Served } from "../served.ts"
import { type Caller, RunnerCallers } from "./callers.ts"
import { RunnerPlaces } from "./places.ts"
import type { RequestNotice, ServerTables } from "./tables.ts"

/** Never ends. It keeps one connection, and replaces that if it is lost. */
export const listen = Effect.fnUntraced(
  function* (log: SqlLog.SqlLog, server: ServerTables) {
    const [sharding, storage, served] = [yield* Sharding, yield* MessageStorage, yield* Served]
    const [callers, places] = [yield* RunnerCallers, yield* RunnerPlaces]
    const runFork = yield* FiberSet.makeRuntime()
    const readReply = makeBatcher((some: ReadonlyArray<Caller>) =>
      Effect.ignore(Effect.timeout(callers.readReplies(storage, some), "10 seconds"))
    )

    const onNotice = (payload: string): void => {
      const notice = JSON.parse(payload) as MailNotice | RequestNotice
      if (notice[0] === "request") {
        if (sharding.hasShardId(ShardId.fromString(notice[1]))) places.needsRead.openUnsafe()
      } else if (notice[0] === "reply") {
        const caller = callers.find(notice[1])
        if (caller !== undefined) runFork(readReply(caller))
      } else {
        const [, serviceName, session] = notice
        const isOurs = sharding.hasShardId(sharding.getShardId(EntityId.make(session), "default"))
        // without the job's Program, we would only ring again
        if (isOurs && served.programs.has(serviceName.slice(programServicePrefix.length)))
          runFork(announceReply(log, session, serviceName))
      }
    }

    const listenUntilLost = Effect.gen(function* () {
      const notices = yield* server.listen
      // any role of the database may send any payload
      for (;;)
        yield* Effect.flatMap(Queue.take(notices), ({ payload }) => Effect.ignore(Effect.try(() => onNotice(payload))))
    })
    const pause = Effect.sleep("1 second")
    return yield* Effect.forever(Effect.andThen(Effect.ignoreCause(Effect.scoped(listenUntilLost)), pause))
  },
  Effect.scoped,
  Effect.withTracerEnabled(false)
)
