/**
 * A runner needs two things to answer a request: the `Program` as its layer has implemented it, and the request.
 */
import type { BoundedCache } from "@toolscope/core/internal/shared/data"
import type * as Journal from "@toolscope/core/Journal"
import type * as Session from "@toolscope/core/Session"
import type { JobRun } from "@toolscope/durable/internal/shared/runners"
import type * as Context from "effect/Context"
import type * as Deferred from "effect/Deferred"
import type * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { Definition } from "./definition.ts"
import type { Ancestors } from "./overdueParents.ts"
import type { RunRequest } from "./protocol.ts"
import type { JobAtStart } from "./storedJob.ts"
import type { Turns } from "./lines/turns.ts"
import type { Again } from "./rounds.ts"

/** A `Program` with the code and the options of its layer. */
export interface Implementation<I, A, E> extends Definition<I, A, E> {
  readonly code: (input: I, id: string) => Effect.Effect<A | Again<I>, E>
  readonly layerServices: Context.Context<never>
  /** Builds the option `services` for one job. */
  readonly makeOwnServices: ((input: I) => Effect.Effect<Context.Context<never>, never, Scope>) | undefined
  /** Whether a job continues with its stored texts after a deploy has reworded them. */
  readonly keepsStoredWords: boolean
  /** The option `owner`, which names the user of a job. */
  readonly findOwner: ((input: I) => string) | undefined
  readonly settings: Pick<Session.ResumableOptions, "maxCrashes" | "tools">
  /** For how long a job is tried again. */
  readonly tryForMillis: number
  /** Whether the inbox's worker would repeat a failed undo. */
  readonly repeatsUndos: boolean
  /** Decides when a job may run under the options `key` and `concurrency`. */
  readonly turns: Turns
  /** Finds the jobs that wait for a child job, which go first if both are overdue. */
  readonly ancestors: Ancestors
  /** The requests of the jobs that were last suspended here. With one, an answer wakes its job without a read. */
  readonly suspended: BoundedCache<RunRequest>
}

/** One request, as it arrives at the runner that owns its session. */
export interface Delivery {
  readonly id: string
  readonly request: RunRequest
  readonly journal: ReturnType<typeof Journal.make>
  /** Is done once somebody has stopped the session on this runner. */
  readonly stopped: Deferred.Deferred<void>
  /** The job's stored state, if the sender of the request has just read or stored it. It saves a read. */
  readonly headStart: JobAtStart | undefined
  /** Lets a caller on this runner have the reply before the cluster has stored its copy. */
  readonly tellCaller: (reply: string) => void
}

/** One try to answer a request. Another follows if the log is lost. */
export interface DeliveryTry extends Delivery {
  /** Remembers what this try has read, so that the log need not read it again. */
  readonly run: JobRun
}
