/**
 * Puts an agent's own limit, and those that it inherits, in front of its model.
 *
 * - **One lock.** The guards of two agents may take the same semaphore, and an attempt would then wait for itself. So only
 *   the innermost limit with such guards keeps them. Rate limits and circuit breakers hold nothing, and all apply.
 */
import { Tool } from "@toolscope/core"
import { guardsOf, holdsNothing } from "@toolscope/core/internal/shared/limits"

const listGuards = (tool: Tool.Any) => guardsOf(tool) as ReadonlyArray<Tool.Guard>

/**
 * Applies `limit` to the model's tool. If both the tool and the limit have guards that may hold a lock, drops those of
 * the limit. Call it with the limits of inner agents first.
 */
export const addLimit = (model: Tool.Any, limit: (model: Tool.Any) => Tool.Any): Tool.Any => {
  const existingGuards = listGuards(model)
  const limited = limit(model)
  const addedGuards = listGuards(limited).slice(existingGuards.length)
  if (existingGuards.every(holdsNothing) || addedGuards.every(holdsNothing)) return limited
  return addedGuards.filter(holdsNothing).reduce((tool, guard) => Tool.guarded(tool, guard), model)
}
