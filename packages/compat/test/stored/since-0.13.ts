/**
 * The jobs that records have since 0.13.0: those of a `Program`, one in each wait. They belong to the records, so do not
 * change them.
 */
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Fanout, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { did, Mail, Room } from "./tools.ts"

/** Waits and keys expire, so the clock of a recording starts here, and that of a test an hour later. */
export const recordedAtMillis: number = Date.UTC(2027, 0, 1)

/** Moves the clock of this process to that time, from where it runs on. */
export const moveClockTo = (timeMillis: number): Disposable => {
  const realNow = Date.now.bind(Date)
  const shiftMillis = timeMillis - realNow()
  Date.now = () => realNow() + shiftMillis
  return { [Symbol.dispose]: () => void (Date.now = realNow) }
}

let isRecording = false

/** Fails during the recording, and asks for a pause that outlasts it. */
const request = (what: string, statusInRecording?: number): Promise<string> => {
  if (!isRecording || statusInRecording === undefined) return Effect.runPromise(did(what, "done"))
  const fields = { status: statusInRecording, headers: { "retry-after": "600" } }
  return Promise.reject(Object.assign(new Error(`HTTP ${statusInRecording}`), fields))
}

const parameters = Schema.Struct({ job: Schema.String })

const makeCall = (name: string, contract: Contract.Contract, statusInRecording?: number) => {
  const execute = ({ job }: { readonly job: string }) => request(`${job}: ${name}`, statusInRecording)
  const tool = Tool.fromPromise(name, { parameters, success: Schema.String, contract, execute })
  return (job: string) => Fanout.call(tool, { job })
}

const deposit = makeCall("deposit", Contract.irreversible)
const look = makeCall("look", Contract.readOnly, 503)
const ship = makeCall("ship", Contract.request(), 429)
const charge = makeCall("charge", Contract.request({ repeat: "keyed" }), 503)
const wire = makeCall("wire", Contract.request({ landsWithin: 0 }), 502)

const Book = Tool.fromPromise("book", {
  parameters,
  contract: Contract.make({ effect: "additive" }),
  execute: ({ job }) => request(`${job}: book`),
  compensate: ({ params }) => request(`${params.job}: cancel`, 503)
})

const afterBooking = <A, E>(job: string, next: Effect.Effect<A, E>) =>
  Fanout.atomic(Effect.andThen(Fanout.call(Book, { job }), next))

type Wait = Program.Status<string, string, never>["_tag"]

/** Each job's id, its status in the record, and its code after the deposit. */
export const jobs: Record<string, readonly [Wait, (job: string) => Effect.Effect<unknown, unknown>]> = {
  approval: ["AwaitsAnswer", () => Fanout.call(Mail)],
  question: ["AwaitsAnswer", () => Fanout.call(Room)],
  timeout: [
    "AwaitsAnswer",
    () => Effect.timeoutOption(Fanout.call(Mail), "30 minutes").pipe(Effect.map(({ _tag }) => _tag))
  ],
  read: ["AwaitsService", look],
  refused: ["AwaitsService", ship],
  keyed: ["AwaitsService", charge],
  scope: ["AwaitsService", (job) => afterBooking(job, look(job))],
  undo: ["AwaitsService", (job) => Effect.orElseSucceed(afterBooking(job, Effect.fail("declined")), () => "undone")],
  doubt: ["AwaitsOperator", wire],
  defect: ["AwaitsOperator", () => (isRecording ? Effect.die("a bug") : Effect.succeed("mended"))],
  sleep: ["Running", () => Effect.as(Effect.sleep("30 minutes"), "slept")]
}

export const Waiting = Program.make("Waiting", { input: Schema.String, success: Schema.String })

const run = (job: string) =>
  Effect.andThen(deposit(job), () => jobs[job]![1](job)).pipe(Effect.map(String), Effect.orDie)

/** `location` is a file of SQLite, or a URL of PostgreSQL. */
export const runnerOn = (location: string): Layer.Layer<Runner.Runner, unknown> => {
  const makeRunner = location.startsWith("postgres") ? Runner.postgres : Runner.sqlite
  return Layer.provideMerge(Waiting.layer(run, { tools: [Book] }), makeRunner(location, { drain: 0 }))
}

export const record = async (location: string): Promise<void> => {
  using _clock = moveClockTo(recordedAtMillis)
  isRecording = true
  const leaveWaiting = Effect.fnUntraced(function* (job: string, wait: Wait) {
    // `run` waits through a sleep
    yield* Effect.exit(Effect.timeout(Waiting.run(job, job), "5 seconds"))
    const status = yield* Waiting.status(job)
    if (status?._tag !== wait) throw new Error(`${job} should be ${wait}, but is ${JSON.stringify(status)}`)
  })
  const leaveAllWaiting = Effect.forEach(Object.entries(jobs), ([job, [wait]]) => leaveWaiting(job, wait))
  await Effect.runPromise(Effect.provide(leaveAllWaiting, runnerOn(location)))
}
