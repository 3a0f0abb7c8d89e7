/** A process that runs "pay, then mail". Its bank answers only once the test has written a line to its input. */
import { Contract, Fanout, Session, Tool } from "@toolscope/core"
import { PostgresLog, SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { once } from "node:events"

export const openLog = (address: string) =>
  address.startsWith("postgres") ? PostgresLog.make(address) : SqliteLog.make(address)

/** The probe finds nothing while the payment is on its way, so a takeover pays again. */
export const makeJob = (send: (request: string) => Effect.Effect<unknown>) => {
  const contract = Contract.make({ effect: "destructive", landsWithin: 0 })
  const probe = () => Effect.succeed(false)
  const Pay = Tool.make("pay", { contract, probe, handler: () => Effect.asVoid(send("pay")) })
  const Mail = Tool.make("mail", { contract, handler: () => Effect.asVoid(send("mail")) })
  return Effect.as(Effect.andThen(Fanout.call(Pay), Fanout.call(Mail)), "done")
}

if (import.meta.main) {
  const job = makeJob((request) =>
    Effect.promise(async () => {
      console.log(request)
      if (request === "pay") await once(process.stdin, "data")
    })
  )
  const run = Effect.flatMap(openLog(process.argv[2]!), (log) => Session.run(job, { id: "order", log }))
  console.log(await Effect.runPromise(Effect.scoped(run)))
  process.exit()
}
