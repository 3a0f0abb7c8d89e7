/**
 * A **budget** limits what a fan-out, or a whole session, may use.
 *
 * An attempt reserves its maximum cost before it starts, and pays its actual cost when it has ended. So parallel calls
 * cannot overshoot the budget together.
 *
 * | the attempt | is charged |
 * | --- | --- |
 * | returned a value or an error | what it reported with `Attempt.spend`, or the maximum if it reported nothing |
 * | ended without a result, or was left behind | the maximum, or what it reported if that is more |
 * | was running when its process died, or when its run was suspended | the maximum. If the call runs again, only that second run is charged |
 * | was held back by a guard | nothing, but it counts towards `attempts` |
 * | never started | nothing |
 *
 * Reserved amounts stay reserved after a crash. A suspended handler is charged only once, so move paid work that comes
 * before a question into a child run, which is not repeated. In a loop of your own, requests to the model count only if
 * you make them through a tool.
 *
 * `wallClock` does not count the time for which a job is suspended, or has no process. To limit an approval, set `approvalExpires`,
 * or put `Effect.timeout` around it, inside the job.
 *
 * A fan-out first reserves one attempt for each call that the plan cannot succeed without. Optional calls, the children
 * of quorums and races, and retries reserve their cost when they start.
 *
 * | the budget is too small for | result |
 * | --- | --- |
 * | a call that the plan cannot succeed without | `PlanError` (`OverBudget`). Nothing has started |
 * | another call | the call is `Skipped`, and counts as failed |
 * | a retry | the call ends as its last attempt did |
 * | so many calls that the plan fails | `FanoutError` (`BudgetExceeded`) |
 * | the next fan-out of a session, in `wallClock` or `cohorts` | `SessionError` (`BudgetExceeded`) |
 *
 * These errors, and the field `budget` of a call's report, name the limit as a `Shortage`.
 *
 * @category Plan and run
 * @since 0.1.0
 */
import type * as Duration from "effect/Duration"
import type * as Format from "./Format.ts"

export { Entry } from "./internal/data/formats/budgetEntry.ts"
export type { Amounts, Shortage, Usage } from "./Format.ts"

/**
 * Limits on what a fan-out or a session may use. A limit that is absent does not apply.
 *
 * @since 0.1.0
 */
export interface Budget extends Format.Budget<Duration.Input> {}
