export { respellOption, warnOfThrow, warnOnce } from "@toolscope/core/internal/shared/mistakes"
