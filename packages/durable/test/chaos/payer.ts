/**
 * A process of `payers.ts`. It runs each delivery as a job.
 */
import { Log, Session } from "@toolscope/core"
import { PostgresLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import { serve } from "./instances.ts"
import { type Delivery, payOrder } from "./payment.ts"

const database = JSON.parse(process.argv[2]!) as string
const log = await Effect.runPromise(Scope.provide(PostgresLog.make(database), Scope.makeUnsafe()))
serve(([id, delivery]: readonly [string, Delivery]) =>
  payOrder(delivery, id).pipe(
    Session.resumable(id),
    Effect.as("ended"),
    Effect.provideService(Log.Current, log),
    Effect.runPromise
  )
)
