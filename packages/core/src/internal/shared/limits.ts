/**
 * Lets the guards of `@toolscope/node` wait in the queue, and agents combine the guards of a model.
 */
import * as Effect from "effect/Effect"
import type * as Tool from "../../Tool.ts"
import { copyOf, guards, guardsOf } from "../tool/build.ts"

export { guardsOf }
export { holdingNothing, holdsNothing, type Parking, parkingIn } from "../tool/parking.ts"
export { currentParking } from "../tool/running.ts"

/** A copy of a tool with a handler that calls the tool's own. So the engine must still know of the guards in front of that. */
export const aroundHandler = (
  tool: Tool.Any,
  handle: (params: never) => Effect.Effect<unknown, unknown, unknown>
): Tool.Any => {
  const own = guardsOf(tool)
  const handler = Effect.succeed(Object.assign((params: never) => handle(params), { isGuard: own.length > 0 }))
  guards.attach(handler, own)
  return copyOf(tool, { handler })
}
