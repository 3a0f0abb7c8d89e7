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
 *
 * To **recall** a write is to take it out of the session's queue for permits, and back into that of its run.
 */
import type { Holds } from "../decision/decision.ts"
import type { CallFacts } from "./facts.ts"

export class ApproveFirst {
  /** The calls whose approval is undecided. */
  private readonly undecided = new Set<number>()
  /** The calls that were held, for any reason, while an approval was undecided. */
  private readonly held = new Set<number>()
  /** The calls held since the last question. A deadline pauses only while somebody is asked, so theirs may still run. */
  private readonly newlyHeld: Array<number> = []
  /** The held calls that the decision core must look at again. */
  private callsToRecheck: Array<number> = []
  /** The calls that have passed this hold, and wait for a permit of the session. */
  private readonly awaitingPermit = new Set<number>()
  private readonly recalled = new Set<number>()

  get hasUndecidedApproval(): boolean {
    return this.undecided.size > 0
  }

  /** An active call needs an approval. A deployment may give one to a held call, which must then ask. */
  expectApproval(call: number): void {
    this.undecided.add(call)
    if (this.held.delete(call)) this.callsToRecheck.push(call)
  }

  /** Records whether the first attempt of a call waits for a permit of the session. */
  setAwaitsPermit(call: number, awaitsPermit: boolean): void {
    if (awaitsPermit) this.awaitingPermit.add(call)
    else this.awaitingPermit.delete(call)
  }

  /** The calls that wait for a permit, and must not start with it. */
  listCallsToRecall(factsOf: (call: number) => CallFacts): ReadonlyArray<number> {
    return this.undecided.size === 0 ? [] : [...this.awaitingPermit].filter((call) => isUnstartedWrite(factsOf(call)))
  }

  /** Records that a call has asked a person, or was recalled. The deadlines of the held calls may now pause. */
  recordWaitForPeople(call: number): void {
    if (this.awaitingPermit.delete(call)) this.recalled.add(call)
    this.callsToRecheck = this.callsToRecheck.concat(this.newlyHeld.splice(0))
  }

  /** Call this when a call joins the queue of its run. Returns whether it only comes back from a recall. */
  takeRecall(call: number): boolean {
    return this.recalled.delete(call)
  }

  /** A call was approved, or is over. */
  markDecided(call: number): void {
    this.undecided.delete(call)
    this.awaitingPermit.delete(call)
  }

  /** Adds this rule to the other holds of the run. */
  addToHolds(otherHolds: Holds | undefined, factsOf: (call: number) => CallFacts): Holds {
    const { newlyHeld, held, undecided } = this
    return {
      isHeld: (call) => {
        const isHeldByOthers = otherHolds?.isHeld(call) === true
        if (undecided.size === 0 || undecided.has(call)) return isHeldByOthers
        if (!isHeldByOthers && !isUnstartedWrite(factsOf(call))) return false
        if (!held.has(call)) newlyHeld.push(call)
        held.add(call)
        return true
      },
      // While an approval is undecided, every held call counts as waiting for people: a read may be queued behind a
      // held write.
      waitsForPeople: (call) => undecided.size > 0 || otherHolds?.waitsForPeople(call) === true,
      changed: () => {
        const callsToRecheck = [...(otherHolds?.changed() ?? []), ...this.callsToRecheck.splice(0)]
        if (undecided.size > 0) return callsToRecheck
        const released = [...held].sort((a, b) => a - b)
        held.clear()
        newlyHeld.length = 0
        return [...released, ...callsToRecheck]
      }
    }
  }
}

/** Only the first attempt of a write is held. A call that has begun may continue, and may be retried. */
const isUnstartedWrite = ({ attempts, spec }: CallFacts): boolean => attempts === 0 && spec.contract.effect !== "none"
