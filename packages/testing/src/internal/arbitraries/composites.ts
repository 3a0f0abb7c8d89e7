/**
 * Generates calls of composite tools, whose handlers run plans directly or in atomic scopes.
 */
import { Contract } from "@toolscope/core"
import type * as Arbitrary from "effect/Arbitrary"
import * as A from "effect/Arbitrary"
import type * as Schema from "effect/Schema"
import { index, maybe, object, one, value } from "./choose.ts"
import type { Kept } from "./plans.ts"

const isUndoable = ({ contract }: Pick<Kept, "contract">): boolean => Contract.canUndo(contract)

/** The composite tools in a scenario, each with the rule that picks the tools that it lists. */
export const composites: Readonly<Record<string, typeof isUndoable>> = { steps: () => true, reversible: isUndoable }

/** `documents` generates plans that call the given tools. */
export const compositesOver = (
  tools: ReadonlyArray<Kept>,
  documents: (tools: ReadonlyArray<Kept>) => Arbitrary.Arbitrary<Schema.Json>,
  { isStored }: { readonly isStored: boolean }
): ReadonlyArray<Kept> => {
  const undoable = documents(tools.filter(isUndoable))
  const how = {
    after: maybe(
      2,
      A.map(index(4), (n) => 10 * n)
    ),
    strict: maybe(2, A.Constant(true)),
    deaf: maybe(8, A.Constant(true))
  }
  const scoped = object({
    ...how,
    does: value("atomic", "atomic", "regrets", "races"),
    plan: undoable,
    second: undoable,
    ordered: A.Constant(isStored || undefined)
  })
  return Object.entries(composites).map(([name, lists]): Kept => {
    const listed = tools.filter(lists)
    const plain = object({ ...how, does: value("fanout", "fanout", "letsGo"), plan: documents(listed) })
    // plans depend only on whether the derived contract has an undo
    const undo = listed.every(isUndoable) ? ({ compensate: "atCommit" } as const) : {}
    const contract = Contract.make({ effect: "additive", commit: "marked", ...undo })
    return { name, contract, drives: "effect", params: one<Schema.Json>(scoped, scoped, plain) }
  })
}
