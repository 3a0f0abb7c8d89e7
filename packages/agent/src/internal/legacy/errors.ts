/**
 * Why the state of a suspended agent was not resumed.
 */
import * as Data from "effect/Data"

/**
 * The data is not the `state` of a `Suspended`.
 *
 * @deprecated Run the agent under `Session.run`, which stores it in a log.
 * @category Deprecated
 * @since 0.1.0
 */
export class BadState extends Data.TaggedClass("BadState")<{ readonly cause: string }> {
  get message(): string {
    return `this is not the state of a suspended agent: ${this.cause}`
  }
}

/**
 * These tools cannot make the calls that wait.
 *
 * @deprecated Run the agent under `Session.run`, which stores it in a log.
 * @category Deprecated
 * @since 0.1.0
 */
export class OtherTools extends Data.TaggedClass("OtherTools")<{ readonly calls: ReadonlyArray<string> }> {
  get message(): string {
    return `these tools cannot make the calls ${this.calls.join(", ")}: resume with the tools, plan and declares of the suspended run`
  }
}

/**
 * @deprecated Run the agent under `Session.run`, which stores it in a log.
 * @since 0.1.0
 */
export type Reason = BadState | OtherTools

/**
 * An agent was not resumed, and nothing has started. Match on `reason._tag`.
 *
 * @deprecated Run the agent under `Session.run`, which stores it in a log.
 * @category Deprecated
 * @since 0.1.0
 */
export class AgentError extends Data.TaggedError("AgentError")<{ readonly reason: Reason }> {
  override get message(): string {
    return this.reason.message
  }
}
