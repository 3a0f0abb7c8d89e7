import type { Guard } from "@toolscope/core/internal/shared/guard"
import { makeNamedGuard, plannedKeyIn } from "@toolscope/core/internal/shared/repeats"
import type * as Context from "effect/Context"
import { type ExecuteContext, servicesKey } from "../tool/tool.ts"
import { coreLog, sessionRunOf } from "../durable/logOf.ts"
import type { Log } from "../durable/logTypes.ts"

export { isLog } from "../durable/logOf.ts"
export { closeInInbox, Guard, type ModelResponse, startingBeside } from "@toolscope/core/internal/shared/guard"
export { Names, needsLog, wrongIdentity } from "@toolscope/core/internal/shared/repeats"

/** The idempotency key that the plan gave a call. Its context has another one if it repeats a change in doubt. */
export const plannedKeyOf = (context: ExecuteContext): string =>
  plannedKeyIn(Reflect.get(context, servicesKey) as Context.Context<never>) ?? context.idempotencyKey

export const namedGuard = (name: string, settings: Guard["settings"], log: Log | undefined): Guard =>
  makeNamedGuard(name, settings, log && { log: coreLog(log), run: sessionRunOf(log) })
