/**
 * The types that the stages of an execution share. An execution runs the code of a job once, from the top:
 * `executeJob.ts` begins it, `concludeExecution.ts` makes its result, and `executeAgain.ts` decides whether another one
 * follows.
 */
import type * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type { Log } from "../../Log.ts"
import type { JobRecord } from "../log/encode.ts"
import type { RunningJobEntry } from "../log/mailbox.ts"
import type { SessionSpan } from "../telemetry/sessionSpan.ts"
import type { OnOpen } from "./nestedJobs.ts"
import type { OpenedJob, Retries } from "./openJob.ts"
import type { Job, JobEnd } from "./job.ts"
import type * as Tool from "../../Tool.ts"
import type { DivergenceRetries } from "./replay/divergenceRetries.ts"

/** The checked options of one `Session.run`. */
export interface JobRequest<A, E, R> {
  readonly code: Effect.Effect<A, E, R>
  readonly id: string
  readonly log: Log
  /** What the first tick of a new session stores about the job, such as its user. */
  readonly record: JobRecord | undefined
  readonly tools: ReadonlyArray<Tool.Any>
  readonly drainMillis: number
  /** Whether every error of a read counts as temporary. */
  readonly retryReads: boolean
  readonly onOpen: OnOpen | undefined
  /** Which temporary failures of an earlier execution this one tries again. */
  readonly retries: Retries
  readonly onInterrupt: () => "stop" | "handOver"
  /** Whether the job replays only to be stopped: at the caller's request, or because the job around it is being stopped. */
  readonly isStopRequested: boolean
  readonly isParentStopping: boolean
  /** Whether to wait if another process is in the middle of a write of this job (`otherWriter.ts`). */
  readonly waitsForOtherWriter: boolean
  /** This job's entry among those that run in this process. Replies, signals and stops reach the job through it. */
  readonly entry: RunningJobEntry
  /** Decides whether another replay may mend a divergence. All executions of one `Session.run` share it. */
  readonly divergenceRetries: DivergenceRetries
}

/** An execution whose code has exited. */
export interface ExitedExecution<A, E, R> {
  readonly request: JobRequest<A, E, R>
  readonly opened: OpenedJob
  readonly job: Job
  /** The fiber that has called `Session.run`. */
  readonly callingFiber: Fiber.Fiber<unknown, unknown>
  readonly span: SessionSpan | undefined
  /**
   * Present if the job has ended before its code did: it is suspended, its log has failed, or its replay has diverged.
   * It replaces the code's exit. A failure of the log may still set it after that exit.
   */
  earlyEnd: JobEnd | undefined
  /** Whether somebody has stopped this job by its id: in this process, or through a mark in its mailbox. */
  readonly isStoppedFromOutside: boolean
}
