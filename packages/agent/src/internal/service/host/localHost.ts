/**
 * Runs chats in this process. The host owns one fiber for each session that has requests.
 *
 * - **Stored first.** A request is stored before its work begins, and removed after that work has ended.
 * - **No request is orphaned.** We take over the requests of other processes if nobody works on them.
 */
import { requestsOf } from "@toolscope/core/internal/shared/chats"
import { Harness } from "@toolscope/core/internal/shared/sweep"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import type { Host, Place, Requests } from "../../options/host.ts"
import { starting } from "../background/backgroundCalls.ts"
import { type Claims, makeClaims, reallySleep } from "./claims.ts"
import { record } from "../records.ts"

interface Request {
  readonly name: string
  readonly isDone: Deferred.Deferred<void>
}

/** How often we look for orphaned requests, in milliseconds. */
const scanEvery = 2_000

/** The claims of each local host. The service repeats work that has failed, and must not keep its claim in between. */
export const claimsOf: WeakMap<Requests, Claims> = new WeakMap()

export const localHost = ({ log, ...rest }: Place): Host => ({
  log,
  ...rest,
  serve: Effect.fnUntraced(function* (name, work) {
    const mailbox = requestsOf(name)
    /** The requests that wait, for each session that has a fiber. */
    const waiting = new Map<string, Array<Request>>()

    const claims = yield* makeClaims(log)
    const harness = yield* Harness
    harness?.spare(starting)

    // a closed scope starts no fiber, so nobody would answer these requests
    let isClosed = false
    yield* Effect.addFinalizer(() => {
      isClosed = true
      return Effect.forEach([...waiting.values()].flat(), ({ isDone }) => Deferred.interrupt(isDone))
    })

    // in sequence, a shutdown would take one drain for each chat, while the others begin new calls
    const scope = yield* Scope.fork(yield* Effect.scope, "parallel")

    const serveAll = (session: string): Effect.Effect<void> =>
      Effect.suspend(() => {
        const taken = waiting.get(session)!.splice(0)
        if (taken.length === 0) {
          waiting.delete(session)
          return Effect.void
        }
        // a request that stays in the mailbox only repeats finished work
        const finish = ({ isDone, name }: Request) =>
          Effect.andThen(Effect.ignore(log.drop(mailbox, record(name, session))), Deferred.succeed(isDone, undefined))
        return work(session, requests).pipe(
          Effect.andThen(Effect.forEach(taken, finish)),
          Effect.onInterrupt(() =>
            Effect.forEach([...taken, ...waiting.get(session)!], ({ isDone }) => Deferred.interrupt(isDone))
          ),
          Effect.andThen(serveAll(session))
        )
      })
    // a fiber of its own, because the request may come from a handler, whose session must not own this one
    const services = yield* Effect.context()
    const enqueue = (session: string, name: string) =>
      Effect.sync(() => {
        const request = { name, isDone: Deferred.makeUnsafe<void>() }
        const others = waiting.get(session)
        if (isClosed) Deferred.doneUnsafe(request.isDone, Effect.interrupt)
        else if (others === undefined) {
          waiting.set(session, [request])
          Effect.runForkWith(services)(Effect.forkIn(serveAll(session), scope))
        } else others.push(request)
        return request.isDone
      })
    const store = (session: string) =>
      Effect.suspend(() => {
        const name = crypto.randomUUID()
        return Effect.andThen(log.post(mailbox, record(name, session)), enqueue(session, name))
      }).pipe(Effect.uninterruptible)
    const requests: Requests = {
      start: (session) => Effect.asVoid(store(session)),
      run: (session) => Effect.flatMap(store(session), Deferred.await)
    }
    claimsOf.set(requests, claims)
    const stored = Effect.map(log.mail(mailbox), (mail) =>
      mail.flatMap(({ question, reply }) => ("answer" in reply ? [[question, reply.answer as string] as const] : []))
    )
    for (const [name, session] of yield* stored) yield* enqueue(session, name)

    // the process that has stored a new request is about to claim its session
    let older = new Set<string>()
    const adopt = Effect.gen(function* () {
      const all = yield* claims.noticingOutages(stored)
      const left = all.filter(([name, session]) => older.has(name) && !waiting.has(session))
      older = new Set(all.map(([name]) => name))
      // the work tells the followers in this process if the log fails
      const isTaken = (session: string) => Effect.orElseSucceed(claims.isTaken(session), () => false)
      for (const [name, session] of left) if (!(yield* isTaken(session))) yield* enqueue(session, name)
    })
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(reallySleep(scanEvery), Effect.ignore(adopt))))
    return requests
  })
})
