/** Finds the children of a quorum whose results agree, and keeps those findings for the log. */
import * as Hash from "effect/Hash"
import * as Result from "effect/Result"
import type { Json } from "effect/Schema"
import { sanitizeError, reviveError } from "../data/json/json.ts"

/** The matches and errors that quorums with `agree` found in one instant. */
export interface Compared {
  readonly agreed?: ReadonlyArray<readonly [child: number, earlier: number]>
  readonly agreeErrors?: ReadonlyArray<readonly [quorum: number, error: Json, child: number]>
}

/** The results of one quorum with `agree: true`. A group of equal results is known by its first child. */
export interface QuorumResults {
  /** Prepares the result of a child for `Equal.equals`. Throws if a getter or `toJSON` of that result does. */
  readonly comparableOf: (child: number) => unknown
  readonly beginsGroup: (child: number) => boolean
}

/** Indexes the groups of a quorum by the hashes of their results, so that a new result is not compared with them all. */
class GroupIndex {
  /** The children since the last search. A replay only collects them here, because it needs no hashes. */
  readonly unindexed: Array<number> = []
  /** The key `undefined` holds the results that cannot be hashed. */
  private readonly groupsByHash = new Map<number | undefined, Array<number>>()

  search(child: number, { beginsGroup, comparableOf }: QuorumResults): ReadonlyArray<number> {
    const { groupsByHash } = this
    const hashOf = (child: number) => Result.getOrUndefined(Result.try(() => Hash.hash(comparableOf(child))))
    for (const group of this.unindexed.splice(0).filter(beginsGroup)) {
      const hash = hashOf(group)
      groupsByHash.set(hash, [...(groupsByHash.get(hash) ?? []), group])
    }
    const hash = hashOf(child)
    // compare a result without a hash with all others, so that its exception fails the quorum
    if (hash === undefined) return [...groupsByHash.values()].flat()
    return [...(groupsByHash.get(hash) ?? []), ...(groupsByHash.get(undefined) ?? [])]
  }
}

/**
 * Compares the results of a quorum's children once, and keeps the answers for the log. A replay cannot compare again:
 * `agree` may have changed, and some values survive only as JSON.
 */
export class Agreements {
  /** The error thrown by each quorum's `agree` function, keyed by the quorum's node. */
  readonly errors = new Map<number, unknown>()
  private newFindings: { agreed: Array<[number, number]>; agreeErrors?: Array<[number, Json, number]> } | undefined
  /** For the instant that is being replayed: the earlier child that each child matched, or `"threw"`. */
  private replayedMatches: ReadonlyMap<number, number | "threw"> | undefined
  private groupsByQuorum: Map<number, GroupIndex> | undefined

  /** The groups that may agree with a new success. A replay returns the stored match. */
  listCandidateGroups(quorum: number, child: number, results: QuorumResults): ReadonlyArray<number> {
    const groupsByQuorum = (this.groupsByQuorum ??= new Map<number, GroupIndex>())
    const groups = groupsByQuorum.get(quorum) ?? new GroupIndex()
    groupsByQuorum.set(quorum, groups)
    const candidates = this.listReplayedMatches(child) ?? groups.search(child, results)
    groups.unindexed.push(child)
    return candidates
  }

  private listReplayedMatches(child: number): ReadonlyArray<number> | undefined {
    if (this.replayedMatches === undefined) return undefined
    const match = this.replayedMatches.get(child)
    // `compareOnce` repeats a stored exception with any partner, so the child itself will do
    return match === undefined ? [] : [match === "threw" ? child : match]
  }

  /**
   * Whether two children of a quorum agree. A replay returns the stored answer. Returns `undefined` if `compare`
   * throws.
   */
  compareOnce(quorum: number, earlier: number, child: number, compare: () => boolean): boolean | undefined {
    if (this.replayedMatches !== undefined)
      return this.replayedMatches.get(child) === "threw" ? undefined : this.replayedMatches.get(child) === earlier
    const newFindings = (this.newFindings ??= { agreed: [] })
    try {
      if (!compare()) return false
      newFindings.agreed.push([child, earlier])
      return true
    } catch (error) {
      this.errors.set(quorum, error)
      newFindings.agreeErrors = [...(newFindings.agreeErrors ?? []), [quorum, sanitizeError(error), child]]
      return undefined
    }
  }

  /** Returns the findings since the last call, for the log. */
  takeFindings(): Compared | undefined {
    const { newFindings } = this
    this.newFindings = undefined
    return newFindings
  }

  /**
   * Runs `apply` for a replayed instant. Meanwhile `compareOnce` returns these stored findings, and compares nothing.
   */
  replay<A>({ agreed, agreeErrors = [] }: Compared, apply: () => A): A {
    const replayedMatches = (this.replayedMatches = new Map<number, number | "threw">(agreed))
    for (const [quorum, error, child] of agreeErrors) {
      this.errors.set(quorum, reviveError(error))
      replayedMatches.set(child, "threw")
    }
    const applied = apply()
    this.replayedMatches = undefined
    return applied
  }
}
