/**
 * The events of one run, sorted by call and attempt.
 *
 * Custom laws can reach these members through `Run.index`, so their names are fixed.
 */
import type { Contract, Report } from "@toolscope/core"
import type { Record } from "../../Ledger.ts"
import type { EffectTrace } from "./effectTraces.ts"
import type { PlanNode } from "./tree.ts"
import type { Event, EventOf } from "./eventTypes.ts"

export type CallJson = Report.Json["calls"][number]

export interface AttemptTrace {
  readonly number: number
  readonly started: ReadonlyArray<EventOf<"attempt.started">>
  readonly refused: ReadonlyArray<EventOf<"attempt.refused">>
  readonly ended: ReadonlyArray<EventOf<"attempt.ended">>
  readonly leftBehind: ReadonlyArray<EventOf<"attempt.leftBehind">>
  /** The stops that reached it. */
  readonly delivered: ReadonlyArray<EventOf<"stop.delivered">>
  /** Answers that came after the attempt was left behind. */
  readonly late: ReadonlyArray<EventOf<"response.late">>
  /** The effects that reached the gate, including refused ones, in order. */
  readonly asked: ReadonlyArray<EventOf<"effect.intended" | "effect.refused">>
  /** Requests to stop this attempt. */
  readonly stops: ReadonlyArray<EventOf<"stop.requested">>
  readonly records: ReadonlyArray<Record>
  /** True if its call stayed open when the run was suspended or its process ended. The handler may run again after the resume. */
  readonly isSuspended: boolean
  /** The next `fanout.resumed`, if this attempt had not ended by then. The laws treat that event as the end of such an **orphan**. */
  readonly orphaned: EventOf<"fanout.resumed"> | undefined
  /** The contract under which it began. */
  readonly contract: Contract.Data | undefined
}

export interface CallTrace {
  readonly node: PlanNode
  readonly id: string
  readonly events: ReadonlyArray<Event>
  readonly attempts: ReadonlyArray<AttemptTrace>
  readonly stops: ReadonlyArray<EventOf<"stop.requested">>
  readonly settled: ReadonlyArray<EventOf<"call.settled">>
  /** The effects of the call itself, according to the journal. */
  readonly effects: ReadonlyArray<EffectTrace>
  /** The effects of its child runs, which were undone by them or with the call. */
  readonly inner: ReadonlyArray<EffectTrace>
  /** Keys of effects in child runs that closed after the call had been left behind. */
  readonly doubtful: ReadonlySet<string>
  /** All events of its child runs. */
  readonly inside: ReadonlyArray<Event>
  /** Late ends of undos that had been left behind. */
  readonly lateUndos: ReadonlyArray<EventOf<"response.late">>
  /** The contract of its last attempt that began. */
  readonly contract: Contract.Data | undefined
  /** The contract of the first attempt that began, then each contract that was deployed before the call settled. */
  readonly contracts: ReadonlyArray<Contract.Data | undefined>
  readonly report: CallJson | undefined
}

/** The events of a {@link Run}, sorted. */
export interface Index {
  readonly opened: EventOf<"fanout.opened"> | undefined
  /** The last close, unless the run was resumed after it. */
  readonly closed: EventOf<"fanout.closed"> | undefined
  /** Present if the owner left without receiving the result. */
  readonly abandoned: EventOf<"fanout.abandoned"> | undefined
  /** Present if an atomic scope around the run has failed, after the run had changed something. */
  readonly discarded: EventOf<"fanout.discarded"> | undefined
  readonly resumes: ReadonlyArray<EventOf<"fanout.resumed">>
  /** Each close that was followed by a resume. */
  readonly suspensions: ReadonlyArray<{
    readonly closed: EventOf<"fanout.closed">
    readonly resumed: EventOf<"fanout.resumed">
  }>
  readonly report: Report.Json | undefined
  readonly nodes: ReadonlyArray<PlanNode>
  readonly root: PlanNode
  readonly calls: ReadonlyArray<CallTrace>
  readonly call: (id: string) => CallTrace | undefined
  /** The position of an event in the run. */
  readonly place: (event: Event) => number
  /** The first decision of a node. */
  readonly decided: (node: PlanNode) => EventOf<"policy.decided"> | undefined
}
