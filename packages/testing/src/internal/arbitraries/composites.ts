/**
 * Generates calls of composite tools, whose handlers run plans directly or in atomic scopes. `AgentScript` explains their parameters: `does` says
 * how the plans run, `strict` fails the tool if its plan fails, and `deaf` ignores a stop.
 */
import { Contract } from "@toolscope/core"
import * as ContractRules from "@toolscope/core/internal/shared/contractRules"
import * as Arbitrary from "effect/Arbitrary"
import type * as Schema from "effect/Schema"
import { presentOnceIn, objectOf, oneOf, oneOfValues, tensUpTo } from "./choose.ts"
import type { CallableTool } from "./plans.ts"

const isUndoable = ({ contract }: Pick<CallableTool, "contract">): boolean => ContractRules.canUndo(contract)

/** The composite tools in a scenario, each with the rule that picks the tools that it lists. */
export const compositeToolFilters: Readonly<Record<string, typeof isUndoable>> = {
  steps: () => true,
  reversible: isUndoable
}

/** The composite tools that list `tools`. `documentsFor` generates plans that call the given tools. */
export const makeCompositeTools = (
  tools: ReadonlyArray<CallableTool>,
  documentsFor: (tools: ReadonlyArray<CallableTool>) => Arbitrary.Arbitrary<Schema.Json>,
  { isStored }: { readonly isStored: boolean }
): ReadonlyArray<CallableTool> => {
  const undoablePlans = documentsFor(tools.filter(isUndoable))
  const commonParams = {
    after: presentOnceIn(2, tensUpTo(30)),
    strict: presentOnceIn(2, Arbitrary.Constant(true)),
    deaf: presentOnceIn(8, Arbitrary.Constant(true))
  }
  const atomicParams = objectOf({
    ...commonParams,
    does: oneOfValues("atomic", "atomic", "regrets", "races"),
    plan: undoablePlans,
    second: undoablePlans,
    ordered: Arbitrary.Constant(isStored || undefined)
  })
  return Object.entries(compositeToolFilters).map(([name, shouldList]): CallableTool => {
    const listedTools = tools.filter(shouldList)
    const directParams = objectOf({
      ...commonParams,
      does: oneOfValues("fanout", "fanout", "letsGo"),
      plan: documentsFor(listedTools)
    })
    // plans depend only on whether the derived contract has an undo
    const undo = listedTools.every(isUndoable) ? ({ compensate: "atCommit" } as const) : {}
    const contract = Contract.make({ effect: "additive", commit: "marked", ...undo })
    return { name, contract, drives: "effect", params: oneOf<Schema.Json>(atomicParams, atomicParams, directParams) }
  })
}
