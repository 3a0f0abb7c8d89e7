/**
 * Refuses a plan that gives two different writes of a keyed tool one `idempotencyKey`. Their service would carry out the
 * first, and answer the second with that success.
 */
import * as Equal from "effect/Equal"
import type { Faults } from "./faults.ts"
import { type CallSpec, type CompiledPlan, noParent } from "./node.ts"

const hasOwnKey = ({ contract, idempotencyKey }: CallSpec): boolean =>
  idempotencyKey !== undefined && contract.effect !== "none" && contract.repeat === "keyed"

/** Under a `firstSuccess`, a shared key says that only one of the calls may take effect. `earlier` has the lower index. */
const areAlternatives = ({ nodes }: CompiledPlan, earlier: CallSpec, later: CallSpec): boolean => {
  let ancestor = nodes[later.index]?.parent ?? noParent
  while (ancestor > earlier.index) ancestor = nodes[ancestor]?.parent ?? noParent
  return nodes[ancestor]?.policy === "firstSuccess"
}

export const checkSharedKeys = (compiled: CompiledPlan, faults: Faults): void => {
  if (!compiled.oneCallOfEachKind.some(hasOwnKey)) return
  const lastCallByKey = new Map<string, CallSpec>()
  for (const index of compiled.nodes.keys()) {
    const call = compiled.callAt(index)
    if (call === undefined || !hasOwnKey(call)) continue
    const toolAndKey = JSON.stringify([call.tool.name, call.idempotencyKey])
    const earlier = lastCallByKey.get(toolAndKey)
    lastCallByKey.set(toolAndKey, call)
    if (earlier === undefined || areAlternatives(compiled, earlier, call)) continue
    if (!Equal.equals(earlier.paramsJson, call.paramsJson))
      faults.add(
        `${call.pointer}/idempotencyKey`,
        "BadSetting",
        `"${call.tool.name}" has the idempotencyKey of ${earlier.id}, but other parameters, so its service would skip one of them: give each its own key`
      )
  }
}
