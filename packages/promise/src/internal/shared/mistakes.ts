export { warnOfThrow, warnOnce } from "@toolscope/core/internal/shared/mistakes"
