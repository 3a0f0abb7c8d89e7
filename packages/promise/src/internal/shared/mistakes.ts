export {
  areNamesAlike,
  CacheWatch,
  namesClaude,
  normalizeDurationOption,
  warnOfThrow,
  warnOnce,
  listCheckWithProblems
} from "@toolscope/core/internal/shared/mistakes"
