/**
 * A random session and the moves of its planner, as data.
 */
import * as Schema from "effect/Schema"

/**
 * The options of `Session.make` that are data.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const SessionData = Schema.Struct({
  budget: Schema.optionalKey(Schema.Record(Schema.String, Schema.Json)),
  limits: Schema.optionalKey(Schema.Record(Schema.String, Schema.Json)),
  loop: Schema.optionalKey(Schema.Int),
  retryRatio: Schema.optionalKey(Schema.Number)
})

/**
 * @since 0.1.0
 */
export type SessionData = typeof SessionData.Type

/**
 * A move of the planner, made some milliseconds after its last move, or after some more calls have settled. `fanout` runs a plan. `replan`
 * replaces the running plan, with `despite` even if something was left behind. `cancel` stops everything. `interrupt` interrupts the planner
 * while it waits for its last plan. `close` closes the session.
 *
 * @category Schemas
 * @since 0.1.0
 */
export const Move = Schema.Struct({
  when: Schema.Union([Schema.Struct({ millis: Schema.Number }), Schema.Struct({ outcomes: Schema.Int })]),
  does: Schema.Literals(["fanout", "replan", "cancel", "interrupt", "close"]),
  /** A document in the plan format, for `fanout` and `replan`. */
  plan: Schema.optionalKey(Schema.Json),
  despite: Schema.optionalKey(Schema.Boolean)
})

/**
 * @since 0.1.0
 */
export type Move = typeof Move.Type
