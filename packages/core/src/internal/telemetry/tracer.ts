/** Reaches the tracer and the loggers of a fiber. */
import * as Cause from "effect/Cause"
import type { Clock } from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Logger from "effect/Logger"
import * as LogLevel from "effect/LogLevel"
import * as Option from "effect/Option"
import * as References from "effect/References"
import * as Tracer from "effect/Tracer"
import { logWarning } from "../data/warnings.ts"
import { describeError, sanitize } from "../data/json/json.ts"
import { WarnsByDefault } from "../data/mistakes.ts"
import { maskCause } from "../data/secrets/urlSecrets.ts"

/** The nearest span that accepts children. */
export const findParentSpan = (services: Context.Context<never>): Tracer.AnySpan | undefined => {
  let span = Context.getOrUndefined(services, Tracer.ParentSpan)
  while (span !== undefined && Context.get(span.annotations, Tracer.DisablePropagation))
    span = span._tag === "Span" ? Option.getOrUndefined(span.parent) : undefined
  return span
}

/** Collectors limit the size of a batch, so one huge error could cost all spans in it. */
const maxLength = 4_096

export const truncateForSpan = (text: string): string =>
  text.length > maxLength ? `${Array.from(text.slice(0, maxLength)).slice(0, -1).join("")}…` : text

export const failedSpanExit = (error: unknown): Exit.Exit<never, unknown> =>
  JSON.stringify(sanitize(error)).length > maxLength
    ? Exit.fail(truncateForSpan(describeError(error)))
    : Exit.failCause(maskCause(Cause.fail(error)))

export const startSpan = (
  tracer: Tracer.Tracer,
  services: Context.Context<never>,
  clock: Clock,
  name: string,
  parent: Tracer.AnySpan | undefined,
  attributes: Record<string, unknown>
): Tracer.Span => {
  const span = tracer.span({
    name,
    parent: Option.fromUndefinedOr(parent),
    annotations: Context.empty(),
    links: [],
    startTime: clock.currentTimeNanosUnsafe(),
    kind: "internal",
    root: parent === undefined,
    sampled:
      parent?.sampled !== false &&
      !LogLevel.isGreaterThan(
        Context.get(services, Tracer.MinimumTraceLevel),
        Context.get(services, Tracer.CurrentTraceLevel)
      )
  })
  const allAttributes = { ...Context.get(services, References.TracerSpanAnnotations), ...attributes }
  for (const key in allAttributes) span.attribute(key, allAttributes[key])
  return span
}

/**
 * Warns only through loggers and tracers that the application chose. Effect's default logger prints to standard output,
 * which may carry a protocol or the result of a program. Under `WarnsByDefault`, it prints to standard error instead.
 * Returns whether any logger got the warning.
 */
export const warnThroughChosenLoggers = (
  services: Context.Context<never>,
  message: string,
  annotations: Record<string, string>,
  isTraced: boolean,
  cause?: Cause.Cause<unknown>
): boolean => {
  const loggers = new Set(Context.get(services, Logger.CurrentLoggers))
  const isToStderr = Context.get(services, WarnsByDefault) && loggers.has(Logger.defaultLogger)
  if (!isToStderr) loggers.delete(Logger.defaultLogger)
  if (!isTraced) loggers.delete(Logger.tracerLogger)
  if (loggers.size === 0) return false
  const log = logWarning(truncateForSpan(message), cause)
  const withChosenLoggers = Context.add(services, Logger.CurrentLoggers, loggers)
  Effect.runForkWith(isToStderr ? Context.add(withChosenLoggers, Logger.LogToStderr, true) : withChosenLoggers)(
    Effect.annotateLogs(log, annotations)
  )
  return true
}
