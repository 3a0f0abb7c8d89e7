/**
 * Makes the plan of a turn, and finds the calls of the model in it.
 */
import { Plan, type Tool } from "@toolscope/core"
import { listPlaces, type Place } from "@toolscope/core/internal/shared/plans"
import type { PlannedCall } from "./readTurn.ts"

/** The plan that the model declared. Calls without a declaration run to their end. */
export const declaredPlan = (calls: ReadonlyArray<PlannedCall>): Plan.Plan<unknown, unknown, any> =>
  Plan.all(
    Object.fromEntries(
      calls.map(({ key, plan, policy }) => [
        key,
        policy === "essential" ? plan : policy === "advisory" ? Plan.advisory(plan) : Plan.settled(plan)
      ])
    )
  ) as Plan.Plan<unknown, unknown, any>

/** Finds the calls of the model in the plan of the turn. Numbers are indices of `Turn.planned`. */
export interface CallLocations {
  /** For the path of each tool call, the part to which it belongs. */
  readonly byPath: ReadonlyMap<string, number>
  /** The tools, by path. */
  readonly tools: ReadonlyMap<string, Tool.Any>
  /** The paths at which the calls, and the plans that the model wrote, begin. */
  readonly roots: ReadonlyMap<number, Place>
}

export const locateCalls = (plan: Plan.Any, planned: ReadonlyArray<PlannedCall>): CallLocations => {
  const byPath = new Map<string, number>()
  const roots = new Map<number, Place>()
  const tools = new Map<string, Tool.Any>()
  const places = listPlaces(
    plan,
    planned.map(({ plan }) => plan)
  )
  const unclaimedCalls = places.filter(({ part: partIndex, tool }) => partIndex === undefined && tool !== undefined)
  for (const place of places) {
    const { id, isPart: isPartRoot, part: partIndex, tool } = place
    if (tool !== undefined) tools.set(id, tool)
    if (partIndex === undefined) continue
    if (isPartRoot && !roots.has(partIndex)) roots.set(partIndex, place)
    if (tool !== undefined) byPath.set(id, partIndex)
  }
  // An application may build a call of its own instead of using `plan`. We recognise it by its tool.
  planned.forEach(({ tool }, partIndex) => {
    if (roots.has(partIndex) || tool === undefined) return
    const index = unclaimedCalls.findIndex((place) => place.tool === tool)
    if (index === -1) return
    const [place] = unclaimedCalls.splice(index, 1)
    roots.set(partIndex, place!)
    byPath.set(place!.id, partIndex)
  })
  return { byPath, roots, tools }
}
