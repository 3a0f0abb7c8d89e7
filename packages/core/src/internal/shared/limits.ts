/**
 * Lets the guards of `@toolscope/node` wait in the queue, and agents combine the guards of a model.
 *
 * A handler with `isGuard` runs a guard first, so its start does not yet mean that the tool was reached.
 */
import * as Effect from "effect/Effect"
import type * as Tool from "../../Tool.ts"
import { copyWithFields, guardsByHandler, guardsOf } from "../tool/build.ts"

export { guardsOf }
export { baseClockOf } from "../data/derivedClock.ts"
export { markHoldsNothing, holdsNothing, type Parking, withParkingQueues } from "../tool/parking.ts"
export { currentParking } from "../tool/running.ts"

/**
 * Copies a tool, and gives the copy the handler `handle`, which calls the original one. The copy lists the same guards,
 * because the engine must still know that they stand in front of the original handler.
 */
export const copyWithWrappingHandler = (
  tool: Tool.Any,
  handle: (params: never) => Effect.Effect<unknown, unknown, unknown>
): Tool.Any => {
  const toolGuards = guardsOf(tool)
  const handler = Effect.succeed(Object.assign((params: never) => handle(params), { isGuard: toolGuards.length > 0 }))
  guardsByHandler.attach(handler, toolGuards)
  return copyWithFields(tool, { handler })
}
