/**
 * `SessionError`. Its reasons are plain data.
 */
import type { LeftBehind, Shortage } from "@toolscope/core/Format"
import { ReasonError } from "../reasonError.ts"

/**
 * Why a session did not start a fan-out.
 *
 * | `_tag` | means | what to do |
 * | --- | --- | --- |
 * | `Busy` | another fan-out is running | await `drained()`, or use `replan`; inside a handler, use the `fanout` of its context |
 * | `Stopping` | the previous fan-out is being stopped, or a `replan` is waiting | await `drained()` |
 * | `Superseded` | a later `replan` or `cancel` took its place | nothing |
 * | `Aborted` | its signal was aborted before it started | nothing |
 * | `NotDrained` | something that was left behind may still act | await `quarantine.awaitEmpty()`, or pass its ids as `despite` |
 * | `LoopDetected` | a call of the plan has failed in the same way too often | plan something else |
 * | `BudgetExceeded` | the time is up, or the session may run no further fan-out | finish with what you have |
 * | `Closed` | the session is closed | open a new one |
 *
 * @since 0.1.0
 */
export type SessionRefusal =
  | { readonly _tag: "Busy"; readonly runId: string }
  | { readonly _tag: "Stopping"; readonly runId: string }
  | { readonly _tag: "Superseded"; readonly by: "replan" | "cancel" }
  | { readonly _tag: "Aborted"; readonly reason: unknown }
  | { readonly _tag: "NotDrained"; readonly leftBehind: ReadonlyArray<LeftBehind> }
  | {
      readonly _tag: "LoopDetected"
      readonly calls: ReadonlyArray<{
        readonly id: string
        readonly tool: string
        readonly times: number
        readonly error: string
      }>
    }
  | ({ readonly _tag: "BudgetExceeded" } & Shortage)
  | { readonly _tag: "Closed" }

/**
 * A session did not start a fan-out, so nothing of it has happened. `reason._tag` says why.
 *
 * @category Errors
 * @since 0.1.0
 */
export class SessionError extends ReasonError<SessionRefusal> {
  readonly _tag = "SessionError"
  override readonly name = "SessionError"
}
