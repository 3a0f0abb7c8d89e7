import { plannedKeyIn } from "@toolscope/core/internal/shared/repeats"
import type * as Context from "effect/Context"
import { type ExecuteContext, servicesKey } from "../tool/tool.ts"

export { Guard } from "@toolscope/core/internal/shared/guard"
export { wrongIdentity } from "@toolscope/core/internal/shared/repeats"

/** The idempotency key that the plan gave a call. Its context has another one if it repeats a change in doubt. */
export const plannedKeyOf = (context: ExecuteContext): string =>
  plannedKeyIn(Reflect.get(context, servicesKey) as Context.Context<never>) ?? context.idempotencyKey
