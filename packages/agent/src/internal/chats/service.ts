/**
 * Implements `Chat`. A method stores its request and asks the host for work, so it may run in any process. Only the
 * work runs the agent, and the host never runs it twice at once for one chat.
 */
import { Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Context from "effect/Context"
import * as Stream from "effect/Stream"
import type { Options, Service } from "../../Chat.ts"
import { messageOf } from "../chat.ts"
import { open } from "../loop.ts"
import { Prompt } from "../ai.ts"
import { answerChat } from "./answerChat.ts"
import { Feed } from "./feed.ts"
import { controlOf, deleted, isDeleted, type Stored } from "./records.ts"
import { halt } from "./signals.ts"
import type { Requests } from "./types.ts"
import { openWriter, patiently } from "./writer.ts"

/** Leaves room for the ids that we derive, below the 255 characters of a cluster. */
const maxLength = 200
const isCursor = Schema.is(Schema.Int.check(Schema.isGreaterThanOrEqualTo(0)))

const refuse = (session: string, why: string) =>
  Effect.fail(new Log.LogError({ reason: new Log.InvalidId({ session, why }) }))

const checkId = (id: string): Stored<void> =>
  id === "" || id.length > maxLength || id.includes("#")
    ? refuse(id, `the id of a chat must have 1 to ${maxLength} characters, and no "#"`)
    : Effect.void

export const makeService = Effect.fnUntraced(function* (options: Options<any, any, any>) {
  const { host: openHost, serviceName = "Chat", ...agent } = options
  const services = Context.omit(Scope.Scope)(yield* Effect.context<any>())
  // faults of tools and options must fail the start of the service, not the first message
  if (Array.isArray(agent.tools)) yield* Effect.scoped(open(agent, Prompt.empty, undefined))
  const host = yield* openHost
  const { log } = host
  const feed = new Feed(log)

  const exists = (id: string) =>
    Effect.gen(function* () {
      return (yield* log.mail(id)).length > 0 || (yield* log.read(id)).length > 0
    })

  const workOnChat = (id: string, requests: Requests): Effect.Effect<void, Log.LogError, any> =>
    Effect.gen(function* () {
      if (yield* isDeleted(log, id)) return yield* Effect.andThen(log.remove(id), feed.remove(id))
      const writer = yield* openWriter(log, feed, id, id)
      if ((yield* answerChat(log, id, agent, writer)) === "again") yield* workOnChat(id, requests)
    })

  const requests = yield* host.serve(serviceName, (session, requests) =>
    patiently(workOnChat(session, requests)).pipe(
      Effect.catch((error) => Effect.logError(`the session ${session} cannot run`, error)),
      Effect.catchDefect((defect) => Effect.logError(`the session ${session} cannot run`, defect)),
      // the services of the host, such as its SqlClient, must not reach the tools
      Effect.updateContext((_: Context.Context<never>) => services as Context.Context<any>)
    )
  )

  /** A client that leaves must not separate a stored request from its work. */
  const change = <A, E>(id: string, store: Effect.Effect<A, E>) =>
    Effect.gen(function* () {
      yield* checkId(id)
      if (yield* isDeleted(log, id)) return yield* refuse(id, "this chat was deleted")
      return yield* Effect.uninterruptible(Effect.tap(store, () => requests.start(id)))
    })

  const reply = <E>(id: string, post: Effect.Effect<void, E>) =>
    // the work also closes a question that has expired, and uses a reply whose sender crashed
    change(
      id,
      Effect.tapError(post, () => Effect.flatMap(exists(id), (is) => (is ? requests.start(id) : Effect.void)))
    )

  const stop = Effect.fnUntraced(function* (id: string) {
    yield* checkId(id)
    if (!(yield* exists(id))) return
    yield* Effect.uninterruptible(Effect.andThen(Session.send(log, id, halt), requests.start(id)))
    yield* requests.run(id)
  })

  const service: Service = {
    send: (id, message, options = {}) =>
      change(
        id,
        Effect.suspend(() => Session.send(log, id, messageOf(message, options)))
      ),
    answer: (id, question, answer, options) => reply(id, Session.answer(log, id, question, answer, options)),
    deny: (id, question, options) => reply(id, Session.deny(log, id, question, options)),
    stop,
    delete: (id) =>
      Effect.andThen(
        stop(id),
        Effect.uninterruptible(Effect.andThen(log.post(controlOf(id), deleted), requests.run(id)))
      ),
    events: (id, { after = 0 } = {}) =>
      isCursor(after)
        ? Stream.unwrap(Effect.as(checkId(id), feed.follow(id, after)))
        : Stream.die(new RangeError(`Chat.events: after must be a whole number of at least 0, got ${String(after)}`))
  }
  return service
})
