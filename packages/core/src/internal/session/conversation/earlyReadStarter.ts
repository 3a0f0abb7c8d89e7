/**
 * `EarlyReadStarter` owns the reads of one turn that start while the model still writes (the option `early`). The turn's
 * fan-out adopts them instead of running them again. `../earlyReads.ts` decides whether a rule or a limit has a say.
 *
 * - **No read overtakes a write.** Nothing starts behind a call that may change something.
 * - **Within `concurrency`.** The turn starts its calls in the order of the response, so each earlier call keeps a
 *   permit until it has succeeded.
 * - **The whole response decides.** A read is stopped and awaited if the response fails, or does not have that very call.
 */
import * as Effect from "effect/Effect"
import type * as Plan from "../../../Plan.ts"
import type { CallReport, StopReason } from "../../../Report.ts"
import type { Watcher } from "../../duplicates/watcher.ts"
import type { EarlyReadListener, EarlyReadRun } from "../../engine/agents/earlyRead.ts"
import { startEarlyRead } from "../earlyReads.ts"
import type { FanoutOptions, Session } from "../types.ts"
import { Conversation } from "./conversation.ts"

/** A call of the response that is arriving. */
export interface ArrivingCall<Call> {
  /** Its id in the plan of the turn. */
  readonly key: string
  /** Whether it may change something, so that it and all later calls wait for the turn. */
  readonly isBarrier: boolean
  /** Absent until the parameters are complete. */
  readonly call: Call | undefined
}

interface ReadRequest<Call> extends Partial<Omit<EarlyReadListener, "dropped">> {
  readonly key: string
  readonly call: Call
  readonly plan: Plan.Any
  readonly session: Session
  readonly watcher: Watcher
  readonly options: FanoutOptions
  /** `isInResponse`: the turn runs this call again. */
  readonly dropped: (report: CallReport, isInResponse: boolean) => void
}

interface StartedRead<Call> {
  readonly call: Call
  readonly run: EarlyReadRun
  isInResponse: boolean
}

const responseFailed = { source: "parent", reason: "the answer of the model did not arrive" } as const
const notInTurn = { source: "parent", reason: "the turn does not run this call" } as const

export class EarlyReadStarter<Call extends { readonly name: string }> {
  private readonly concurrency: number
  private readonly readByKey = new Map<string, StartedRead<Call>>()
  /** The calls of the arriving response that have had their chance to start. */
  private triedKeys = new Set<string>()

  constructor(concurrency: number) {
    this.concurrency = concurrency
  }

  /** The reads that the fan-out of the turn may adopt. */
  get readsByPath(): ReadonlyMap<string, EarlyReadRun> {
    return new Map(Array.from(this.readByKey, ([key, { run }]) => [`/${key}`, run]))
  }

  /** Passes each call that may start now to `decodeAndStart`, once. That calls `start` if the call is valid. */
  startReadyReads<R>(
    calls: Iterable<ArrivingCall<Call>>,
    decodeAndStart: (call: Call, key: string) => Effect.Effect<void, never, R>
  ): Effect.Effect<void, never, R> {
    return Effect.gen({ self: this }, function* () {
      const { triedKeys } = this
      let freePermits = this.concurrency
      for (const { call, isBarrier, key } of calls) {
        if (freePermits === 0 || isBarrier) return
        if (call !== undefined && !triedKeys.has(key)) {
          triedKeys.add(key)
          yield* decodeAndStart(call, key)
        }
        if (this.readByKey.get(key)?.run.report?.verdict !== "succeeded") freePermits--
      }
    })
  }

  /** Does nothing if the read must wait for its turn. */
  start({ call, key, options, plan, session, watcher, ...listener }: ReadRequest<Call>): Effect.Effect<void> {
    // After a write that may have happened, the model is invited to check it with certain tools. The turn of such a read
    // waits until that write has had time to land (`landsWithin`), and must not adopt a result from before that.
    const mayVerifyWrite = watcher.memory.verificationReads.invitationsForTool(call.name).length > 0
    const isStoppedWriteRunning = new Conversation(watcher, session.quarantine).listLeftBehind().length > 0
    if (mayVerifyWrite || isStoppedWriteRunning) return Effect.void
    return startEarlyRead(session, key, plan, options, {
      started: (run) => {
        this.readByKey.set(key, { call, run, isInResponse: false })
        listener.started?.(run)
      },
      progress: (progress) => listener.progress?.(progress),
      closed: () => listener.closed?.(),
      dropped: (report) => {
        const isInResponse = this.readByKey.get(key)?.isInResponse === true
        this.readByKey.delete(key)
        listener.dropped(report, isInResponse)
      }
    })
  }

  /** Stops and awaits the reads that the complete response does not have, and those that must run again. */
  keepOnly(isInResponse: (call: Call, key: string) => boolean): Effect.Effect<void> {
    return Effect.suspend(() => {
      for (const [key, read] of this.readByKey) read.isInResponse = isInResponse(read.call, key)
      return this.dropAndAwait(notInTurn, (read) => read.run.mustRunAgain || !read.isInResponse)
    })
  }

  /** The response has failed. Awaiting its reads now would hold up the model's attempt, so `beginResponse` does that. */
  failResponse(): void {
    for (const { run } of this.readByKey.values()) run.drop(responseFailed)
  }

  /** Stops and awaits the reads of an earlier response. */
  readonly beginResponse: Effect.Effect<void> = Effect.suspend(() => {
    this.triedKeys = new Set()
    return this.dropAndAwait(responseFailed)
  })

  /** Stops and awaits the reads that no call has adopted. */
  readonly stopUnadopted: Effect.Effect<void> = Effect.suspend(() => this.dropAndAwait(notInTurn))

  private dropAndAwait(reason: StopReason, shouldDrop = (_: StartedRead<Call>) => true): Effect.Effect<void> {
    const readsToDrop = [...this.readByKey.values()].filter(shouldDrop)
    for (const { run } of readsToDrop) run.drop(reason)
    return Effect.forEach(readsToDrop, ({ run }) => run.drained, { discard: true })
  }
}
