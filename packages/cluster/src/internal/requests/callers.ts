/**
 * `Callers` owns the requests for whose replies this process waits. A reply comes from the job's entity if that is here,
 * and otherwise from the storage, after a notification or at the next poll.
 *
 * **A request that waits is not sent again.** We only ask again if the storage has neither the request nor its reply.
 */
import type { OutgoingRequest } from "effect/cluster/Message"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import type { Sharding } from "effect/cluster/Sharding"
import * as Arr from "effect/Array"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import type { Run } from "../protocol.ts"

type Storage = MessageStorage["Service"]

/** The end of a request, as its caller learns it. */
export type Outcome =
  | { readonly _tag: "Answered"; readonly reply: Exit.Exit<string> }
  | { readonly _tag: "Lost" }
  /** The request was to begin a new job, but the log already has that job. */
  | { readonly _tag: "NotStored" }

export const notStored: Outcome = { _tag: "NotStored" }

export interface Caller {
  readonly message: OutgoingRequest<typeof Run>
  readonly outcome: Deferred.Deferred<Outcome>
  isStored: boolean
}

const pollMillis = 1_000
const requestsPerRead = 500

export class Callers {
  private readonly waiting = new Map<string, Caller>()
  private readonly hasCallers = Latch.makeUnsafe()

  add(message: Caller["message"]): Caller {
    const caller: Caller = { message, outcome: Deferred.makeUnsafe(), isStored: false }
    this.waiting.set(String(message.envelope.requestId), caller)
    this.hasCallers.openUnsafe()
    return caller
  }

  remove({ message }: Caller): void {
    this.waiting.delete(String(message.envelope.requestId))
  }

  find(requestId: bigint | string): Caller | undefined {
    return this.waiting.get(String(requestId))
  }

  answer(requestId: bigint, reply: Exit.Exit<string>): void {
    const caller = this.find(requestId)
    if (caller !== undefined) Deferred.doneUnsafe(caller.outcome, Exit.succeed({ _tag: "Answered", reply }))
  }

  /** Call this only after all jobs have left. A parent would only ask again. */
  interruptAll(): void {
    for (const { outcome } of this.waiting.values()) Deferred.doneUnsafe(outcome, Exit.interrupt())
  }

  readReplies(storage: Storage, callers: ReadonlyArray<Caller>) {
    return Effect.map(storage.repliesFor(callers.map(({ message }) => message)), (replies) => {
      for (const reply of replies) if (reply._tag === "WithExit") this.answer(reply.requestId, reply.exit)
    })
  }

  /** Reads the replies of other runners each second, and looks for lost requests once in a lease. */
  poll(sharding: Sharding["Service"], storage: Storage, leaseMillis: number): Effect.Effect<never> {
    const roundsPerLease = Math.ceil(leaseMillis / pollMillis)
    return Effect.gen({ self: this }, function* () {
      for (let round = 1; ; round++) {
        if (this.waiting.size === 0) this.hasCallers.closeUnsafe()
        yield* Effect.andThen(this.hasCallers.await, Effect.sleep(pollMillis))
        const looksForLost = round % roundsPerLease === 0
        const callers = [...this.waiting.values()].filter(
          ({ isStored, message }) =>
            isStored && (looksForLost || !sharding.hasShardId(message.envelope.address.shardId))
        )
        for (const some of Arr.chunksOf(callers, requestsPerRead)) {
          const read: Effect.Effect<void, unknown> = looksForLost
            ? this.findLost(storage, some)
            : this.readReplies(storage, some)
          // after a failover, a connection may stay silent
          yield* Effect.ignore(Effect.timeout(read, Math.max(leaseMillis, 10_000)))
        }
      }
    })
  }

  /** Reads the requests first, so that one that is answered in between does not count as lost. */
  private findLost(storage: Storage, callers: ReadonlyArray<Caller>) {
    return Effect.gen({ self: this }, function* () {
      const unanswered = yield* storage.unprocessedMessagesById(
        callers.map(({ message }) => message.envelope.requestId)
      )
      const ids = new Set(unanswered.map(({ envelope }) => envelope.requestId))
      const others = callers.filter(({ message }) => !ids.has(message.envelope.requestId))
      yield* this.readReplies(storage, others)
      for (const { outcome } of others) Deferred.doneUnsafe(outcome, Exit.succeed({ _tag: "Lost" }))
    })
  }
}

export class RunnerCallers extends Context.Service<RunnerCallers, Callers>()("@toolscope/cluster/RunnerCallers") {}
