/**
 * The rounds of a job, for its runner, its SQL log and the command.
 */
export { pastRoundOf, pastRoundPrefixOf, withoutRound } from "../data/rounds.ts"
export { currentRound, endRound, planRoundChange, type RoundChange } from "../job/rounds.ts"
export { roundFormat } from "../log/format.ts"
export { roundIn } from "../log/rounds.ts"
