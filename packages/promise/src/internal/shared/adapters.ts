/**
 * The core's plumbing for adapters, which depend only on this package.
 */
export * as ExactJson from "@toolscope/core/internal/shared/exactJson"
export * as Excerpt from "@toolscope/core/internal/shared/excerpt"
export * as Judgement from "@toolscope/core/internal/shared/judgement"
export { findUncountedTokens } from "@toolscope/core/internal/shared/mistakes"
export { checkAnswer, maskSecrets, millisOf } from "../checks.ts"
export { checkSessionOptions } from "../session/openSession.ts"
