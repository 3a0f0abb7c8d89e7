/**
 * A **session** runs the fan-outs of one planner, one after the other, under a common budget.
 *
 * A session never runs two fan-outs at the same time. While a call that was left behind may still change something, it
 * starts nothing, unless you name that call in `despite`.
 *
 * @since 0.1.0
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import { post, questionsIn } from "./internal/session/mail.ts"
import { send as sendMessage } from "./internal/log/mailbox.ts"
import { run as runProgram, step as runStep } from "./internal/session/run.ts"
import { open } from "./internal/session/open.ts"
import { journalIn, runsIn } from "./internal/session/stored.ts"
import type { Options, ProgramOptions, Session, StoredRun } from "./internal/session/types.ts"
import type { Event } from "./Journal.ts"
import type { Log, LogError } from "./Log.ts"
import type { PlanError } from "./PlanError.ts"
import type { Question } from "./Question.ts"
import type { QuestionError } from "./QuestionError.ts"
import type { Diverged, Suspended } from "./SessionError.ts"

export type {
  Begun,
  FanoutOptions,
  Message,
  Options,
  ProgramOptions,
  Session,
  Settled,
  StoredRun
} from "./internal/session/types.ts"

/**
 * The session as a service.
 *
 * @since 0.1.0
 */
export class Current extends Context.Service<Current, Session>()("@toolscope/core/Session") {}

/**
 * Opens a session. When its scope closes, the session stops what runs, waits for it up to the option `drain`, and
 * starts nothing more. Fails with a `PlanError` that lists all faulty options.
 *
 * A session inside a handler belongs to that handler: it stops with the handler, and uses its budget and permits.
 *
 * @example
 * ```ts
 * import { Contract, Plan, Session } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const print = (text: string, millis: number) =>
 *   Plan.effect(
 *     Effect.delay(
 *       Effect.sync(() => console.log(text)),
 *       millis
 *     ),
 *     Contract.idempotent
 *   )
 *
 * await Effect.gen(function* () {
 *   const session = yield* Session.make({ budget: { cohorts: 2 } })
 *   yield* Effect.forkChild(Effect.ignore(session.fanout(print("the old plan", 1_000))))
 *   yield* Effect.yieldNow
 *   yield* session.replan(print("the new plan", 0)) // => the new plan
 * }).pipe(Effect.scoped, Effect.runPromise)
 * ```
 *
 * @since 0.1.0
 */
export const make = (options: Options = {}): Effect.Effect<Session, PlanError, Scope.Scope> => open(options)

/**
 * Opens a session as a layer.
 *
 * @since 0.1.0
 */
export const layer = (options: Options = {}): Layer.Layer<Current, PlanError> => Layer.effect(Current, make(options))

/**
 * Runs a program that survives its process. Its fan-outs, steps, questions and answers are stored in a log. Run the same program again with the
 * same id, in any process: it continues where it was, whatever ended the earlier process. A program that has finished gives its result again.
 *
 * If only unanswered questions remain, it fails with `Suspended`: {@link answer} them, and run it again.
 *
 * The program runs again from the top each time, so it must ask for the same things in the same order. Put everything that may differ into
 * {@link step}.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Log, Plan, Question, Session } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 * import * as Schema from "effect/Schema"
 *
 * const log = Log.memory()
 * const room = Question.ask({ prompt: "Which room?", schema: Schema.Number })
 * const trip = Session.run(Fanout.run(Plan.all({ room: Plan.effect(room, Contract.readOnly) })), { id: "trip", log })
 * const suspended = await Effect.runPromise(Effect.flip(trip))
 * console.log(suspended._tag === "Suspended" && suspended.questions[0]?.id) // => trip.1/room?0
 * await Effect.runPromise(Session.answer(log, "trip", "trip.1/room?0", 204))
 * console.log(await Effect.runPromise(trip)) // => { room: 204 }
 * ```
 *
 * @since 0.1.0
 */
export const run = <A, E, R>(
  program: Effect.Effect<A, E, R>,
  options: ProgramOptions
): Effect.Effect<A, E | Suspended | Diverged | LogError, R> => runProgram(program, options)

/**
 * Runs an effect once in the life of a session: afterwards the log has its answer. For whatever is not the same each time, such as a model, the
 * clock or random numbers. Outside of {@link run} it is the effect itself.
 *
 * @since 0.1.0
 */
export const step = <A, E, R>(
  name: string,
  effect: Effect.Effect<A, E, R>,
  options: { readonly success: Schema.ConstraintCodec<A, any> }
): Effect.Effect<A, E, R> => runStep(name, effect, options.success)

/**
 * Answers a question of a session that is suspended, or runs in another process. Fails if nobody has asked it, or if it has its answer. An answer
 * that its handler cannot take leaves it open: the session is suspended again.
 *
 * @since 0.1.0
 */
export const answer = (
  log: Log,
  id: string,
  question: string,
  answer: Schema.Json,
  options: { readonly by?: string } = {}
): Effect.Effect<void, QuestionError | LogError> => post(log, id, { question, reply: { answer, ...options } })

/**
 * Refuses to answer a question: the call that asked ends as `Denied`, unless its handler knows better.
 *
 * @since 0.1.0
 */
export const deny = (
  log: Log,
  id: string,
  question: string,
  { reason = "", ...by }: { readonly by?: string; readonly reason?: string } = {}
): Effect.Effect<void, QuestionError | LogError> => post(log, id, { question, reply: { denied: reason, ...by } })

/**
 * Sends a message to a program, whether it runs or not, and returns its number. The log keeps the message until a session of the program takes it
 * (`session.receive`). Messages arrive once, in the order of their numbers.
 *
 * @example
 * ```ts
 * import { Log, Session } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const log = Log.memory()
 * const program = Effect.scoped(Effect.flatMap(Session.make(), (session) => session.receive))
 * await Effect.runPromise(Session.send(log, "chat", "hello"))
 * console.log(await Effect.runPromise(Session.run(program, { id: "chat", log }))) // => [ { number: 1, content: 'hello' } ]
 * ```
 *
 * @since 0.1.0
 */
export const send = (log: Log, id: string, message: Schema.Json): Effect.Effect<number, LogError> =>
  sendMessage(log, id, message)

/**
 * Reads what a session has done so far, in any process, without its program and its tools: the fan-outs of the program, in the order in which they
 * began.
 *
 * A fan-out with a quorum that compares values with a function (`agree`) is missing: only its program can read it.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const log = Log.memory()
 * const search = Fanout.run(Plan.effect(Effect.succeed("Grand Hotel"), Contract.readOnly))
 * await Effect.runPromise(Session.run(search, { id: "trip", log }))
 * for (const { report, state } of await Effect.runPromise(Session.runs(log, "trip"))) console.log(state, report.value)
 * // => ended Grand Hotel
 * ```
 *
 * @since 0.1.0
 */
export const runs = (log: Log, id: string): Effect.Effect<ReadonlyArray<StoredRun>, LogError> =>
  Effect.map(log.read(id), runsIn)

/**
 * Reads the journal of a session from its log, in any process, without its program and its tools. `@toolscope/trace` draws it.
 *
 * A journal that was written while the session ran also has the events of the session itself.
 *
 * @example
 * ```ts
 * import { Contract, Fanout, Log, Plan, Session } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const log = Log.memory()
 * const search = Fanout.run(Plan.effect(Effect.succeed("Grand Hotel"), Contract.readOnly))
 * await Effect.runPromise(Session.run(search, { id: "trip", log }))
 * const events = await Effect.runPromise(Session.journal(log, "trip"))
 * console.log(events.map(({ type }) => type).join(" "))
 * // => fanout.opened call.queued attempt.started attempt.ended call.settled fanout.drained fanout.closed
 * ```
 *
 * @since 0.1.0
 */
export const journal = (log: Log, id: string): Effect.Effect<ReadonlyArray<Event>, LogError> =>
  Effect.map(log.read(id), (ticks) => journalIn(id, ticks))

/**
 * The questions of a session, as its log has them, in the order in which they were asked.
 *
 * @since 0.1.0
 */
export const questions = (log: Log, id: string): Effect.Effect<ReadonlyArray<Question>, LogError> =>
  Effect.map(log.read(id), questionsIn)
