/**
 * The result of one runner in one scenario.
 */
import type * as Score from "../Score.ts"

/**
 * A runner, as it describes itself.
 *
 * @since 0.1.0
 */
export interface About {
  readonly module: string
  readonly name: string
  readonly version: string | undefined
  readonly settings: string | undefined
  readonly can: ReadonlyArray<string>
  /**
   * Present if the runner has `replan`.
   *
   * @since 0.10.0
   */
  readonly replans?: true
  /**
   * Present if the runner has `mcp`.
   *
   * @since 0.11.0
   */
  readonly callsMcp?: true
  /**
   * Present if the runner has `shell`.
   *
   * @since 0.11.0
   */
  readonly hasShell?: true
}

/**
 * The result of one scenario with one runner.
 *
 * @since 0.1.0
 */
export interface Result {
  readonly runner: About
  readonly scenario: string
  /** `n/a`: the scenario needs a capability that the runner does not declare. `broken`: the scenario could not run; `error` says why. */
  readonly verdict: "passed" | "failed" | "n/a" | "broken"
  readonly score: Score.Score | undefined
  /** The watchdog killed the process. */
  readonly killed: boolean
  readonly error: string | undefined
}
