/**
 * The names of the rounds of a job. The code of a `Program` ends a **round** by returning `Program.again`. The job keeps
 * its id and its mailboxes, and the history of that round moves to a finished session of its own, the **past round**.
 *
 * If round 3 of the job `cart` ends, its ticks move to `cart#toolscope-round-3_SALT`, and `cart` begins round 4.
 *
 * - **A write keeps its ids.** The ids of calls and entries derive from the job, so they are the same after the move.
 * - **No place twice.** The places of round 4 begin with `cart~round4`. So its writes get new idempotency keys, and an old
 *   answer fits no new question.
 */

const roundMarker = "#toolscope-round-"

const roundSuffix = /#toolscope-round-\d+_[\w-]*(?=$|#toolscope-inbox$)/

/** The ids of all past rounds of a job begin with this. */
export const pastRoundPrefixOf = (job: string): string => job + roundMarker

/** The job's `salt` tells its rounds from those that a deleted job with the same id has left. */
export const pastRoundOf = (job: string, number: number, salt: string): string =>
  `${pastRoundPrefixOf(job)}${number}_${salt.replaceAll(/[^\w-]/g, "")}`

/** Turns the id of a past round into that of its job, and likewise the name of its inbox records. Any other name stays. */
export const withoutRound = (name: string): string =>
  name.includes(roundMarker) ? name.replace(roundSuffix, "") : name

/** Round 0 has no prefix of its own, because nobody knew then that another would follow. */
export const placePrefixOfRound = (job: string, number: number): string | undefined =>
  number === 0 ? undefined : `${job}~round${number}`

/** Where a record says that a run is stored. `session` may be a job, or one of its past rounds. */
export interface RunAddress {
  readonly session: string
  readonly salt: string
  readonly place: string
}

export const roundOfRun = ({ place, session }: RunAddress): number => {
  const prefix = `${withoutRound(session)}~round`
  return place.startsWith(prefix) ? Number.parseInt(place.slice(prefix.length)) : 0
}

/** The session that has this run once its round has ended. */
export const pastRoundOfRun = (run: RunAddress): string =>
  pastRoundOf(withoutRound(run.session), roundOfRun(run), run.salt)
