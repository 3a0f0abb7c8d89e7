/**
 * One worker of the inbox for all Programs of a runner.
 *
 * A runner with five Programs asks the log once a second which of them have due entries, and not five times. Each
 * Program then visits its own sessions, with its own tools and options, so a slow one holds up no other.
 *
 * The Program that has joined first makes the rounds. When its layer closes, the next one takes over.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import { keeperColumnValues } from "../log/inbox/inboxIndex.ts"
import { findInboxIndex } from "./search.ts"
import { makeRounds, repeatRounds, startWorker, type Worker } from "./worker.ts"

interface Member {
  /** The names under which the index lists the entries of this Program. */
  readonly serviceNames: ReadonlyArray<string>
  readonly hasDueEntries: Latch.Latch
}

export class SharedWorker {
  private readonly members = new Set<Member>()
  /** Its holder makes the rounds. */
  private readonly lead = Semaphore.makeUnsafe(1)

  /** Works on the entries of one Program until the scope closes. All members must have the same log. */
  join<R>(worker: Worker<R>): Effect.Effect<void, never, R | Scope.Scope> {
    const listDueServiceNames = findInboxIndex(worker.log)?.dueServiceNames
    // the log of a sweep is in memory, where a further worker costs nothing
    if (listDueServiceNames === undefined) return Effect.asVoid(startWorker(worker))

    const dispatchVisits = (now: number) => {
      const allServiceNames = [...this.members].flatMap(({ serviceNames }) => serviceNames)
      return Effect.map(listDueServiceNames(now, allServiceNames), (dueServiceNames) =>
        this.notifyMembers(dueServiceNames)
      )
    }
    return Effect.gen({ self: this }, function* () {
      const { runLastRound, runRound, visitDueSessions } = yield* makeRounds({ ...worker, dispatchVisits })
      const member: Member = { serviceNames: keeperColumnValues(worker.serviceName), hasDueEntries: Latch.makeUnsafe() }
      this.members.add(member)
      yield* Effect.addFinalizer(() => {
        this.members.delete(member)
        return runLastRound
      })
      const { hasDueEntries } = member
      // after a failure, the entries stay due, and the next round warns if the log is still away
      const visitWhenDue = Effect.all([hasDueEntries.await, hasDueEntries.close, Effect.ignore(visitDueSessions)])
      yield* Effect.forkScoped(Effect.forever(visitWhenDue))
      yield* Effect.forkScoped(this.lead.withPermit(repeatRounds(worker, runRound)))
    })
  }

  private notifyMembers(dueServiceNames: ReadonlyArray<string>): void {
    for (const { hasDueEntries, serviceNames } of this.members)
      if (serviceNames.some((serviceName) => dueServiceNames.includes(serviceName))) hasDueEntries.openUnsafe()
  }
}
