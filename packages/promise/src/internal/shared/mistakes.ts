export {
  normalizeDurationOption,
  warnOfThrow,
  warnOnce,
  listCheckWithProblems
} from "@toolscope/core/internal/shared/mistakes"
