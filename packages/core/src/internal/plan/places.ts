import { type Any, toNode } from "../../Plan.ts"
import { outlinePlan, type Place } from "./node.ts"

/** Lists the nodes of a plan in plan order. If it was built from other plans, its `parts`, each node says to which of them it belongs. */
export const listPlaces = (plan: Any, parts: ReadonlyArray<Any> = []): ReadonlyArray<Place> =>
  outlinePlan(toNode(plan), parts.map(toNode))
