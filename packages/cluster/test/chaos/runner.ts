/**
 * A runner for `chaos.ts`: `node runner.ts DATABASE PORT LEASE`. Its parent sends it the sessions that it has to ask the cluster for.
 */
import { Session } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { Runner } from "../../src/index.ts"
import { Chaos, live } from "./program.ts"

const [database, port, lease] = process.argv.slice(2) as [string, string, string]

export interface Order {
  readonly id: string
  readonly input: Parameters<typeof Chaos.run>[1]
}
/** `undefined`: the runner is up. */
export interface Answer {
  readonly id: string | undefined
  readonly error?: string
}

const answer = (answer: Answer) => Effect.sync(() => process.send?.(answer))

/** Answers all questions, and runs the session again. */
const run = ({ id, input }: Order): Effect.Effect<void, unknown, Runner.Runner> =>
  Effect.catchTag(Chaos.run(id, input), "ProgramError", (error) =>
    error.reason._tag === "Suspended"
      ? Effect.andThen(
          Effect.flatMap(Runner.Runner, ({ log }) =>
            Effect.forEach(
              (error.reason as { readonly questions: ReadonlyArray<{ readonly id: string }> }).questions,
              (question) => Effect.ignore(Session.answer(log, id, question.id, 204))
            )
          ),
          Effect.delay(
            Effect.suspend(() => run({ id, input })),
            200
          )
        )
      : Effect.fail(error)
  )

let isEnding = false

const main = Effect.gen(function* () {
  const context = yield* Effect.context<Runner.Runner>()
  process.on("message", (order: Order) => {
    const ended = Effect.matchCauseEffect(run(order), {
      onSuccess: () => answer({ id: order.id }),
      // a runner that ends gives no answer, and its parent asks another one
      onFailure: (cause) =>
        isEnding && Cause.hasInterruptsOnly(cause) ? Effect.void : answer({ id: order.id, error: String(cause) })
    })
    Effect.runForkWith(context)(ended)
  })
  yield* answer({ id: undefined })
  return yield* Effect.never
})
// the database notes who adds to a session
const url = new URL(database)
url.searchParams.set("application_name", String(process.pid))
const runner = Runner.postgres(url.href, {
  address: { host: "127.0.0.1", port: Number(port) },
  lease: Number(lease),
  drain: "2 seconds"
})
const fiber = Effect.runFork(Effect.provide(main, Layer.provideMerge(live, runner)))
process.on("SIGTERM", () => {
  isEnding = true
  fiber.interruptUnsafe()
})
fiber.addObserver((exit) => {
  if (exit._tag === "Failure" && !Cause.hasInterruptsOnly(exit.cause)) console.error(String(exit.cause))
  process.exit()
})
