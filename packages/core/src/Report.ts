/**
 * The **report** of a fan-out lists every call of the plan in plan order with its outcome, and how each policy decided.
 *
 * A report holds the values and errors of the tools themselves. {@link toJson} turns it into the public JSON form
 * (`toolscope schema report`).
 *
 * @category Read results
 * @since 0.1.0
 */
import type * as Schema from "effect/Schema"
import type { CallError } from "./CallError.ts"
import * as Contract from "./Contract.ts"
import type * as Format from "./Format.ts"
import { makeAttachment } from "./internal/data/attachment.ts"
import * as json from "./internal/data/json/json.ts"
import { maskModelAnswer } from "./internal/data/secrets/modelAnswers.ts"
import { Report as ReportJson } from "./internal/run/schemas.ts"
import type { Outcome } from "./Outcome.ts"

export type { EffectReport, NodeReport, StopReason } from "./Format.ts"

/**
 * One call of the plan, and its end.
 *
 * @since 0.1.0
 */
export interface CallReport<out A = unknown, out E = unknown> extends Omit<
  Format.CallReport,
  "contract" | "outcome" | "value" | "error" | "afterStop" | "calls"
> {
  readonly contract: Contract.Contract
  readonly outcome: Outcome<A, E>
  /** An error with which the call ended after it had been stopped. */
  readonly afterStop?: E | CallError
  /**
   * Only for a composite tool: the calls of its fan-outs, in the order in which the fan-outs began. Their effects
   * are also among the `effects` of this call.
   */
  readonly calls?: ReadonlyArray<InnerCallReport>
}

/**
 * A call that a composite tool has made. Its `id` is unique only within the fan-out `runId`.
 *
 * @since 0.2.0
 */
export interface InnerCallReport extends CallReport {
  readonly runId: string
}

/**
 * Everything that happened in a fan-out.
 *
 * @since 0.1.0
 */
export interface Report extends Omit<Format.Report, "toolscope" | "status" | "value" | "faults" | "calls"> {
  readonly status: "succeeded" | "failed" | "suspended" | "interrupted"
  /** The value, in the shape of the plan, if the fan-out succeeded. */
  readonly value?: unknown
  readonly calls: ReadonlyArray<CallReport>
}

/**
 * The public JSON form.
 *
 * @since 0.1.0
 */
export type Json = Format.Report

/**
 * The schema of the public JSON form.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Json = ReportJson

/** Turn the values and errors of a call into JSON. */
export interface Encoders {
  readonly value: (value: unknown) => unknown
  readonly error: (error: unknown) => unknown
}

/** @internal */
export const encoders = makeAttachment<CallReport, Encoders>()

/** @internal */
export const values = makeAttachment<Report, () => unknown>()

/** @internal */
export const encodersOf = (call: CallReport): Encoders =>
  encoders.get(call) ?? { value: json.sanitize, error: json.sanitize }

/**
 * The public JSON form of one call, for those who see calls settle before there is a report.
 *
 * @category As data
 * @since 0.1.0
 */
export const callToJson = (call: CallReport): Json["calls"][number] => {
  const { afterStop, calls, contract, id, outcome, tool, used, verdict, ...rest } = call
  const { error: encodeError, value: encodeValue } = encodersOf(call)
  return {
    id,
    tool,
    contract: Contract.toData(contract),
    outcome: outcome._tag,
    verdict,
    used,
    ...(outcome._tag === "Succeeded"
      ? { value: maskModelAnswer(tool, encodeValue(outcome.value)) as Schema.Json }
      : {}),
    ...("error" in outcome ? { error: json.errorToFailureJson(outcome.error, encodeError) } : {}),
    ...(outcome._tag === "Denied" && outcome.why !== undefined ? { denial: outcome.why } : {}),
    ...rest,
    ...(afterStop === undefined ? {} : { afterStop: json.errorToFailureJson(afterStop, encodeError) }),
    ...(calls === undefined ? {} : { calls: calls.map((inner) => ({ ...callToJson(inner), runId: inner.runId })) })
  }
}

/**
 * Turns a report into its public JSON form. The schemas of the tools encode values and errors. Anything that still is
 * not JSON is described, never dropped.
 *
 * The error or response of an HTTP client often holds its request, with credentials under unknown names. So this form, the model and the
 * browser get a reduced copy, whether a tool throws, returns or yields the object:
 *
 * | original | the copy keeps |
 * | --- | --- |
 * | a library's error | its name, message, codes and status, its `hint`, `position`, `column` and `param`, 2,000 characters of the service's body, and its causes in the same form |
 * | a returned response of axios, got, undici or `fetch` | its status, and its body if the client has read it |
 * | your own error | its plain data, without any request |
 * | an error that `failure` declares | the declared fields |
 *
 * An error counts as a library's if it has a class of its own and no `_tag`, and was made in `node_modules` or holds a request or headers.
 * In the text of any error, a URL loses its password, and a URL that names a request, as in `GET https://…`, loses its query.
 *
 * The log keeps more, so that your job finds `error.payment_intent.id` after a restart too: the plain data, the whole body, and the
 * response's headers as a record. It keeps no class, method, request or socket, and no field or header whose name suggests a credential.
 * The service's own data may hold secrets, so Toolscope filters it again whenever it shows it.
 *
 * In an agent, the report of a model response masks all parameters of the calls that the model asks for. The plan that runs those calls
 * shows their parameters.
 *
 * @category As data
 * @since 0.1.0
 */
export const toJson = (report: Report): Json => {
  const { calls, drainMillis, drained, journalRefused, nodes, reason, runId, status, value } = report
  const valueJson = values.get(report) ?? (() => json.sanitize(value))
  return {
    toolscope: 1,
    runId,
    status,
    ...("value" in report ? { value: maskModelAnswer(calls[0]?.tool, valueJson()) as Schema.Json } : {}),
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
 * Removes from a report everything that differs from run to run: times and the run id. The rest depends only on the
 * outcome of each call, on whether it was stopped first, and on what decided each policy (guarantee 4).
 *
 * @category As data
 * @since 0.1.0
 */
export const canonical = (report: Report): object => {
  const { budget, calls, drainMillis: _, questions, runId, ...rest } = toJson(report)
  // where a run id was given, ids of questions have a unique part behind it
  const withoutRunId = (text: string) =>
    text.startsWith(runId) ? text.slice(runId.length).replace(/^_[0-9a-v]{16}/, "") : text
  const { wallClock: _time, ...budgetWithoutTime } = budget
  const canonicalCall = (call: Json["calls"][number] & { readonly runId?: string }): object => {
    const {
      calls: innerCalls,
      effects,
      runId: _innerRun,
      settledAt: _settled,
      startedAt: _started,
      waitedFor: _waited,
      ...lasting
    } = call
    return {
      ...lasting,
      ...(innerCalls === undefined ? {} : { calls: innerCalls.map(canonicalCall) }),
      effects: effects.map(({ key, state }) => ({ key: withoutRunId(key), state }))
    }
  }
  return {
    ...rest,
    budget: budgetWithoutTime,
    calls: calls.map(canonicalCall),
    questions: questions
      .map(({ askedAt: _asked, expiresAt: _expires, id, runId: _run, ...question }) => ({
        ...question,
        id: withoutRunId(id)
      }))
      .sort((a, b) => (a.id < b.id ? -1 : 1))
  }
}
