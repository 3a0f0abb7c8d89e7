/** Starts the fibers that move a runner's requests, for as long as the scope lasts. */
import type { SqlLog } from "@toolscope/durable"
import { MessageStorage } from "effect/cluster/MessageStorage"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { Served } from "../served.ts"
import type { Cluster } from "../sharding.ts"
import { listen } from "./bell.ts"
import { RunnerCallers } from "./callers.ts"
import { type Places, RunnerPlaces } from "./places.ts"
import { makeSender, Sender } from "./sender.ts"
import { RequestTables } from "./tables.ts"

/** Each read sorts the backlog, so while few places are free, we let more become free first. */
const refillEvery = "100 millis"

const readWhenNeeded = (places: Places, sharding: Sharding["Service"]): Effect.Effect<never> =>
  places.needsRead.await.pipe(
    Effect.andThen(() =>
      places.hasBacklog && places.countFree() < places.limit / 4 ? Effect.sleep(refillEvery) : Effect.void
    ),
    Effect.andThen(places.needsRead.close),
    Effect.andThen(sharding.pollStorage),
    Effect.forever
  )

/** `cluster` has the clock by which it polls. Returns it with the `Sender`. */
export const startRequests = (
  log: SqlLog.SqlLog,
  cluster: Context.Context<Cluster>,
  lease: Duration.Duration
): Effect.Effect<Context.Context<Cluster | Sender>, never, Scope> =>
  Effect.gen(function* () {
    const [sharding, callers, { server }] = [yield* Sharding, yield* RunnerCallers, yield* RequestTables]
    yield* Effect.addFinalizer(() => Effect.sync(() => callers.interruptAll()))
    yield* Effect.forkScoped(readWhenNeeded(yield* RunnerPlaces, sharding))
    yield* Effect.forkScoped(callers.poll(sharding, yield* MessageStorage, Duration.toMillis(lease)))
    if (server !== undefined) yield* Effect.forkScoped(listen(log, server))
    Context.get(cluster, Served).runnerScope = yield* Effect.scope
    return Context.add(cluster, Sender, yield* makeSender(log))
  }).pipe(Effect.provideContext(cluster))
