export { respellOption, warnOfThrow, warnOnce, wrongLookUps } from "@toolscope/core/internal/shared/mistakes"
