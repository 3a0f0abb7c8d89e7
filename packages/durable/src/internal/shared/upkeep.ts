/**
 * The parts of an SQL log that only the command uses. This module loads no database.
 */
import type { LogError } from "@toolscope/core/Log"
import type * as Effect from "effect/Effect"

export interface Upkeep {
  /** Empties SQLite's write-ahead log. Returns `false` if another connection is in the way. */
  readonly checkpoint: Effect.Effect<boolean, LogError>
  /** The sessions whose ids begin with a prefix, the latest first. */
  readonly listIds: (prefix: string) => Effect.Effect<ReadonlyArray<string>, LogError>
}

export const UpkeepKey: unique symbol = Symbol.for("@toolscope/durable/upkeep")

export const upkeepOf = (log: object): Upkeep => Reflect.get(log, UpkeepKey) as Upkeep

export interface VisitorOptions {
  /** Leaves the log's secrets under their key, because a visitor's first key may be the one that is about to retire. */
  readonly isVisitor?: boolean
}
