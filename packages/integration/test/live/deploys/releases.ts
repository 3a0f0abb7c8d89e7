/** Runs one job under several releases of its code, one runner after the other. Its writes keep a ledger. */
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Inbox, Session, Tool } from "@toolscope/core"
import { Effect, Layer, Logger, Queue, Schedule, Schema } from "effect"
import { newFile } from "../../../../cluster/test/live/files.ts"

export const Job = Program.make("Job", { input: Schema.String, success: Schema.Unknown })

type Status = NonNullable<Effect.Success<ReturnType<typeof Job.status>>>

export const statusOnce = (holds: (status: Status) => boolean) =>
  Effect.map(
    Effect.repeat(Job.status("job"), {
      until: (status) => status !== undefined && holds(status),
      schedule: Schedule.spaced(50)
    }),
    (status) => status!
  )

export const nextQuestion = (holds = (_: string) => true) =>
  Effect.map(
    statusOnce((status) => status._tag === "AwaitsAnswer" && holds(status.questions[0]!.prompt)),
    (status) => (status as Extract<Status, { _tag: "AwaitsAnswer" }>).questions[0]!
  )

export const sayYes = Effect.gen(function* () {
  const { log } = yield* Runner.Runner
  yield* Session.answer(log, "job", (yield* nextQuestion()).id, true)
})

export const begin = Effect.exit(Job.run("job", "ada"))
export const end = Job.runToEnd("job", "ada")

export const makeReleases = Effect.fnUntraced(function* (postgresUrl?: string) {
  const file = yield* newFile
  const alerts = yield* Queue.unbounded<Inbox.Entry>()
  const ledger: Array<string> = []
  const release =
    (code: Effect.Effect<unknown, unknown>, options: { onReworded?: "keepStored" } = {}) =>
    <A, E, R>(effect: Effect.Effect<A, E, R>) =>
      Effect.provide(
        effect,
        Job.layer(() => Effect.orDie(Effect.map(code, (value) => value ?? null)), {
          ...options,
          inbox: { onPerson: (entry) => Queue.offer(alerts, entry) }
        }).pipe(
          Layer.provideMerge(postgresUrl === undefined ? Runner.sqlite(file) : Runner.postgres(postgresUrl)),
          Layer.provide(Logger.layer([]))
        )
      )
  const write = (
    name: string,
    { approval = undefined as "always" | undefined, statuses = [] as Array<number>, takes = Effect.void } = {}
  ) =>
    Tool.make(name, {
      parameters: Schema.Record(Schema.String, Schema.String),
      failure: Schema.Struct({ status: Schema.Int }),
      contract: Contract.request({ isAnswer: Contract.isPlainRefusal }),
      ...(approval && { approval }),
      handler: (params) =>
        Effect.suspend(() => {
          const status = statuses.shift()
          if (status !== undefined) return Effect.fail({ status })
          return Effect.map(takes, () => void ledger.push([name, ...Object.values(params)].join(" ")))
        }),
      compensate: () => Effect.sync(() => void ledger.push(`undo ${name}`))
    })
  const retryNextAlert = Effect.gen(function* () {
    const { log } = yield* Runner.Runner
    yield* Inbox.retry(log, (yield* Queue.take(alerts)).id)
  })
  const openEntries = Effect.flatMap(Runner.Runner, ({ log }) => Effect.map(Inbox.list(log), ({ items }) => items))
  return { ledger, nextAlert: Queue.take(alerts), openEntries, release, retryNextAlert, write }
})
