/** A `Program` that pays for the user in its input, and tools to wait for what a runner does by itself. */
import { Contract, Fanout, type Inbox, Session, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { Program, Runner } from "../../src/index.ts"

export class CurrentUser extends Context.Service<CurrentUser, string>()("test/CurrentUser") {}

export const Order = Schema.Struct({ user: Schema.String, cents: Schema.Int })

export const Checkout = Program.make("Checkout", { input: Order, success: Schema.String })

/** An `onPerson`, and the entries that it was told of. */
export const makeAlerts = () => {
  const alerts: Array<Inbox.Entry> = []
  return { alerts, onPerson: (entry: Inbox.Entry) => Effect.sync(() => alerts.push(entry)) }
}

/** More than 100 cents need an approval. No call names the user, so no replay can notice another one. The golden logs have this job. */
export const makeCheckout = () => {
  const payers: Array<string> = []
  const { alerts, onPerson } = makeAlerts()
  const Pay = Tool.make("pay", {
    parameters: Schema.Struct({ cents: Schema.Int }),
    contract: Contract.request(),
    approval: ({ cents }) => cents > 100,
    handler: () => CurrentUser.useSync((user) => void payers.push(user))
  })
  const live = Checkout.layer(({ cents }) => Effect.orDie(Effect.as(Fanout.call(Pay, { cents }), `paid ${cents}`)), {
    services: ({ user }) => Layer.succeed(CurrentUser, user),
    inbox: { onPerson }
  })
  return { alerts, live, payers }
}

export const approve = Effect.fnUntraced(function* (id: string) {
  const { log } = yield* Runner.Runner
  for (const question of yield* Session.questions(log, id)) yield* Session.answer(log, id, question.id, true)
})

/** Repeats `read` until its result holds, and returns that. */
export const poll = <A, E, R>(read: Effect.Effect<A, E, R>, holds: (result: A) => boolean) =>
  Effect.timeout(Effect.repeat(read, { until: holds, schedule: Schedule.spaced(100) }), "25 seconds")

export const until = (holds: () => boolean) => poll(Effect.void, holds)

export const awaitStatus = <I, A, E>(
  program: Program.Program<I, A, E>,
  id: string,
  tag: Program.Status<I, A, E>["_tag"]
) => poll(program.status(id), (status) => status?._tag === tag)

/** `onPostgres.test.ts` replaces this. */
export const runners = { make: Runner.sqlite }

/** Starts a runner with these layers, and ends it after the effect. */
export const onRunner = <E = never>(
  programs: Layer.Layer<never, E, Runner.Runner>,
  file = ":memory:",
  options: Runner.SqliteOptions = {}
) =>
  Effect.provide(
    Layer.provideMerge(
      programs,
      Layer.suspend(() => runners.make(file, options))
    ),
    { local: true }
  )
