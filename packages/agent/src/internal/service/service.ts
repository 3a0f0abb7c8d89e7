/**
 * Implements `Chat`. A method stores its request and asks the host for work, so it may run in any process. Only the
 * work runs a session, and the host never runs it twice at once for one session.
 */
import { type Log, PlanError, Session, type Tool } from "@toolscope/core"
import { Keeper, limitsOf } from "@toolscope/core/internal/shared/inbox"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Tracer from "effect/Tracer"
import { Prompt } from "../effectAi.ts"
import { GuardOfChat } from "../loop/repeats.ts"
import { open } from "../loop/setUp.ts"
import { halt } from "../loop/signals.ts"
import { type Options as AgentOptions, defaultTurns } from "../options/agent.ts"
import type { Options } from "../options/chat.ts"
import type { Requests } from "../options/host.ts"
import { isToolkit } from "../provider/ai.ts"
import { RepeatsUndos } from "../turn/undoNotice.ts"
import { answerChat } from "./answerChat.ts"
import {
  budgetAfter,
  chatOf,
  exceptStarts,
  listCalls,
  markStop,
  Owner,
  starterOf,
  wakeOverdue
} from "./backgroundCalls.ts"
import { checkAnswer, checkId, checkMessage, refuse } from "./checks.ts"
import { Feed } from "./feed.ts"
import { keeperOf, workOnLooseEnds } from "./looseEnds.ts"
import type { Service } from "./methods.ts"
import { controlOf, deleted, drained, isDeleted } from "./records.ts"
import { guardOfChat } from "./repeats.ts"
import { runBackgroundCall } from "./runBackgroundCall.ts"
import { openWriter, patiently } from "./writer.ts"

const isCursor = Schema.is(Schema.Int.check(Schema.isGreaterThanOrEqualTo(0)))

/** The options of the agent, with a tool that starts each background tool. Fails the start of the service on faults. */
const agentOf = Effect.fnUntraced(function* ({
  background = [],
  host: _,
  inbox: _inbox,
  serviceName: _name,
  ...agent
}: Options<any, any, any>) {
  if (background.length > 0 && isToolkit(agent.tools)) {
    const message = "background needs a list of tools beside it: convert the toolkit with AiTools.fromToolkit"
    return yield* new PlanError.PlanError({ faults: [{ pointer: "/tools", _tag: "BadSetting", message }] })
  }
  const limits = { budget: agent.session?.budget ?? {}, maxRounds: agent.maxTurns ?? defaultTurns }
  const starters = background.map((tool) => starterOf(tool, limits))
  const add = (tools: ReadonlyArray<Tool.Any>) => [...tools, ...starters]
  const own = agent.tools as ReadonlyArray<Tool.Any> | Effect.Effect<ReadonlyArray<Tool.Any>>
  const options: AgentOptions<any> =
    starters.length === 0
      ? agent
      : { ...agent, tools: Effect.isEffect(own) ? Effect.map(own, add) : add(own), fanout: exceptStarts(agent.fanout) }
  if (Array.isArray(options.tools)) yield* Effect.scoped(open(options, Prompt.empty, undefined))
  return options
})

const afterFirstTick: Log.Gap = { from: 1, to: 2 ** 31 - 1 }

export const makeService = Effect.fnUntraced(function* (options: Options<any, any, any>) {
  // below the span of the start, all chats would share one endless trace
  const services = Context.omit(Scope.Scope, Tracer.ParentSpan)(yield* Effect.context<any>())
  const agent = yield* agentOf(options)
  const { undoFor } = yield* Effect.mapError(
    Effect.fromResult(limitsOf(options.inbox ?? {})),
    ({ message, option }) =>
      new PlanError.PlanError({ faults: [{ pointer: `/inbox/${option}`, _tag: "BadSetting", message }] })
  )
  const host = yield* options.host
  const { drain, log } = host
  const place = { log, ...(drain === undefined ? {} : { drain }) }
  const feed = new Feed(log)

  const exists = Effect.fnUntraced(function* (id: string) {
    if ((yield* log.mail(id)).length > 0) return true
    return (yield* log.read.without?.(id, afterFirstTick) ?? log.read(id)).length > 0
  })

  /** Keeps only the marks, which refuse later requests. */
  const remove = Effect.fnUntraced(function* (id: string, control: ReadonlyArray<Log.Mail>) {
    for (const { session } of yield* listCalls(log, id)) yield* log.remove(session)
    yield* log.remove(id)
    yield* feed.remove(id)
    for (const mail of control)
      if (![deleted.question, drained.question].includes(mail.question)) yield* log.drop(controlOf(id), mail)
  })

  const workOnChat = (chat: string, requests: Requests): Effect.Effect<void, Log.LogError, any> =>
    Effect.gen(function* () {
      const control = yield* log.mail(controlOf(chat))
      if (control.some(({ question }) => question === drained.question)) return yield* remove(chat, control)
      if (control.length > 0) yield* wakeOverdue(log, chat, requests)
      const writer = yield* openWriter(log, feed, chat, chat)
      const { session } = options
      const budget = session?.budget && (yield* budgetAfter(session.budget, chat, control))
      const current = budget === undefined ? agent : { ...agent, session: { ...session, budget } }
      const guard = yield* guardOfChat(log, chat, options)
      const next = yield* answerChat(place, chat, current, writer).pipe(
        Effect.provideService(Owner, { log, chat, requests, writer, guard }),
        Effect.provideService(GuardOfChat, guard)
      )
      if (next === "again") yield* workOnChat(chat, requests)
    })

  /** A log without an index cannot find the sessions that have loose ends, so we name each session that has run. */
  const hasRun = Deferred.makeUnsafe<(session: string) => void>()

  const requests = yield* host.serve(options.serviceName ?? "Chat", (session, requests) =>
    patiently(
      session === chatOf(session)
        ? workOnChat(session, requests)
        : runBackgroundCall(place, feed, session, options, requests)
    ).pipe(
      Effect.catch((error) => Effect.logError(`the session ${session} cannot run`, error)),
      Effect.catchDefect((defect) => Effect.logError(`the session ${session} cannot run`, defect)),
      Effect.andThen(Effect.map(Deferred.await(hasRun), (name) => name(session))),
      Effect.provideService(Keeper, keeperOf(options, session)),
      Effect.provideService(RepeatsUndos, undoFor > 0),
      Effect.annotateSpans("gen_ai.conversation.id", chatOf(session)),
      // the services of the host, such as its SqlClient, must not reach the tools
      Effect.updateContext((_: Context.Context<never>) => services)
    )
  )

  yield* Deferred.succeed(hasRun, yield* workOnLooseEnds(log, requests, options, agent))

  const checkOpen = Effect.fnUntraced(function* (id: string) {
    yield* checkId(id)
    if (yield* isDeleted(log, id)) yield* refuse(id, "this chat was deleted")
  })

  const send: Service["send"] = Effect.fnUntraced(function* (id, message, options = {}) {
    yield* checkOpen(id)
    const stored = Session.send(log, id, yield* checkMessage(id, message, options))
    // a client that leaves must not separate a stored message from its work
    return yield* Effect.uninterruptible(Effect.tap(stored, () => requests.start(id)))
  })

  /** The session of the chat that has asked a question. */
  const askerOf = Effect.fnUntraced(function* (id: string, question: string) {
    for (const { isFinished, session } of yield* listCalls(log, id))
      if (!isFinished && (yield* Session.questions(log, session)).some(({ id }) => id === question)) return session
    return id
  })

  const reply = Effect.fnUntraced(function* <E>(
    id: string,
    question: string,
    post: (session: string) => Effect.Effect<void, E>
  ) {
    yield* checkOpen(id)
    const session = yield* askerOf(id, question)
    if (!(yield* exists(session))) return yield* post(session)
    // also after a refusal: the work closes a question that has expired, and uses a reply whose sender crashed
    return yield* Effect.exit(post(session)).pipe(
      Effect.tap(() => requests.start(session)),
      Effect.uninterruptible,
      Effect.flatten
    )
  })

  const stop: Service["stop"] = Effect.fnUntraced(function* (id) {
    yield* checkId(id)
    if (!(yield* exists(id))) return
    const stopping = Effect.map(listCalls(log, id), (calls) =>
      calls.filter((call) => call.isStopped && !call.isFinished)
    )
    const tell = (session: string) => Effect.andThen(Session.send(log, session, halt), requests.start(session))
    const halted = yield* Effect.gen(function* () {
      const number = yield* Session.send(log, id, halt)
      yield* markStop(log, id, number)
      yield* requests.start(id)
      for (const { session } of yield* stopping) yield* tell(session)
      return number
    }).pipe(Effect.uninterruptible)
    // a result that missed the mark and followed the halt makes the model continue, so it needs a halt of its own
    const isOvertaken = Effect.gen(function* () {
      for (const { session } of yield* stopping) yield* requests.run(session)
      return (yield* listCalls(log, id)).some(({ isStopped, reportedAs = 0 }) => isStopped && reportedAs > halted)
    })
    if (yield* isOvertaken) return yield* stop(id)
    yield* requests.run(id)
    // the turn may have listed further calls before it stopped
    for (const { session } of yield* stopping) yield* requests.run(session)
  })

  const service: Service = {
    send,
    answer: (id, question, answer, options) =>
      reply(id, question, (session) =>
        Session.questions(log, session).pipe(
          Effect.flatMap((all) =>
            checkAnswer(
              all.find((one) => one.id === question),
              answer
            )
          ),
          Effect.andThen(Session.answer(log, session, question, answer, options))
        )
      ),
    deny: (id, question, options) => reply(id, question, (session) => Session.deny(log, session, question, options)),
    stop,
    delete: Effect.fnUntraced(function* (id) {
      yield* checkId(id)
      yield* log.post(controlOf(id), deleted)
      yield* stop(id)
      yield* log.post(controlOf(id), drained)
      yield* requests.run(id)
    }, Effect.uninterruptible),
    events: (id, { after = 0 } = {}) =>
      isCursor(after)
        ? Stream.unwrap(Effect.as(checkId(id), feed.follow(id, after)))
        : Stream.die(new RangeError(`Chat.events: after must be a whole number of at least 0, got ${String(after)}`))
  }
  return service
})
