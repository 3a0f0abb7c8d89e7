/**
 * The **report** of a fan-out lists every call of the plan in plan order with its outcome, and how each policy decided.
 *
 * A report holds the values and errors of the tools themselves. {@link toJson} turns it into the public JSON form
 * (`toolscope schema report`).
 *
 * @since 0.1.0
 */
import type * as Schema from "effect/Schema"
import type { CallError } from "./CallError.ts"
import type { Shortage, Usage } from "./Budget.ts"
import * as Contract from "./Contract.ts"
import type * as Format from "./Format.ts"
import type { EffectReport, NodeReport, StopReason } from "./Format.ts"
import * as json from "./internal/json.ts"
import type { Outcome } from "./Outcome.ts"
import type { Question } from "./Question.ts"

export type { EffectReport, NodeReport, StopReason } from "./Format.ts"

/**
 * One call of the plan, and its end.
 *
 * @since 0.1.0
 */
export interface CallReport<out A = unknown, out E = unknown> {
  /** The path of the call in the plan; `/` for a call at the root. */
  readonly id: string
  readonly tool: string
  readonly contract: Contract.Contract
  readonly outcome: Outcome<A, E>
  readonly verdict: "succeeded" | "failed" | "none"
  /** Whether the verdict is success, and every policy above succeeded and counted the call. */
  readonly used: boolean
  /** How many attempts started. */
  readonly attempts: number
  readonly effects: ReadonlyArray<EffectReport>
  readonly stoppedBy?: StopReason
  /** Whether an attempt had not ended when Toolscope stopped waiting for it. The quarantine holds it. */
  readonly leftBehind: boolean
  /** An error with which the call ended after it had been stopped. */
  readonly afterStop?: E | CallError
  /** A failure or defect in the cleanup of the handler. The outcome stays the same. */
  readonly cleanup?: string
  /** The attempts that answered after they had been left behind, while the fan-out was still open. */
  readonly late?: ReadonlyArray<number>
  /** Why the budget did not let an attempt start. */
  readonly budget?: Shortage
  /** When the first attempt started, in milliseconds since 1970. */
  readonly startedAt?: number
  readonly settledAt: number
}

/**
 * Everything that happened in a fan-out.
 *
 * @since 0.1.0
 */
export interface Report {
  readonly runId: string
  readonly status: "succeeded" | "failed" | "suspended" | "interrupted"
  /** The value, in the shape of the plan, if the fan-out succeeded. */
  readonly value?: unknown
  /** The tag of the reason and the calls that it names, if the fan-out failed. */
  readonly reason?: { readonly _tag: string; readonly calls: ReadonlyArray<string> }
  readonly calls: ReadonlyArray<CallReport>
  /** Every policy of the plan, in plan order. */
  readonly nodes: ReadonlyArray<NodeReport>
  /** Whether every started attempt has ended. If not, calls that are `leftBehind` may still change something. */
  readonly drained: boolean
  /** Milliseconds from the decision of the plan until the last attempt had ended, or was left behind. */
  readonly drainMillis: number
  /** The amounts that the fan-out used of its own budget; `{}` if it had none. */
  readonly budget: Usage
  /** All questions, in the order in which they were asked. */
  readonly questions: ReadonlyArray<Question>
  /** Why the journal refused a record. Only this report knows what happened after that. */
  readonly journalRefused?: string
}

/**
 * The public JSON form.
 *
 * @since 0.1.0
 */
export type Json = Format.Report

/** Turn the values and errors of a call into JSON. */
export interface Encoders {
  readonly value: (value: unknown) => unknown
  readonly error: (error: unknown) => unknown
}

/** @internal */
export const encoders = new WeakMap<CallReport, Encoders>()

/** @internal */
export const values = new WeakMap<Report, () => unknown>()

const encodersOf = (call: CallReport): Encoders => encoders.get(call) ?? { value: json.sanitize, error: json.sanitize }

/**
 * The public JSON form of one call, for those who see calls settle before there is a report.
 *
 * @since 0.1.0
 */
export const callToJson = (call: CallReport): Json["calls"][number] => {
  const { afterStop, contract, id, outcome, tool, used, verdict, ...rest } = call
  const { error: encodeError, value: encodeValue } = encodersOf(call)
  return {
    id,
    tool,
    contract: Contract.toData(contract),
    outcome: outcome._tag,
    verdict,
    used,
    ...(outcome._tag === "Succeeded" ? { value: encodeValue(outcome.value) as Schema.Json } : {}),
    ...("error" in outcome ? { error: json.error(outcome.error, encodeError) } : {}),
    ...rest,
    ...(afterStop === undefined ? {} : { afterStop: json.error(afterStop, encodeError) })
  }
}

/**
 * Turns a report into its public JSON form. The schemas of the tools encode values and errors. Anything that still is
 * not JSON is described, never dropped.
 *
 * @since 0.1.0
 */
export const toJson = (report: Report): Json => {
  const { calls, drainMillis, drained, journalRefused, nodes, reason, runId, status, value } = report
  const valueJson = values.get(report) ?? (() => json.sanitize(value))
  return {
    toolscope: 1,
    runId,
    status,
    ...("value" in report ? { value: valueJson() as Schema.Json } : {}),
    ...(reason === undefined ? {} : { reason }),
    calls: calls.map(callToJson),
    nodes,
    drained,
    drainMillis,
    budget: report.budget,
    questions: report.questions,
    ...(journalRefused === undefined ? {} : { journalRefused })
  }
}

/**
 * Makes the JSON form of a run that was refused before anything started.
 *
 * @since 0.1.0
 */
export const refused = (runId: string, faults: ReadonlyArray<Format.Fault>): Json => ({
  toolscope: 1,
  runId,
  status: "refused",
  faults,
  calls: [],
  nodes: [],
  drained: true,
  drainMillis: 0,
  budget: {},
  questions: []
})

/**
 * Removes from a report everything that differs from run to run: times and the run id. The rest depends only on the
 * outcome of each call, on whether it was stopped first, and on what decided each policy (guarantee 4).
 *
 * @since 0.1.0
 */
export const canonical = (report: Report): object => {
  const { budget, calls, drainMillis: _, questions, runId, ...rest } = toJson(report)
  // where a run id was given, ids of questions have a unique part behind it
  const unrun = (text: string) =>
    text.startsWith(runId) ? text.slice(runId.length).replace(/^_[0-9a-v]{16}/, "") : text
  const { wallClock: _time, ...counted } = budget
  return {
    ...rest,
    budget: counted,
    calls: calls.map(({ effects, settledAt: _settled, startedAt: _started, ...call }) => ({
      ...call,
      effects: effects.map(({ key, state }) => ({ key: unrun(key), state }))
    })),
    questions: questions
      .map(({ askedAt: _asked, expiresAt: _expires, id, runId: _run, ...question }) => ({ ...question, id: unrun(id) }))
      .sort((a, b) => (a.id < b.id ? -1 : 1))
  }
}
