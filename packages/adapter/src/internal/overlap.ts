/**
 * Tells the core which turns of a conversation overlap. The core applies the same rules to them as to an agent's.
 *
 * Turns overlap if the framework goes on to the model's next turn while async calls of an earlier one still run.
 */
import { OverlappingTurn } from "@toolscope/promise/internal/shared/repeats"

/** A framework's facts about a turn that runs beside others. */
export interface Overlapping {
  /** Whether the framework may continue with its next turn while calls of this turn still run. */
  readonly mayOutliveTurn: boolean
  /** Resolves once the framework is known to do so. Later turns then wait only until this turn has begun. */
  readonly whenFrameworkContinues: Promise<void>
  /** The calls of earlier turns whose results the model had not read. */
  readonly unreadCalls: ReadonlyArray<object>
}

/** The same default as that of a fan-out. */
const defaultConcurrency = 8

export class OverlapTracker {
  private readonly locationByCall = new WeakMap<object, { readonly turn: OverlappingTurn; readonly path: string }>()

  /** Records a turn, with the earlier calls that it overlaps. Returns `undefined` for a turn that runs alone. */
  begin(
    { mayOutliveTurn, unreadCalls }: Overlapping,
    byPath: ReadonlyMap<string, object>,
    concurrency: number = defaultConcurrency
  ): OverlappingTurn | undefined {
    const unreadLocations = unreadCalls.flatMap((call) => this.locationByCall.get(call) ?? [])
    if (!mayOutliveTurn && unreadLocations.length === 0) return undefined
    const earlierTurns = Array.from(
      Map.groupBy(unreadLocations, ({ turn }) => turn),
      ([turn, locations]) => ({ turn, paths: new Set(locations.map(({ path }) => path)) })
    )
    const turn = new OverlappingTurn(concurrency, earlierTurns)
    for (const [path, call] of byPath) this.locationByCall.set(call, { turn, path })
    return turn
  }
}
