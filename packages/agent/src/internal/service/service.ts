/**
 * Starts the `Chat` service, and does its work. Only the work runs a session, and the host never runs it twice at once for
 * one session.
 */
import { type Log, PlanError, type Tool } from "@toolscope/core"
import { backgroundSessionsIn, defaultService, removeChat } from "@toolscope/core/internal/shared/chats"
import { Keeper, limitsOf } from "@toolscope/core/internal/shared/inbox"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"
import { Prompt } from "../effectAi.ts"
import { GuardOfChat } from "../loop/repeats.ts"
import { open } from "../loop/setUp.ts"
import { type Options as AgentOptions, defaultTurns } from "../options/agent.ts"
import { ofAgent, type Settings } from "../options/chat.ts"
import type { Requests } from "../options/host.ts"
import { isToolkit } from "../provider/ai.ts"
import { RepeatsUndos } from "../turn/undoNotice.ts"
import { answerChat } from "./answerChat.ts"
import {
  budgetAfter,
  chatOf,
  directOf,
  exceptStarts,
  type Limits,
  Owner,
  starterOf,
  wakeOverdue
} from "./background/backgroundCalls.ts"
import { Feed } from "./events/feed.ts"
import { linkOf } from "./link.ts"
import { claimsOf } from "./host/localHost.ts"
import { keeperOf, workOnLooseEnds } from "./looseEnds.ts"
import { makeMethods } from "./makeMethods.ts"
import { Lists, ownerIn } from "./owners.ts"
import { controlOf, drained } from "./records.ts"
import { guardOfChat } from "./repeats.ts"
import { runBackgroundCall } from "./background/runBackgroundCall.ts"
import { unlessRemoved } from "./background/unlessRemoved.ts"
import { openWriter, patiently } from "./events/writer.ts"

/** The options of the agent, with a tool that starts each background tool. Fails the start of the service on faults. */
const agentOf = Effect.fnUntraced(function* (settings: Settings, limits: Limits) {
  const { background = [] } = settings
  const given = ofAgent(settings)
  const agent = { ...given, fanout: exceptStarts(given.fanout) }
  if (background.length > 0 && isToolkit(agent.tools)) {
    const message = "background needs a list of tools beside it: convert the toolkit with AiTools.fromToolkit"
    return yield* new PlanError.PlanError({ faults: [{ pointer: "/tools", _tag: "BadSetting", message }] })
  }
  const { allowAlways = false } = settings
  if (typeof allowAlways !== "boolean" && !Array.isArray(allowAlways)) {
    const message = "allowAlways must be true, false or a list of the names of tools"
    return yield* new PlanError.PlanError({ faults: [{ pointer: "/allowAlways", _tag: "BadSetting", message }] })
  }
  const starters = background.map((tool) => starterOf(tool, limits))
  const add = (tools: ReadonlyArray<Tool.Any>) => [...tools, ...starters]
  const own = agent.tools as ReadonlyArray<Tool.Any> | Effect.Effect<ReadonlyArray<Tool.Any>>
  const options: AgentOptions<any> =
    starters.length === 0 ? agent : { ...agent, tools: Effect.isEffect(own) ? Effect.map(own, add) : add(own) }
  if (Array.isArray(options.tools)) yield* Effect.scoped(open(options, Prompt.empty, undefined))
  return options
})

export const makeService = Effect.fnUntraced(function* (options: Settings) {
  // below the span of the start, all chats would share one endless trace
  const services = Context.omit(Scope.Scope, Tracer.ParentSpan)(yield* Effect.context<any>())
  const limits = { budget: options.session?.budget ?? {}, maxRounds: options.maxTurns ?? defaultTurns }
  const agent = yield* agentOf(options, limits)
  const direct = directOf(limits)
  const { undoFor } = yield* Effect.mapError(
    Effect.fromResult(limitsOf(options.inbox ?? {})),
    ({ message, option }) =>
      new PlanError.PlanError({ faults: [{ pointer: `/inbox/${option}`, _tag: "BadSetting", message }] })
  )
  const host = yield* options.host
  const { drain, log } = host
  const place = { log, ...(drain === undefined ? {} : { drain }) }
  const feed = new Feed(log)
  yield* feed.watch()
  const { serviceName = defaultService } = options
  const lists = new Lists(log, serviceName)

  const remove = (chat: string) => Effect.andThen(removeChat(log, serviceName, chat), feed.forget(chat))

  const workOnChat = (chat: string, requests: Requests): Effect.Effect<void, Log.LogError, any> =>
    Effect.gen(function* () {
      const control = yield* log.mail(controlOf(chat))
      if (control.some(({ question }) => question === drained.question)) return yield* remove(chat)
      if (backgroundSessionsIn(chat, control).length > 0) yield* wakeOverdue(log, chat, requests)
      const [writer, guard] = yield* Effect.all([openWriter(log, feed, chat, chat), guardOfChat(log, chat, options)], {
        concurrency: 2
      })
      const { session } = options
      const budget = session?.budget && (yield* budgetAfter(session.budget, chat, control))
      const current = budget === undefined ? agent : { ...agent, session: { ...session, budget } }
      const around = { log, chat, control, owner: ownerIn(control), requests, writer, guard, direct }
      const next = yield* linkOf(around, options).pipe(
        Effect.flatMap((link) => answerChat(place, chat, current, writer, link)),
        Effect.scoped,
        Effect.provideService(Owner, around),
        Effect.provideService(Keeper, keeperOf(options, chat, around.owner)),
        Effect.provideService(GuardOfChat, guard)
      )
      if (next === "again") yield* workOnChat(chat, requests)
    })

  /** A log without an index cannot find the sessions that have loose ends, so we name each session that has run. */
  const hasRun = Deferred.makeUnsafe<(session: string) => void>()

  const workOn = (session: string, requests: Requests) => {
    const work =
      session === chatOf(session)
        ? workOnChat(session, requests)
        : unlessRemoved(log, session, runBackgroundCall(place, feed, session, options, requests), remove)
    return claimsOf.get(requests)?.alone(session, work) ?? work
  }

  const requests = yield* host.serve(options.serviceName ?? "Chat", (session, requests) =>
    patiently(workOn(session, requests), (error) => feed.fail(chatOf(session), error)).pipe(
      Effect.catch((error) => Effect.logError(`the session ${session} cannot run`, error)),
      Effect.catchDefect((defect) => Effect.logError(`the session ${session} cannot run`, defect)),
      Effect.andThen(Effect.map(Deferred.await(hasRun), (name) => name(session))),
      Effect.provideService(RepeatsUndos, undoFor > 0),
      Effect.annotateSpans("gen_ai.conversation.id", chatOf(session)),
      // the services of the host, such as its SqlClient, must not reach the tools
      Effect.updateContext((_: Context.Context<never>) => services)
    )
  )

  yield* Deferred.succeed(hasRun, yield* workOnLooseEnds(log, requests, options, agent))

  return makeMethods({ log, feed, lists, requests }, options)
})
