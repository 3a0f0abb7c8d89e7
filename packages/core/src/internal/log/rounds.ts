/** Reads what a log says about the rounds of a job. `data/rounds.ts` explains them. */
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../Log.ts"
import { pastRoundOfRun, type RunAddress, withoutRound } from "../data/rounds.ts"
import type { Tick } from "./encode.ts"
import { storeOf } from "./store.ts"

/** The number of the round that these ticks belong to, from 0. */
export const roundIn = (ticks: ReadonlyArray<Tick>): number => ticks[0]?.round?.number ?? 0

/**
 * A record names the job in which a run began, but the round of that run may have ended since. Returns the runs with
 * the sessions that have them now. A run that has not moved stays the same object.
 */
export const followToPastRounds = <Run extends RunAddress>(
  log: Log,
  runs: ReadonlyArray<Run>
): Effect.Effect<ReadonlyArray<Run>, LogError> => {
  const { filterStoredSessions } = storeOf(log)
  const mayHaveMoved = runs.filter(({ session }) => withoutRound(session) === session)
  if (filterStoredSessions === undefined || mayHaveMoved.length === 0) return Effect.succeed(runs)
  return Effect.map(filterStoredSessions(mayHaveMoved.map(pastRoundOfRun)), (pastRounds) =>
    runs.map((run) => (pastRounds.has(pastRoundOfRun(run)) ? { ...run, session: pastRoundOfRun(run) } : run))
  )
}

/** Runs `read` on the sessions that have these runs. If a round ends meanwhile, `read` may have missed it, and runs again. */
export const readWhereStored = <Run extends RunAddress, A>(
  log: Log,
  runs: ReadonlyArray<Run>,
  read: (runs: ReadonlyArray<Run>) => Effect.Effect<A, LogError>
): Effect.Effect<A, LogError> =>
  Effect.flatMap(Effect.zip(read(runs), followToPastRounds(log, runs)), ([result, currentAddresses]) => {
    const hasMoved = currentAddresses.some(({ session }, i) => session !== runs[i]!.session)
    return hasMoved ? readWhereStored(log, currentAddresses, read) : Effect.succeed(result)
  })
