/**
 * Lets one process at a time work on a session, when several serve one log, as in a rolling deploy. `Claims` owns the
 * claims of one host, and its heartbeat.
 *
 * - **Claim, then look.** A host stores its claim, and then reads the others. If one is alive, it steps back. So at most one
 *   of two hosts continues, and nobody has to replace a record.
 * - **Silence ends a claim.** A claim is dead if its process is gone, or if we have seen no new beat for a whole lease. No
 *   two clocks are compared.
 * - **Only a courtesy.** If a living host is taken for dead, the log and the feed refuse what it writes next.
 */
import type { Log } from "@toolscope/core"
import { claimsOf } from "@toolscope/core/internal/shared/chats"
import { Harness } from "@toolscope/core/internal/shared/sweep"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { Store } from "../../options/host.ts"
import { enter, fateOf, Holder } from "./processes.ts"
import { record, type Stored } from "../records.ts"

/** Milliseconds. */
const [lease, beatEvery, poll] = [15_000, 3_000, 250]

const isHolder = Schema.is(Holder)

const beatsOf = ({ token }: Holder): string => `#beats-${token}`

/** Other processes live in real time, whatever the clock of the application says. Only a sweep simulates them too. */
export const reallySleep = (millis: number): Effect.Effect<void> =>
  Effect.withFiber((fiber) => {
    if (fiber.getRef(Harness) !== undefined) return Effect.sleep(millis)
    return Effect.provideService(Effect.sleep(millis), Clock.Clock, Clock.Clock.defaultValue())
  })

export interface Claims {
  /** Waits until no other host works on the session, and keeps the others waiting while `work` runs. */
  readonly alone: <R>(
    session: string,
    work: Effect.Effect<void, Log.LogError, R>
  ) => Effect.Effect<void, Log.LogError, R>
  /** Whether another host works on the session. Removes dead claims. */
  readonly isTaken: (session: string) => Stored<boolean>
  readonly noticingOutages: <A>(request: Stored<A>) => Stored<A>
}

export const makeClaims = Effect.fnUntraced(function* (log: Store): Effect.fn.Return<Claims, never, Scope.Scope> {
  const self = yield* enter
  const held = new Set<string>()
  /** The records that we have failed to remove, and their mailboxes. */
  const litter = new Map<Log.Mail, string>()
  /** By claim: the last beat of its host, and when we first and last saw that beat. */
  const watched = new Map<string, { readonly beat: number; readonly since: number; seenAt: number }>()
  let count = 0

  const drop = (mailbox: string, mail: Log.Mail): Effect.Effect<void> =>
    Effect.match(log.drop(mailbox, mail), {
      onFailure: () => void litter.set(mail, mailbox),
      onSuccess: () => void litter.delete(mail)
    })

  /** Nobody can beat while the log is away or read-only, so every lease begins again after a failed or slow request. */
  const noticingOutages = <A>(request: Stored<A>): Stored<A> =>
    Effect.suspend(() => {
      const began = performance.now()
      return Effect.onExit(request, (exit) =>
        Effect.sync(() => {
          if (Exit.hasFails(exit) || performance.now() - began > beatEvery) watched.clear()
        })
      )
    })

  const isAlive = Effect.fnUntraced(function* (claim: string, holder: Holder) {
    const fate = holder.token === self.token ? "gone" : fateOf(holder)
    if (fate !== "unknown") return fate === "here"
    const beat = Math.max(0, ...(yield* noticingOutages(log.mail(beatsOf(holder)))).map(({ askedAt }) => askedAt))
    const now = performance.now()
    const seen = watched.get(claim)
    if (seen?.beat === beat) seen.seenAt = now
    else watched.set(claim, { beat, since: now, seenAt: now })
    return now - watched.get(claim)!.since < lease
  })

  const isTaken = Effect.fnUntraced(function* (session: string) {
    for (const mail of yield* noticingOutages(log.mail(claimsOf(session)))) {
      const holder = "answer" in mail.reply ? mail.reply.answer : undefined
      if (held.has(mail.question) || !isHolder(holder)) continue
      if (yield* isAlive(mail.question, holder)) return true
      yield* noticingOutages(log.drop(claimsOf(session), mail))
      if (holder.token !== self.token) yield* log.remove(beatsOf(holder))
    }
    return false
  })

  const alone: Claims["alone"] = Effect.fnUntraced(function* (session, work) {
    for (;;) {
      const claim = record(`${self.token} ${++count}`, self)
      const hasRun = yield* Effect.acquireUseRelease(
        Effect.sync(() => held.add(claim.question)),
        () =>
          Effect.flatMap(Effect.andThen(log.post(claimsOf(session), claim), isTaken(session)), (mustWait) =>
            mustWait ? Effect.succeed(false) : Effect.as(work, true)
          ),
        () => Effect.suspend(() => (held.delete(claim.question), drop(claimsOf(session), claim)))
      )
      if (hasRun) return
      // two hosts that have both stepped back must not return together
      do yield* reallySleep(poll * (0.5 + Math.random()))
      while (yield* isTaken(session))
    }
  })

  let last: Log.Mail | undefined
  const replaceBeat = Effect.fnUntraced(function* (next: Log.Mail | undefined) {
    if (next !== undefined) yield* Effect.ignore(log.post(beatsOf(self), next))
    if (last !== undefined) yield* drop(beatsOf(self), last)
    last = next
  }, Effect.uninterruptible)
  const beat = Effect.gen(function* () {
    yield* reallySleep(beatEvery)
    yield* replaceBeat(held.size === 0 ? undefined : { ...record("beat"), askedAt: ++count })
    for (const [mail, mailbox] of [...litter]) yield* drop(mailbox, mail)
    for (const [claim, { seenAt }] of watched) if (performance.now() - seenAt > lease) watched.delete(claim)
  })
  yield* Effect.addFinalizer(() => replaceBeat(undefined))
  yield* Effect.forkScoped(Effect.forever(beat))
  return { alone, isTaken, noticingOutages }
})
