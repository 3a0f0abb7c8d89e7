/**
 * Tells the core which turns of a conversation overlap. The core applies the same rules to them as to an agent's.
 */
import { OverlappingTurn } from "@toolscope/promise/internal/shared/repeats"

/** A framework's facts about a turn that runs beside others. */
export interface Overlapping {
  /** The framework may go on while calls of this turn run. */
  readonly mayOutlive: boolean
  /** Resolves when the framework is known to do so. Later turns then wait only until such a turn has begun. */
  readonly goesOn: Promise<void>
  /** The members of earlier turns whose results the model had not read. */
  readonly unread: ReadonlyArray<object>
}

/** That of a fan-out. */
const defaultConcurrency = 8

export class Overlaps {
  private readonly places = new WeakMap<object, { readonly turn: OverlappingTurn; readonly path: string }>()

  /** Returns `undefined` for a turn that runs alone. */
  begin(
    { mayOutlive, unread }: Overlapping,
    byPath: ReadonlyMap<string, object>,
    concurrency: number = defaultConcurrency
  ): OverlappingTurn | undefined {
    const places = unread.flatMap((member) => this.places.get(member) ?? [])
    if (!mayOutlive && places.length === 0) return undefined
    const earlier = Array.from(
      Map.groupBy(places, ({ turn }) => turn),
      ([turn, own]) => ({ turn, paths: new Set(own.map(({ path }) => path)) })
    )
    const turn = new OverlappingTurn(concurrency, earlier)
    for (const [path, member] of byPath) this.places.set(member, { turn, path })
    return turn
  }
}
