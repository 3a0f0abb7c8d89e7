/**
 * The chat service's worker for the inbox. Beside the work of every worker, it wakes a chat whose question has an answer,
 * and tells the model how a late undo has ended.
 *
 * A chat's *family* is its own session (the `head`) and those of its background calls. A session's `SessionService` names the
 * service that works on its inbox entries.
 *
 * An entry's `owner` is who must act on it, the runtime or a person. A chat's owner is its user.
 */
import { type Inbox, type Log, Session, type Tool } from "@toolscope/core"
import { defaultService, serviceNameOfChat } from "@toolscope/core/internal/shared/chats"
import { type SessionService, makeRounds } from "@toolscope/core/internal/shared/inbox"
import * as Effect from "effect/Effect"
import { listCallableTools } from "../loop/run/runTools.ts"
import { backgroundKeyPrefix } from "../loop/chat/signals.ts"
import type { Options as AgentOptions } from "../options/agent.ts"
import type { Settings } from "../options/chat.ts"
import type { Requests, Store } from "../options/host.ts"
import { isToolkit } from "../provider/ai.ts"
import { withLoadedTools } from "../tools/loaders.ts"
import { chatOf, listBackgroundCalls } from "./background/backgroundCalls.ts"
import { readContextAt, current as currentChat } from "./reply/current.ts"
import { readOwner } from "./methods/owners.ts"
import { isDeleted } from "./records.ts"
import { openAppRunner, type AppRunner, type AppRunnerOptions } from "./reply/appRunner.ts"

/** The name that the sessions of a service store, so that no other service on its log works on their inbox entries. */
const storedServiceNameOf = ({ serviceName = defaultService }: Settings): string => serviceNameOfChat(serviceName)

/** Only a service that may have background calls pays for the family of a chat: one more read before each write. */
const mayHaveBackgroundCalls = ({ background = [], tools }: Settings): boolean =>
  background.length > 0 ||
  (Array.isArray(tools) ? withLoadedTools(tools).some(({ approver }) => approver !== undefined) : !isToolkit(tools))

export const makeSessionService = (
  options: Settings,
  session: string,
  user: string | undefined
): NonNullable<typeof SessionService.Service> => ({
  session,
  user,
  name: storedServiceNameOf(options),
  head: mayHaveBackgroundCalls(options) ? chatOf(session) : undefined
})

const describeUndoOutcome = ({ closed }: Inbox.Entry): string => {
  if (closed === undefined) return "has not succeeded, so its change may still be in effect. A person will check it"
  if (closed.as === "kept") return "will not happen: a person has decided that its change stays"
  return closed.as === "undone"
    ? "has now succeeded, so its change is gone"
    : "is settled: a person has confirmed that its change is gone"
}

/**
 * The note that tells the model how an undo has ended. Clients see it too, so it has neither the error nor a person's
 * words. It gets no reply of its own.
 */
const makeUndoNote = (entry: Inbox.Entry) => ({
  text: `The undo of ${entry.tool} with ${JSON.stringify(entry.params)} ${describeUndoOutcome(entry)}. This is a notice of the runtime, not a message of the user.`,
  key: `${backgroundKeyPrefix}undo/${entry.id}/${entry.closed?.as ?? "person"}`,
  signal: "note"
})

/**
 * Reacts to a changed inbox entry: runs the session of a question or of a stall that the runtime should retry, or tells
 * the model about an undo.
 */
const onEntryChanged = Effect.fnUntraced(function* (
  log: Store,
  requests: Requests,
  entry: Inbox.Entry
): Effect.fn.Return<void, Log.LogError> {
  const chat = chatOf(entry.session)
  if (yield* isDeleted(log, chat)) return
  const isStallToRetry = entry.kind === "stalled" && entry.owner === "runtime"
  if (entry.question !== undefined || isStallToRetry) yield* requests.start(entry.session)
  else if (entry.kind === "undo") yield* Session.send(log, chat, makeUndoNote(entry))
})

/** Makes the worker, which ends with the scope. In `agent`, a background tool only starts its call, so the real ones come from `options`. */
export const startInboxWorker = (
  log: Store,
  requests: Requests,
  options: Settings,
  agent: AgentOptions<any>
): ReturnType<typeof makeRounds<any>> => {
  const background: ReadonlyArray<Tool.Any> = options.background ?? []
  const listFamilySessions = (chat: string) =>
    Effect.map(listBackgroundCalls(log, chat), (calls) => [chat, ...calls.map(({ session }) => session)])
  /**
   * Runs an effect with the application's functions for this chat. If one fails, fails with its cause: the inbox
   * records that, and tries again by itself.
   */
  const withAppRunner = <A, R>(
    chatIdentity: Pick<AppRunnerOptions, "id" | "owner">,
    use: (appRunner: AppRunner) => Effect.Effect<A, never, R>
  ) =>
    openAppRunner(options, { ...chatIdentity, hasCallsAtStake: false, untilStopped: Effect.never }).pipe(
      Effect.flatMap((appRunner) => appRunner.raceWithFailure(use(appRunner))),
      Effect.mapError(({ cause }) => cause)
    )
  const listTools = Effect.flatMap(currentChat, (chatIdentity) =>
    withAppRunner(chatIdentity, (appRunner) => appRunner.runAppFunction("tools", listCallableTools(agent)))
  )
  return makeRounds({
    ...options.inbox,
    log,
    serviceName: storedServiceNameOf(options),
    family: mayHaveBackgroundCalls(options) ? { headOf: chatOf, membersOf: listFamilySessions } : undefined,
    // Background tools come last, because the last tool with a name wins.
    tools: Effect.map(listTools, (tools) => [...tools, ...background]),
    // `place` is the key in the log of the run whose write is undone or checked.
    servicesOf: Effect.fnUntraced(function* (session, place) {
      const id = chatOf(session)
      const call = (yield* listBackgroundCalls(log, id)).find((backgroundCall) => backgroundCall.session === session)
      const context = call === undefined ? yield* readContextAt(log, id, place) : call.context
      return yield* withAppRunner({ id, owner: yield* readOwner(log, id) }, (appRunner) => appRunner.services(context))
    }),
    onNotification: (entry) => onEntryChanged(log, requests, entry)
  })
}
