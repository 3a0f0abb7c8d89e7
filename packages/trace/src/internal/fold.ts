/**
 * Folds equal lanes of a large plan into one, with their number. Rare lanes stay visible, because only lanes that ended
 * in the same way are equal.
 */
import type { Fanout, Group, Lane } from "./types.ts"

export interface Fold {
  readonly kind: "fold"
  readonly depth: number
  readonly first: Lane
  readonly lanes: ReadonlyArray<Lane>
}

export type Row = Lane | Group | Fold

/** More lanes than this are folded. */
export const limit = 300

const parentOf = ({ path }: Lane): string => path.slice(0, path.lastIndexOf("/"))
const endOf = ({ endedWithCaller, leftBehind, marks, outcome, shared, used }: Lane): string =>
  [outcome, endedWithCaller, used, shared, leftBehind, ...new Set(marks.map(({ kind }) => kind))].join()

/** Ways to compare lanes, the strictest first. If one leaves too many lanes, we use the next. */
const signatures: ReadonlyArray<(lane: Lane) => string> = [
  (lane) => [parentOf(lane), lane.run, lane.tool, lane.attempts, endOf(lane)].join("\n"),
  (lane) => [lane.tool, endOf(lane)].join("\n"),
  endOf
]

export const fold = ({ rows }: Pick<Fanout, "rows">): ReadonlyArray<Row> => {
  const lanes = rows.filter((row) => row.kind === "call")
  if (lanes.length <= limit) return rows
  for (const [level, signature] of signatures.entries()) {
    const folds = Map.groupBy(lanes, signature)
    if (folds.size > limit && level < signatures.length - 1) continue
    const firsts = new Map([...folds.values()].map((lanes) => [lanes[0], lanes]))
    return rows.flatMap((row): ReadonlyArray<Row> => {
      // lanes of different policies are together now
      if (row.kind === "policy")
        return level === 0 && firsts.size + rows.length - lanes.length <= limit * 2 ? [row] : []
      const equal = firsts.get(row)
      if (equal === undefined) return []
      const depth = level === 0 ? row.depth : 0
      return equal.length === 1 ? [{ ...row, depth }] : [{ kind: "fold", depth, first: row, lanes: equal }]
    })
  }
  return rows
}
