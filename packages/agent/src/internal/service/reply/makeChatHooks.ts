/**
 * Makes the `ChatHooks` for one run of a chat.
 *
 * The hooks are all that the agent's loop knows of the `Chat` service. The *principal* gives authorization rules the
 * chat's owner, with the newest context. The *job* is the agent's run, whose steps the log records, so other uses of
 * the log run outside it.
 */
import { Session, type Tool } from "@toolscope/core"
import { Principal } from "@toolscope/core/internal/shared/authorize"
import type { Watcher } from "@toolscope/core/internal/shared/turnOptions"
import type * as Log from "@toolscope/core/Log"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import type { ChatHooks, RunningInBackground } from "../../loop/chat/chatHooks.ts"
import { haltByModelSignal } from "../../loop/chat/signals.ts"
import type { Settings } from "../../options/chat.ts"
import type { Requests, Store } from "../../options/host.ts"
import { findNewestContext, lastDecisionContext } from "../approvals/newestContext.ts"
import { makePrincipal } from "../approvals/principal.ts"
import { listBackgroundCalls } from "../background/backgroundCalls.ts"
import type { LogEffect } from "../records.ts"
import type { AppRunner } from "./appRunner.ts"
import { CacheWatches } from "./cacheWatches.ts"
import { dropBackgroundCalls } from "../methods/rewinds.ts"
import { retryDuringOutage, type Writer } from "../events/writer.ts"
import { MakeSteps, MarkedTools } from "../../model/steps.ts"
import { makePageWriter } from "../events/page.ts"

interface ChatContext {
  readonly log: Store
  readonly chat: string
  readonly owner: string | undefined
  readonly appRunner: AppRunner
  readonly requests: Requests
  readonly writer: Writer
  readonly watcher: Watcher
  readonly controlMail: ReadonlyArray<Log.Mail>
  readonly toolForDirectCall: (tool: Tool.Any) => Tool.Any
}

/** A service has one object of settings, so each service gets its own watches. */
const cacheWatchesOf = memoize((_: Settings) => new CacheWatches())

export const makeChatHooks = Effect.fnUntraced(function* (
  { chat, controlMail, toolForDirectCall, watcher, log, owner, requests, appRunner, writer }: ChatContext,
  settings: Settings
): Effect.fn.Return<ChatHooks, Log.LogError> {
  const { outsideJob } = appRunner
  const readNewestContext = findNewestContext(log, chat, Effect.succeed([]))
  const principal = makePrincipal(
    {
      chat,
      log,
      newest: readNewestContext,
      appRunner,
      currentMessageNumber: () => watcher.memory.lastMessageOrSteerNumber
    },
    settings
  )
  const decisionContext = yield* lastDecisionContext(chat, controlMail)
  const adoptDecisionContext = (userServices: Context.Context<never>) =>
    decisionContext === undefined
      ? Effect.void
      : outsideJob(Effect.provideContext(principal.adopt(decisionContext), userServices))
  const withPrincipal = memoize((userServices: Context.Context<never>) =>
    Context.add(userServices, Principal, principal)
  )
  const useLogOutsideJob = <A>(effect: LogEffect<A>): Effect.Effect<A> =>
    outsideJob(Effect.orDie(retryDuringOutage(effect)))
  const stopForModel = Effect.fnUntraced(function* (calls: ReadonlyArray<RunningInBackground>) {
    for (const { session } of calls) yield* Session.send(log, session, haltByModelSignal)
    for (const { session } of calls) yield* requests.run(session)
  })
  let latestServices = Context.empty()
  return {
    watcher,
    cacheWatch: cacheWatchesOf(settings).watchFor(chat, yield* Clock.currentTimeMillis),
    askedTurn: writer.transcript.askedTurn,
    beforeFinished: Effect.orDie(writer.flush),
    awaitCallback: appRunner.awaitCallback,
    beforeEnd: Effect.flatMap(writer.tryFlushJob, (isFlushed) => (isFlushed ? Effect.void : Effect.interrupt)),
    observe: writer.observe,
    page: yield* makePageWriter(writer),
    makeSteps: yield* MakeSteps,
    markedTools: yield* MarkedTools,
    onWritten: (turn, piece) => writer.add(writer.transcript.recordModelPiece(turn, piece)),
    onAbandonedCall: (id, call) => writer.transcript.rememberChange(id, call),
    isPersonal: owner !== undefined || settings.services !== undefined,
    servicesFor: (context) =>
      Effect.tap(
        Effect.map(appRunner.services(context), (userServices) => (latestServices = withPrincipal(userServices))),
        adoptDecisionContext
      ),
    instructions: Effect.suspend(() => appRunner.instructions(latestServices)),
    toolForDirectCall,
    listBackground: Effect.map(useLogOutsideJob(listBackgroundCalls(log, chat)), (calls) =>
      calls.filter(({ isFinished }) => !isFinished)
    ),
    stopBackground: (calls) => useLogOutsideJob(stopForModel(calls)),
    onDrop: (from, to) => useLogOutsideJob(dropBackgroundCalls(log, requests, watcher, chat, [from, to]))
  }
})
