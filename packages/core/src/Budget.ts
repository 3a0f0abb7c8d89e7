/**
 * A **budget** limits what a fan-out, or a whole session, may use.
 *
 * An attempt reserves its maximum cost before it starts, and pays its actual cost when it has ended. So parallel calls
 * cannot overshoot the budget together.
 *
 * @since 0.1.0
 */
import type * as Duration from "effect/Duration"
import type * as Format from "./Format.ts"

export { Entry } from "./internal/data/entry.ts"
export type { Amounts, Shortage, Usage } from "./Format.ts"

/**
 * Limits on what a fan-out or a session may use. A limit that is absent does not apply.
 *
 * @since 0.1.0
 */
export interface Budget extends Format.Budget<Duration.Input> {}
