/**
 * The stored fan-outs that a job can give up, and those that it must. `OutdatedFanouts` lasts for one `Session.run`.
 *
 * - **Only a replay can tell.** A plan may still match its log although a tool inside one of its calls has changed. The handler
 *   then diverges, which halts the job as a crash would. The job runs again, and `session.begun` returns that fan-out.
 * - **Innermost first.** A sub-agent gives up its own call before its caller gives up the sub-agent. Each fan-out is given up
 *   once, so the repetitions end.
 */
import { isAtOrInside } from "../../plan/node.ts"

export class OutdatedFanouts {
  private readonly offered = new Set<string>()
  private readonly outdated = new Set<string>()

  /** Notes that the job can give up the fan-out at this place. Returns whether it must. */
  offerToGiveUp(place: string): boolean {
    this.offered.add(place)
    return this.outdated.has(place)
  }

  /** Marks the fan-out around a divergence ("Innermost first"). Returns whether there is one to give up. */
  markAround(divergedPlace: string): boolean {
    const [innermost] = [...this.offered]
      .filter((place) => isAtOrInside(divergedPlace, place) && !this.outdated.has(place))
      .sort((a, b) => b.length - a.length)
    if (innermost !== undefined) this.outdated.add(innermost)
    return innermost !== undefined
  }
}
