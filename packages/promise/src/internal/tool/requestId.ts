import * as Core from "@toolscope/core/internal/shared/requestId"

/**
 * The `requestId` of an idempotency key: a UUID that follows from the key alone. Use it for the key that `commit` passes to its effect.
 *
 * @category Define tools
 * @since 0.4.0
 */
export const requestIdOf: (key: string) => string = Core.requestIdOf
