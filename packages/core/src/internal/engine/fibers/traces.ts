/**
 * Keeps the functions and spans in which a handler has failed.
 *
 * The cause of a `FanoutError` gets no trace, because its Exit must stay equal to `Exit.fail(error)`. An unwrapped error
 * gets one: its cause carries the report anyway.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import type { StackFrame } from "effect/References"
import * as Result from "effect/Result"
import type { Report } from "../../../Report.ts"
import { makeAttachment } from "../../data/attachment.ts"

/** For each report, the traces of its failed calls, by the id of the call. */
export const failureTracesByReport = makeAttachment<Report, ReadonlyMap<string, StackFrame>>()

/** The first reason decides the call. Later ones come from its finalizers. */
export const traceOf = ({ reasons: [first] }: Cause.Cause<unknown>): StackFrame | undefined =>
  first && Context.getOrUndefined(Cause.reasonAnnotations(first), Cause.StackTrace)

/** `instanceof` throws for a revoked proxy, and the end of an attempt must never throw. */
const isError = (value: unknown): boolean => Result.getOrUndefined(Result.try(() => value instanceof Error)) === true

/**
 * The trace to attach for the caller. The log stores no trace, so a job that passes `Cause.pretty` to a call would
 * diverge on replay. So in a job only an `Error` gets one, whose own stack differs in a replay anyway.
 */
export const traceForCaller = (cause: Cause.Cause<unknown>, isInJob: boolean): StackFrame | undefined =>
  !isInJob || isError(Cause.squash(cause)) ? traceOf(cause) : undefined

export const withTrace = <E>(cause: Cause.Cause<E>, frame: StackFrame | undefined): Cause.Cause<E> =>
  frame === undefined ? cause : Cause.annotate(cause, Context.make(Cause.StackTrace, frame), { overwrite: true })
