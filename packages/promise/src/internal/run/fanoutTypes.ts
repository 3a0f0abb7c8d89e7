/**
 * The settings of fan-outs.
 */
import type { Budget, Duration } from "@toolscope/core/Format"
import type { Plan } from "../plan/plan.ts"
import type { Approval } from "../questions/question.ts"
import type { Tool } from "../tool/toolType.ts"
import type { Report } from "./report.ts"

/**
 * The settings that every fan-out takes.
 *
 * @since 0.1.0
 */
export interface FanoutOptions {
  /** Further tools, beside those of the run or session that this fan-out belongs to. They take precedence over tools of the same name. */
  readonly tools?: ReadonlyArray<Tool>
  /**
   * Stops everything when it is aborted. The report follows when all calls have ended or their bound has passed. If it is aborted already,
   * nothing starts.
   */
  readonly signal?: AbortSignal
  /**
   * Like `signal`, for a caller who has left, such as a client that has disconnected. Nobody will use the result, so every `atomic` is undone, even
   * one that has succeeded while other calls were still stopping. The report says `interrupted`.
   *
   * @since 0.2.0
   */
  readonly abandon?: AbortSignal
  /** How long we wait for stopped calls to end before we leave them behind. Default 2 seconds. */
  readonly drain?: Duration
  /** How long undoing effects may take. Default 5 seconds. */
  readonly undo?: Duration
  /** How many attempts run at the same time. Default 8. */
  readonly concurrency?: number
  /** How long an attempt may take without progress, unless its call or its tool sets another limit. Default 30 seconds. */
  readonly timeout?: Duration
  /** Limits what the fan-out uses, in addition to the budgets that it is part of. Default: no further limit. */
  readonly budget?: Budget
  /** Says which calls a person must approve before they start, in addition to the rules of their tools. Default `"never"`. */
  readonly approval?: Approval<any>
  /**
   * How long a person has to approve a call. After that, the call is `Denied`, and a late yes is refused. If a tool has a limit too, the
   * shorter one counts. Default: no limit.
   */
  readonly approvalExpires?: Duration
  /** Starts no call with side effects while an approval of this plan is open. Reads continue. Default `false`. */
  readonly approveFirst?: boolean
  /**
   * Makes the plan's one call the last step of its atomic scope, which needs no undo. It starts when the scope's earlier calls
   * have ended. They are undone only if it certainly fails. Refused if an outer scope or policy could undo them. Default `false`.
   *
   * The call is also refused if a call that it waited for fails. Toolscope cannot see a race or a retry of your own
   * around the scope, so each scope that reaches its final call pays.
   *
   * @since 0.5.0
   */
  readonly final?: boolean
  /** The author of the plan. Default `"application"`. A `"model"` may not set a call's `idempotencyKey` or `totalTimeout`. */
  readonly author?: "application" | "model"
}

/**
 * The settings of a fan-out inside a handler.
 *
 * @since 0.1.0
 */
export interface InsideOptions extends FanoutOptions {
  /** Default: the run id of the caller, followed by the path and the number of its attempt. */
  readonly runId?: string
  /**
   * Says that the plan releases something, so that it runs even after the handler was stopped, within `drain`. Pass it in a `finally`.
   *
   * By default, a plan runs after a stop only if the handler has written before, an earlier `fanout` has thrown the stop, and the plan
   * calls only reads and idempotent tools that the stop has not cut off. A `catch` can meet those conditions too: pass `false` there.
   *
   * @since 0.14.0
   */
  readonly cleanup?: boolean
}

/**
 * Runs a plan inside a handler.
 *
 * @since 0.1.0
 */
export interface FanoutInside {
  <A, O>(plan: Plan<A, O>, options?: InsideOptions): Promise<Report<A>>
  (plan: unknown, options?: InsideOptions): Promise<Report>
}
