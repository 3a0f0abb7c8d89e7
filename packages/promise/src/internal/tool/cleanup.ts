/**
 * Lets the `finally` of a stopped handler release what it holds, as a finalizer of Effect does.
 *
 * A `catch` gets the stop too, and looks the same from here. So a plan counts as cleanup only if it says so, or if it is a
 * *likely release*: the handler has written before, one of its plans has thrown the stop, and the new plan calls only
 * reads and idempotent tools that the stop has not cut off.
 */
import type { Any as CoreTool } from "@toolscope/core/Tool"
import * as Effect from "effect/Effect"
import { listCalledNames } from "../plan/planTools.ts"
import { coreTools } from "../run/fanout.ts"
import type { Report } from "../run/report.ts"
import type { Tool } from "./toolType.ts"

const isHarmlessToRepeat = ({ contract }: CoreTool): boolean =>
  contract.effect === "none" || contract.repeat === "natural"

/** Follows the plans of one attempt. */
export class CleanupDetector {
  private hasWritten = false
  /** The tools of the calls that the stop has cut off. Absent until a plan has thrown the stop. */
  private stoppedTools: Set<unknown> | undefined

  recordReport({ calls }: Report, hasThrownStop: boolean): void {
    this.hasWritten ||= calls.some(({ effects }) => effects.some(({ state }) => state !== "compensated"))
    if (!hasThrownStop) return
    this.stoppedTools ??= new Set()
    for (const { outcome, tool } of calls) if (outcome !== "Succeeded") this.stoppedTools.add(tool)
  }

  isLikelyRelease(plan: unknown, listTools: () => ReadonlyArray<Tool>): boolean {
    const { hasWritten, stoppedTools } = this
    if (!hasWritten || stoppedTools === undefined) return false
    const harmlessNames = new Set<unknown>(
      coreTools(listTools())
        .filter(isHarmlessToRepeat)
        .map(({ name }) => name)
    )
    const calledNames = listCalledNames(plan)
    return [...calledNames].every((name) => harmlessNames.has(name) && !stoppedTools.has(name))
  }
}

/** The core lets a fan-out start after a stop if a finalizer of a failed Effect begins it. */
export const runAsCleanup = <A>(fanout: Effect.Effect<A>): Effect.Effect<A> =>
  Effect.suspend(() => {
    let result: A
    const finalizer = Effect.map(fanout, (value) => void (result = value))
    return Effect.catch(Effect.ensuring(Effect.fail("stopped"), finalizer), () => Effect.succeed(result))
  })
