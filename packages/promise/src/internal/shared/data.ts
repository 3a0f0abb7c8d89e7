/**
 * The core's helpers for plain data, for the adapters.
 */
export { BoundedCache } from "@toolscope/core/internal/shared/data"
export { resolveLocalRef } from "@toolscope/core/internal/shared/pointer"
