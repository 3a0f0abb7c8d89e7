/**
 * Decides what follows when work cannot be done: a later try, an entry in the inbox, or both.
 */
import type { Log } from "@toolscope/core"
import { defaultService, keeperOfService, noteStall } from "@toolscope/core/internal/shared/chats"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Current, Settings } from "../../options/chat.ts"
import type { Store } from "../../options/host.ts"
import { isTransientLogError } from "../events/writer.ts"
import { maxCrashes, maxHandovers } from "../host/workAttempts.ts"
import type { WorkItem, Reschedule } from "../host/worker.ts"
import type { Stored } from "../records.ts"
import { chatStoppedError, type UserFailure } from "./user.ts"

type Listener = (error: unknown, user: Current) => Promise<void>

/** Tells `createChats` why a chat or a background call cannot run. */
export const OnFailure: Context.Reference<Listener | undefined> = Context.Reference<Listener | undefined>(
  "@toolscope/agent/OnFailure",
  { defaultValue: () => undefined }
)

const whyCrashed = `the server has crashed ${maxCrashes} times while it worked on this`
const whyHandedOver = `the server has run out of time ${maxHandovers} times while it worked on this`

/** Counts of failures: after about a minute a person is told, and after about an hour we stop trying. */
const [listedAfter, lastTry] = [12, 72]

export class WorkFailurePolicy {
  private readonly log: Store
  private readonly keeper: string
  private readonly workItem: WorkItem

  constructor(log: Store, { serviceName = defaultService }: Settings, workItem: WorkItem) {
    this.log = log
    this.keeper = keeperOfService(serviceName)
    this.workItem = workItem
  }

  private list(waiting: string | undefined, why: string, error: string, canRetry: boolean): Stored<undefined> {
    const tool = waiting ?? "chat"
    return Effect.as(
      noteStall(this.log, this.workItem.session, { keeper: this.keeper, tool, why, error, canRetry }),
      undefined
    )
  }

  /** Logs a failure, and gives it to the application once for each request. */
  reportFailure(error: unknown, user: Current): Effect.Effect<void> {
    const { failures, hasNewRequest, session } = this.workItem
    return Effect.gen(function* () {
      if (error === chatStoppedError) return
      if (hasNewRequest || failures % listedAfter === 0) yield* Effect.logError(`the chat ${session} cannot run`, error)
      const listener = yield* OnFailure
      if (!hasNewRequest || listener === undefined) return
      yield* Effect.timeoutOption(
        Effect.promise(() => listener(error, user)),
        "2 seconds"
      )
    })
  }

  /** For work that somebody relies on, and that needs the application. */
  scheduleRetry({ message }: UserFailure, tool: string | undefined): Stored<Reschedule | undefined> {
    const { failures } = this.workItem
    if (failures < listedAfter)
      return Effect.succeed({ dueIn: Math.min(1_000 * 2 ** failures, 5_000), acknowledgesRequests: true })
    const reschedule = failures < lastTry ? { dueIn: 60_000, acknowledgesRequests: true } : undefined
    const isNews = failures % listedAfter === 0 || reschedule === undefined
    const listed = isNews ? this.list(tool, "the application keeps failing", message, true) : Effect.void
    return Effect.as(listed, reschedule)
  }

  /** For work that would only fail again. */
  reportPermanentFailure(error: string, tool?: string): Stored<undefined> {
    return this.list(tool, "the present code cannot run it", error, true)
  }

  get whyGivenUp(): string {
    return this.workItem.crashes >= maxCrashes ? whyCrashed : whyHandedOver
  }

  giveUp(tool: string | undefined): Stored<undefined> {
    if (this.workItem.crashes < maxCrashes)
      return this.list(
        tool,
        "it was given up: it needs a longer timeout for work, or a longer drain",
        whyHandedOver,
        false
      )
    return this.list(tool, "it was given up, so that it ends no further process", whyCrashed, false)
  }

  /** `tell` ends the responses that wait in this process. One lost connection is no reason for that. */
  handleLogError(error: Log.LogError, tell: () => void): Effect.Effect<Reschedule | undefined> {
    return Effect.gen({ self: this }, function* () {
      const { failures, session } = this.workItem
      const { _tag } = error.reason
      const reschedule = { dueIn: 5_000, acknowledgesRequests: false }
      if (_tag === "Replaced") return reschedule
      if (_tag === "Full" || failures > 0) tell()
      if (failures % listedAfter === 0) yield* Effect.logError(`the chat ${session} waits, because ${error.message}`)
      if (_tag === "NewerSchema") return { ...reschedule, errorForThisProcess: error }
      if (isTransientLogError(error)) return reschedule
      if (failures === 0) return { dueIn: 0, acknowledgesRequests: true }
      return yield* Effect.orElseSucceed(this.reportPermanentFailure(error.message), () => ({
        dueIn: 60_000,
        acknowledgesRequests: true
      }))
    })
  }
}
