/**
 * Fan-outs and sessions as Effects of version 3.
 *
 * The two versions meet through promises, because their fibers and causes differ. So this package returns reports
 * instead of typed errors.
 */
import * as Promised from "@toolscope/promise"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"

/** The span in which each fan-out was started. Handlers run on promises, so we pass the span on ourselves. */
const spans = new Map<string, Tracer.AnySpan>()

export const spanOf = (runId: string): Tracer.AnySpan | undefined => spans.get(runId)

/**
 * Runs a plan and returns its report. The Effect succeeds even if the plan fails: look at the `status` of the report.
 *
 * If the Effect is interrupted, it stops all calls, and the interruption ends when they have ended or their bound has passed. The Effect
 * dies with a `TypeError` if an option is missing, misspelt or wrong, and with a `LogError` if a stored session cannot continue.
 *
 * @category Plan and run
 * @since 0.1.0
 */
export const run: {
  <A, O>(
    plan: Promised.Plan<A, O>,
    options?: Partial<Omit<Promised.RunOptions, "signal">>
  ): Effect.Effect<Promised.Report<A>>
  (plan: unknown, options: Omit<Promised.RunOptions, "signal">): Effect.Effect<Promised.Report>
} = (plan: unknown, options: Partial<Omit<Promised.RunOptions, "signal">> = {}): Effect.Effect<Promised.Report<any>> =>
  Effect.flatMap(Effect.serviceOption(Tracer.ParentSpan), (span) =>
    Effect.async<Promised.Report>((resume) => {
      const { session } = options
      const runId = options.runId ?? (session === undefined ? `run_${crypto.randomUUID()}` : `${session.id}.1`)
      if (Option.isSome(span)) spans.set(runId, span.value)
      const controller = new AbortController()
      const abandon = AbortSignal.any([controller.signal, ...(options.abandon === undefined ? [] : [options.abandon])])
      // let a stored session generate this id itself: if we passed it, the idempotency keys would lack their random part
      const id = session === undefined ? { runId } : {}
      const report = Promised.run(plan as Promised.Plan, { ...options, ...id, abandon }).finally(() =>
        spans.delete(runId)
      )
      report.then(
        (report) => {
          resume(Effect.succeed(report))
        },
        (mistake: unknown) => {
          resume(Effect.die(mistake))
        }
      )
      return Effect.promise(() => {
        controller.abort("interrupted")
        return report.catch(() => {})
      })
    })
  )

/**
 * Opens a session, and closes it with the scope: it then stops what still runs and waits for it to end.
 *
 * The Effect dies with a `TypeError` if an option is missing, misspelt or wrong.
 *
 * @category Plan and run
 * @since 0.1.0
 */
export const session = (options: Promised.SessionOptions): Effect.Effect<Promised.Session, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.promise(() => Promised.openSession(options)),
    (session) => Effect.promise(() => session.close())
  )
