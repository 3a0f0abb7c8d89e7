/**
 * One process of `waiting.ts`, which passes this text to Node in the folder of a release: `node - DATABASE LEDGER PORT STEP…`.
 * A step is `ACTION HOST-JOB-NUMBER`, such as `run runner-approval-1`. The process prints how each step has ended, as JSON.
 */
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Fanout, Inbox, Log, Session, Tool } from "@toolscope/core"
import { Cause, Effect, Layer, Schedule, Schema } from "effect"
import { appendFileSync, readFileSync } from "node:fs"

const [database, ledger, port, ...steps] = process.argv.slice(2) as [string, string, string, ...Array<string>]

const isNoted = (line: string): boolean => readFileSync(ledger, "utf8").split("\n").includes(line)
const note = (line: string) => Effect.sync(() => appendFileSync(ledger, `${line}\n`))

const makeJob = (id: string): Effect.Effect<unknown, unknown> => {
  const contract = Contract.request()
  const write = (name: string, options = {}, final = false) =>
    Fanout.call(Tool.make(name, { contract, handler: () => note(`${id} ${name}`), ...options }), {}, { final })
  const read = <A>(handler: () => Effect.Effect<A, unknown>) =>
    Fanout.call(Tool.make("read", { contract: Contract.readOnly, failure: Schema.Unknown, handler }))
  const book = write("book", { compensate: () => note(`${id} release`) })
  const pay = write("pay", { approval: "always" })
  const failOnce = (name: string, status: number) => () =>
    isNoted(`${id} ${name}`) ? Effect.void : Effect.andThen(note(`${id} ${name}`), Effect.fail({ status }))
  const isPatched = "patched" in Session ? Session.patched("insure") : Effect.succeed(false)
  const jobs: Record<string, Effect.Effect<unknown, unknown>> = {
    approval: Fanout.atomic(Effect.andThen(book, write("pay", { approval: "always" }, /* final */ true))),
    timeout: Effect.timeoutOrElse(pay, { duration: "3 seconds", orElse: () => write("apologize") }),
    date: Effect.gen(function* () {
      const { expires } = yield* read(() => Effect.succeed({ expires: new Date(0) }))
      yield* pay
      yield* write(expires < new Date(1) ? "refuse" : "redeem")
    }),
    patch: Effect.flatMap(isPatched, (insures) => Effect.andThen(pay, write(insures ? "insure" : "ship"))),
    outage: Effect.andThen(read(failOnce("503", 503)), write("ship")),
    doubt: Effect.andThen(
      write("charge", { success: Schema.Void, failure: Schema.Unknown, handler: failOnce("charge", 504) }),
      write("ship")
    )
  }
  return jobs[id.split("-")[1]!]!
}

const Shop = Program.make("Shop", { input: Schema.String, failure: Schema.String })
const shop = Shop.layer((id) => Effect.asVoid(Effect.mapError(makeJob(id), String)))

const perform = Effect.fnUntraced(function* (action: string, id: string) {
  const { log } = yield* Runner.Runner
  const isOfRunner = id.startsWith("runner-")
  switch (action) {
    case "run":
      if (isOfRunner) return yield* Shop.run(id, id)
      return yield* Effect.provideService(Session.resumable(makeJob(id), id), Log.Current, log)
    case "approve":
      return yield* Session.answer(log, id, (yield* Session.questions(log, id))[0]?.id ?? "none", true)
    case "stop":
      return yield* isOfRunner ? Shop.stop(id) : Session.stop(log, id)
    case "close": {
      const { items } = yield* Inbox.list(log, { kinds: ["doubt"] })
      return yield* Inbox.close(log, items.find(({ session }) => session === id)?.id ?? "none", "happened")
    }
    case "await":
      // sends no request, so only the runner's own wake-up can end this wait
      return yield* Effect.repeat(Session.status(log, id), {
        while: (status) => status === "open",
        schedule: Schedule.spaced(200)
      })
    default:
      return yield* Effect.sleep("3 seconds")
  }
})

const describeFailure = (cause: Cause.Cause<unknown>): string => {
  const error = Object(Cause.squash(cause))
  return Cause.hasInterruptsOnly(cause) ? "interrupted" : `${error.reason?._tag ?? error._tag}: ${error.message}`
}

const runner = Runner.postgres(database, { address: { host: "127.0.0.1", port: Number(port) } })
const ends = await Effect.forEach(steps, (step) =>
  perform(...(step.split(" ") as [string, string])).pipe(
    Effect.timeout("20 seconds"),
    Effect.matchCause({ onSuccess: () => "ok", onFailure: describeFailure })
  )
).pipe(Effect.provide(Layer.provideMerge(shop, runner)), Effect.runPromise)
console.log(JSON.stringify(ends))
