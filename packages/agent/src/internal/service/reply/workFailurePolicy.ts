/**
 * Decides what follows when work cannot be done: a retry, an entry in the inbox, or both.
 */
import type { Log } from "@toolscope/core"
import { defaultService, serviceNameOfChat, reportStalledSession } from "@toolscope/core/internal/shared/chats"
import { logError } from "@toolscope/core/internal/shared/mistakes"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Current, Settings } from "../../options/chat.ts"
import type { Store } from "../../options/host.ts"
import { isTransientLogError } from "../events/writer.ts"
import { maxCrashes, maxHandovers } from "../host/workAttempts.ts"
import type { WorkItem, Reschedule } from "../host/worker.ts"
import type { LogEffect } from "../records.ts"
import { chatStoppedError, type UserFailure } from "./appRunner.ts"

type Listener = (error: unknown, user: Current) => Promise<void>

/** Tells `createChats` why a chat or a background call cannot run. */
export const OnFailure: Context.Reference<Listener | undefined> = Context.Reference<Listener | undefined>(
  "@toolscope/agent/OnFailure",
  { defaultValue: () => undefined }
)

const whyCrashed = `the server has crashed ${maxCrashes} times while it worked on this`
const whyHandedOver = `the server has run out of time ${maxHandovers} times while it worked on this`

/** After so many failures, or about a minute, the session gets an inbox entry. Reports repeat at the same interval. */
const failuresPerReport = 12

/** After so many failures, or about an hour, we stop retrying. */
const maxFailures = 72

export class WorkFailurePolicy {
  private readonly log: Store
  private readonly storedServiceName: string
  private readonly workItem: WorkItem

  constructor(log: Store, { serviceName = defaultService }: Settings, workItem: WorkItem) {
    this.log = log
    this.storedServiceName = serviceNameOfChat(serviceName)
    this.workItem = workItem
  }

  private addInboxEntry(
    waitingTool: string | undefined,
    why: string,
    error: string,
    canRetry: boolean
  ): LogEffect<undefined> {
    const tool = waitingTool ?? "chat"
    return Effect.as(
      reportStalledSession(this.log, this.workItem.session, {
        keeper: this.storedServiceName,
        tool,
        why,
        error,
        canRetry
      }),
      undefined
    )
  }

  /** Logs a failure, and gives it to the application once for each request. */
  reportFailure(error: unknown, user: Current): Effect.Effect<void> {
    const { failures, hasNewRequest, session } = this.workItem
    return Effect.gen(function* () {
      if (error === chatStoppedError) return
      if (hasNewRequest || failures % failuresPerReport === 0) yield* logError(`the chat ${session} cannot run`, error)
      const listener = yield* OnFailure
      if (!hasNewRequest || listener === undefined) return
      yield* Effect.timeoutOption(
        Effect.promise(() => listener(error, user)),
        "2 seconds"
      )
    })
  }

  /**
   * Retries with backoff, for work that somebody relies on and whose application function has failed. Returns
   * `undefined` after the last retry.
   */
  scheduleRetry({ message }: UserFailure, tool: string | undefined): LogEffect<Reschedule | undefined> {
    const { failures } = this.workItem
    if (failures < failuresPerReport)
      return Effect.succeed({ dueInMillis: Math.min(1_000 * 2 ** failures, 5_000), marksRequestsServed: true })
    const reschedule = failures < maxFailures ? { dueInMillis: 60_000, marksRequestsServed: true } : undefined
    const mustReport = failures % failuresPerReport === 0 || reschedule === undefined
    const report = mustReport ? this.addInboxEntry(tool, "the application keeps failing", message, true) : Effect.void
    return Effect.as(report, reschedule)
  }

  /** Adds an inbox entry for work that would only fail again. */
  reportPermanentFailure(error: string, tool?: string): LogEffect<undefined> {
    return this.addInboxEntry(tool, "the present code cannot run it", error, true)
  }

  get whyGivenUp(): string {
    return this.workItem.crashes >= maxCrashes ? whyCrashed : whyHandedOver
  }

  giveUp(tool: string | undefined): LogEffect<undefined> {
    if (this.workItem.crashes < maxCrashes)
      return this.addInboxEntry(
        tool,
        "it was given up: it needs a longer timeout for work, or a longer drain",
        whyHandedOver,
        false
      )
    return this.addInboxEntry(tool, "it was given up, so that it ends no further process", whyCrashed, false)
  }

  /**
   * Decides when to retry after a failure of the log. `failResponses` ends the responses that wait in this process. We
   * do not call it for a first failure, which may be one lost connection, unless the log is full.
   */
  handleLogError(error: Log.LogError, failResponses: () => void): Effect.Effect<Reschedule | undefined> {
    return Effect.gen({ self: this }, function* () {
      const { failures, session } = this.workItem
      const { _tag } = error.reason
      const reschedule = { dueInMillis: 5_000, marksRequestsServed: false }
      if (_tag === "Replaced") return reschedule
      if (_tag === "Full" || failures > 0) failResponses()
      if (failures % failuresPerReport === 0) yield* logError(`the chat ${session} waits, because ${error.message}`)
      if (_tag === "NewerSchema") return { ...reschedule, errorForThisProcess: error }
      if (isTransientLogError(error)) return reschedule
      if (failures === 0) return { dueInMillis: 0, marksRequestsServed: true }
      return yield* Effect.orElseSucceed(this.reportPermanentFailure(error.message), () => ({
        dueInMillis: 60_000,
        marksRequestsServed: true
      }))
    })
  }
}
