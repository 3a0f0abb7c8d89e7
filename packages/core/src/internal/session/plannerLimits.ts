/**
 * Limits for planners that never give up. `LoopDetector` owns the failure counts of a session, `makeRetryLimiter` its retry tokens.
 *
 * - **Same call, same error.** A count grows only while a tool fails in the same way with equal parameters. A
 *   success or a different error resets it.
 * - **Replanning is retrying.** A failed call that is planned again costs a token, as a retry does.
 * - **A write resets the counts.** After a successful call that changed something, or a new message of a person, the same call may end
 *   differently. So all counts start again. The retry tokens stay as they are.
 */
import { BoundedCache } from "../data/boundedCache.ts"
import type { Shortage } from "../../Budget.ts"
import { isCallError } from "../../CallError.ts"
import { retryShortagePrefix } from "../admission/account.ts"
import type { RetryLimiter } from "../admission/admission.ts"
import { failureText } from "../data/wording/failureText.ts"
import * as json from "../data/json/json.ts"
import { hasBehaviour, type Rules } from "../data/formats/rulesVersion.ts"
import type { CallSpec, CompiledPlan } from "../plan/node.ts"
import type { CallFacts } from "../run/facts.ts"
import { isShellCommand } from "../tool/processes.ts"

interface Failures {
  readonly error: string
  readonly times: number
  /** The detector's `resetCount` when they were counted. Failures from before the latest reset no longer count. */
  readonly resetCount: number
}

interface LoopingCall {
  readonly id: string
  readonly tool: string
  readonly times: number
  readonly error: string
}

/** How many different calls are remembered. */
const maxRememberedCalls = 10_000

export class LoopDetector {
  private readonly maxSameFailures: number
  private readonly failures = new BoundedCache<Failures>(maxRememberedCalls)
  /** The tools that have failed. For all others, we avoid the cost of turning parameters into a key. */
  private readonly failedTools = new Set<string>()
  private resetCount = 0
  private hasCounts = false

  /** Refuses a call after it has failed `maxSameFailures` times in the same way. */
  constructor(maxSameFailures: number) {
    this.maxSameFailures = maxSameFailures
  }

  /** Lists the calls of a plan that have failed too often. */
  findLoopingCalls(compiled: CompiledPlan): ReadonlyArray<LoopingCall> {
    const loopingCalls: Array<LoopingCall> = []
    for (const spec of compiled.calls()) {
      if (spec.node.inline) continue
      const failures = this.failuresOf(spec)
      if (failures?.resetCount !== this.resetCount || failures.times < this.maxSameFailures) continue
      loopingCalls.push({ id: spec.id, tool: spec.tool.name, times: failures.times, error: failures.error })
    }
    return loopingCalls
  }

  /** Whether this call has failed since its last success. */
  hasFailed(spec: CallSpec): boolean {
    return this.failuresOf(spec) !== undefined
  }

  /** Starts all counts again ("A write resets the counts"). Returns whether there were any. */
  resetCounts(): boolean {
    const { hasCounts } = this
    this.resetCount++
    this.hasCounts = false
    return hasCounts
  }

  private failuresOf(spec: CallSpec): Failures | undefined {
    return this.failedTools.has(spec.tool.name) ? this.failures.get(callKeyOf(spec)) : undefined
  }

  /**
   * Records a settled call ("Same call, same error"). Calls that were stopped, never started, or held back by a guard
   * do not count.
   */
  recordSettledCall({ attempts, conclusion, reportedEffects: effects = [], spec }: CallFacts, rules: Rules): void {
    const { outcome } = conclusion!
    const hasWritten = outcome._tag === "Succeeded" && effects.some(({ state }) => state === "committed")
    if (hasWritten && hasBehaviour(rules, "resetsFailureCounts")) this.resetCounts()
    // an inline call is a `Plan.effect`, which has no parameters to compare
    if (attempts === 0 || spec.node.inline) return
    // A shell command that ran and failed resets its count, as a success does. Repeating it is no loop: tests fail in the
    // same way until the last edit, and so does a poll until its server is up.
    const isFailedCommand = isShellCommand(spec.contract) && outcome._tag === "Failed" && effects.length > 0
    if (outcome._tag === "Succeeded" || isFailedCommand) {
      if (this.failedTools.has(spec.tool.name)) this.failures.remove(callKeyOf(spec))
      return
    }
    const hasError = outcome._tag === "Failed" || (outcome._tag === "Unknown" && outcome.error !== undefined)
    if (!hasError) return
    if (isCallError(outcome.error) && outcome.error.reason._tag === "NotReached") return
    const error = failureText(json.errorToFailureJson(outcome.error, () => undefined))
    const key = callKeyOf(spec)
    this.failedTools.add(spec.tool.name)
    const previous = this.failures.get(key)
    const isSameFailure = previous?.error === error && previous.resetCount === this.resetCount
    // delete before setting, so that the first key of the map is the call that failed longest ago
    this.failures.put(key, { error, times: isSameFailure ? previous.times + 1 : 1, resetCount: this.resetCount })
    this.hasCounts = true
  }
}

const callKeyOf = ({ paramsJson, tool }: CallSpec): string =>
  `${tool.name} ${JSON.stringify(json.withSortedKeys(json.sanitize(paramsJson)))}`

const initialTokens = 10
const maxTokens = 100

/**
 * Limits retries in proportion to calls, so that we do not hammer a broken dependency. Each tool has a token bucket: a
 * call adds `ratio` tokens, and a retry takes one ("Replanning is retrying").
 */
export const makeRetryLimiter = (ratio: number, loopDetector: LoopDetector): RetryLimiter => {
  const tokens = new Map<string, number>()
  const tokensOf = (tool: string) => tokens.get(tool) ?? initialTokens
  const takeToken = (tool: string): Shortage | undefined => {
    if (tokensOf(tool) < 1) return { name: retryShortagePrefix + tool, limit: ratio, used: ratio, asked: 1 }
    tokens.set(tool, tokensOf(tool) - 1)
    return undefined
  }
  return {
    checkFirstAttempt: (spec) => {
      const { name } = spec.tool
      tokens.set(name, Math.min(maxTokens, tokensOf(name) + ratio))
      return loopDetector.hasFailed(spec) ? takeToken(name) : undefined
    },
    checkRetry: ({ tool }) => takeToken(tool.name)
  }
}
