/**
 * Puts an agent's own limit, and those that it inherits, in front of its model.
 *
 * - **One lock.** The guards of two agents may take the same semaphore, and an attempt would then wait for itself. So only
 *   the innermost limit with such guards keeps them. Rate limits and circuit breakers hold nothing, and all apply.
 */
import { Tool } from "@toolscope/core"
import { guardsOf, holdsNothing } from "@toolscope/core/internal/shared/limits"

const listGuards = (tool: Tool.Any) => guardsOf(tool) as ReadonlyArray<Tool.Guard>

/** Call it with the limits of inner agents first. */
export const addLimit = (model: Tool.Any, limit: (model: Tool.Any) => Tool.Any): Tool.Any => {
  const [own, limited] = [listGuards(model), limit(model)]
  const added = listGuards(limited).slice(own.length)
  if (own.every(holdsNothing) || added.every(holdsNothing)) return limited
  return added.filter(holdsNothing).reduce((tool, guard) => Tool.guarded(tool, guard), model)
}
