/**
 * The types of the public module `Trace`.
 */
import type { CallReport, NodeReport, Report, RunEvent } from "@toolscope/core/Format"

/**
 * An event of a journal. `journal.dropped` says that an observer was too slow for some events.
 *
 * @since 0.1.0
 */
export type Event = RunEvent | { readonly type: "journal.dropped"; readonly session: string; readonly count: number }

/**
 * A stretch of time in a lane. `from` and `to` are milliseconds since 1970.
 *
 * | `kind` | the call |
 * | --- | --- |
 * | `queued` | waits for a permit |
 * | `attempt` | runs |
 * | `stopping` | was told to stop, and has not ended |
 * | `cleanup` | has ended its handler after the stop, but not its finalizers |
 * | `leftBehind` | did not end in time, and may still run |
 * | `backOff` | waits for its next attempt |
 * | `question` | waits for a person |
 * | `undo` | is being undone |
 * | `gap` | did something that nobody recorded, because no process ran |
 *
 * @since 0.1.0
 */
export interface Span {
  readonly kind: "queued" | "attempt" | "stopping" | "cleanup" | "leftBehind" | "backOff" | "question" | "undo" | "gap"
  readonly from: number
  readonly to: number
  readonly attempt?: number
  /** The end of the attempt that this belongs to. Absent if the journal ends first. */
  readonly result?: Extract<RunEvent, { readonly type: "attempt.ended" }>["result"] | "leftBehind"
  readonly text: string
}

/**
 * Something that happened at one moment.
 *
 * @since 0.1.0
 */
export interface Mark {
  readonly kind: "committed" | "compensated" | "compensationFailed" | "unknown" | "refused" | "late"
  readonly at: number
  /** The idempotency key of the write whose state this mark reports. */
  readonly key?: string
  readonly text: string
}

/**
 * The lane of a call.
 *
 * @since 0.1.0
 */
export interface Lane {
  readonly kind: "call"
  readonly run: string
  readonly path: string
  readonly depth: number
  /** Describes the policies that wrap this call, such as `advisory`. */
  readonly words: ReadonlyArray<string>
  readonly tool: string
  /** Whether the tool may change something. */
  readonly mayAct: boolean
  /** `undefined` if the journal ends before the call has, or if the call ended with its caller. */
  readonly outcome: CallReport["outcome"] | undefined
  /**
   * Whether the caller ended without resuming the child run that contains this call. The caller then reports the
   * call's writes.
   */
  readonly endedWithCaller: boolean
  /** Whether the call contributed to the result. `undefined` if the journal has no report. */
  readonly used: boolean | undefined
  /** Present if the call got the result of an earlier one, under `once`. */
  readonly shared?: true
  readonly attempts: number
  readonly leftBehind: boolean
  /** When the call ended. */
  readonly endedAt: number | undefined
  readonly spans: ReadonlyArray<Span>
  readonly marks: ReadonlyArray<Mark>
}

/**
 * The row of a policy that has children.
 *
 * @since 0.1.0
 */
export interface Group {
  readonly kind: "policy"
  readonly run: string
  readonly path: string
  readonly depth: number
  readonly words: ReadonlyArray<string>
  readonly decision: NodeReport["decision"] | undefined
  readonly decidedBy: NodeReport["decidedBy"]
  readonly decidedAt: number | undefined
  /** Whether the handler of the call above runs this plan. */
  readonly isNested: boolean
}

/**
 * One fan-out with all that its handlers ran.
 *
 * @since 0.1.0
 */
export interface Fanout {
  readonly run: string
  readonly session: string
  /** The number of the fan-out in its session. */
  readonly epoch: number
  /** `unfinished`: the journal ends before the fan-out. */
  readonly status: Report["status"] | "unfinished"
  readonly reason: Report["reason"]
  /** Whether the report lists an open question. A fan-out that was handed over is suspended without one. */
  readonly hasOpenQuestions: boolean
  /** When the fan-out opened, or when its first read began, if an agent started that early. */
  readonly startedAt: number
  /** When the fan-out returned, or the last event. */
  readonly endedAt: number
  /** The last event of all, such as a late answer. */
  readonly lastAt: number
  /** When something was first asked to stop. */
  readonly stoppedAt: number | undefined
  /** The policy at the root, unless the plan is a single call. */
  readonly root: Group | undefined
  /** All calls and policies below the root, in plan order. */
  readonly rows: ReadonlyArray<Lane | Group>
  readonly budget: Report["budget"]
}

/**
 * @since 0.1.0
 */
export interface Trace {
  readonly session: string
  readonly fanouts: ReadonlyArray<Fanout>
  /** How many events an observer has missed. */
  readonly dropped: number
}
