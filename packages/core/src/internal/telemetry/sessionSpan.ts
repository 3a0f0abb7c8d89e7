/** `SessionSpan` owns the span of a session. It exists only if the owner has a tracer, and keeps the rules of `spans.ts`. */
import * as Cause from "effect/Cause"
import type { Clock } from "effect/Clock"
import * as Context from "effect/Context"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Tracer from "effect/Tracer"
import { readStringField } from "../data/json/json.ts"
import { maskCause } from "../data/secrets/urlSecrets.ts"
import { attributes, spanNames } from "./metrics.ts"
import { findParentSpan, startSpan } from "./tracer.ts"

export class SessionSpan {
  private readonly span: Tracer.Span
  private readonly clock: Clock
  private readonly outerSpan: Tracer.AnySpan | undefined

  /** Starts the span. Returns `undefined` if nobody would see it. */
  static start(
    tracer: Tracer.Tracer | undefined,
    fiber: Fiber.Fiber<unknown, unknown>,
    id: string,
    clock: Clock
  ): SessionSpan | undefined {
    if (tracer === undefined) return undefined
    const outerSpan = findParentSpan(fiber.context)
    try {
      return new SessionSpan(
        startSpan(tracer, fiber.context, clock, spanNames.session, outerSpan, { [attributes.session]: id }),
        clock,
        outerSpan
      )
    } catch {
      return undefined
    }
  }

  private constructor(span: Tracer.Span, clock: Clock, outerSpan: Tracer.AnySpan | undefined) {
    this.span = span
    this.clock = clock
    this.outerSpan = outerSpan
  }

  /** Makes the session the parent span, unless the caller has opened another span since. */
  asParentSpan<R>(services: Context.Context<R>): Context.Context<R> {
    return findParentSpan(services) === this.outerSpan ? Context.add(services, Tracer.ParentSpan, this.span) : services
  }

  event(name: string, eventAttributes: Record<string, unknown>): void {
    this.ignoringErrors(() => {
      this.span.event(name, this.clock.currentTimeNanosUnsafe(), eventAttributes)
    })
  }

  /** Ends the span. An interrupted session does not fail it ("A stop is not an error"). */
  end(status: string, exit: Exit.Exit<unknown, unknown>): void {
    this.ignoringErrors(() => {
      const isError = Exit.isFailure(exit) && !Cause.hasInterruptsOnly(exit.cause)
      this.span.attribute(attributes.status, status)
      if (isError) this.span.attribute(attributes.error, readStringField(Cause.squash(exit.cause), "_tag") ?? "_OTHER")
      this.span.end(this.clock.currentTimeNanosUnsafe(), isError ? Exit.failCause(maskCause(exit.cause)) : Exit.void)
    })
  }

  private ignoringErrors(updateSpan: () => void): void {
    try {
      updateSpan()
    } catch {
      // the session does not depend on its tracer ("Tracing only observes")
    }
  }
}
