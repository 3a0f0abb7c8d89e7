/**
 * `ApproveFirst` holds back the calls with side effects while an approval of their run is undecided. Only `Run` changes
 * it, so a replay holds the same calls.
 *
 * - **Undecided from activation.** An approval counts before it is asked, because its call may still wait for a permit.
 *   The approval of a fallback that is not needed yet does not count.
 * - **Decided with its consequences.** An approval counts until its event is applied. So a refusal that fails the plan
 *   stops the held calls before any of them starts.
 * - **Recalled from the queue.** A write that already waits for a permit when a fallback asks leaves that queue, and is held.
 * - **No deadlock.** A call that needs an approval is never held before it has asked.
 */
import type { Holds } from "../decision/decision.ts"
import type { CallFacts } from "./facts.ts"

export class ApproveFirst {
  private readonly undecided = new Set<number>()
  /** The calls that were held, for any reason, while an approval was undecided. */
  private readonly held = new Set<number>()
  /** Those held since the last question. A deadline pauses only while somebody is asked, so theirs may still run. */
  private readonly fresh: Array<number> = []
  /** The held calls that the decision core must look at again. */
  private changed: Array<number> = []
  /** The calls that have passed this hold, and wait for a permit of the session. */
  private readonly requested = new Set<number>()
  private readonly recalled = new Set<number>()

  get isUndecided(): boolean {
    return this.undecided.size > 0
  }

  /** An active call needs an approval. A deployment may give one to a held call, which must then ask. */
  expect(call: number): void {
    this.undecided.add(call)
    if (this.held.delete(call)) this.changed.push(call)
  }

  /** Records whether the first attempt of a call waits for a permit of the session. */
  setRequested(call: number, isRequested: boolean): void {
    if (isRequested) this.requested.add(call)
    else this.requested.delete(call)
  }

  /** The calls that wait for a permit, and must not start with it. */
  toRecall(factsOf: (call: number) => CallFacts): ReadonlyArray<number> {
    return this.undecided.size === 0 ? [] : [...this.requested].filter((call) => wouldAct(factsOf(call)))
  }

  /** A call has asked a person, or was recalled. */
  asks(call: number): void {
    if (this.requested.delete(call)) this.recalled.add(call)
    this.changed = this.changed.concat(this.fresh.splice(0))
  }

  /** A call joins the queue of its run. Returns whether it only comes back from a recall. */
  returns(call: number): boolean {
    return this.recalled.delete(call)
  }

  /** A call was approved, or is over. */
  decide(call: number): void {
    this.undecided.delete(call)
    this.requested.delete(call)
  }

  /** Adds this rule to the other holds of the run. */
  over(others: Holds | undefined, factsOf: (call: number) => CallFacts): Holds {
    const { fresh, held, undecided } = this
    return {
      isHeld: (call) => {
        const isHeld = others?.isHeld(call) === true
        if (undecided.size === 0 || undecided.has(call)) return isHeld
        if (!isHeld && !wouldAct(factsOf(call))) return false
        if (!held.has(call)) fresh.push(call)
        held.add(call)
        return true
      },
      // a read may stand behind a write that we hold
      waitsForPeople: (call) => undecided.size > 0 || others?.waitsForPeople(call) === true,
      changed: () => {
        const changed = [...(others?.changed() ?? []), ...this.changed.splice(0)]
        if (undecided.size > 0) return changed
        const released = [...held].sort((a, b) => a - b)
        held.clear()
        fresh.length = 0
        return [...released, ...changed]
      }
    }
  }
}

/** A call that has begun may continue, and may be retried. */
const wouldAct = ({ attempts, spec }: CallFacts): boolean => attempts === 0 && spec.contract.effect !== "none"
