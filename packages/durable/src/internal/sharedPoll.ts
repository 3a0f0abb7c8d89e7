/**
 * Lets one query serve the polls of all jobs of a process. A poll reads at once unless another job has just polled, so
 * a job that runs alone notices a reply or a stop no later than without this.
 */
import type { LogError, Mail } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"

type Mailbox = ReadonlyArray<Mail>

/** A process sends at most two queries for polls in this time. */
const windowMillis = 250

/** The polls that wait for one query. */
interface Round {
  readonly sessions: Array<string>
  readonly mailboxes: Fiber.Fiber<ReadonlyArray<Mailbox>, LogError>
}

export const makeSharedPoll = (
  readOne: (session: string) => Effect.Effect<Mailbox, LogError>,
  readMany: (sessions: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<Mailbox>, LogError>
): ((session: string) => Effect.Effect<Mailbox, LogError>) => {
  let lastPoll = { session: "", at: -Infinity }
  let nextRound: Round | undefined

  const beginRound = (): Round => {
    const sessions: Array<string> = []
    const read = Effect.suspend(() => {
      nextRound = undefined
      return readMany(sessions)
    })
    // the query has its own fiber, so that it follows the real clock, and outlasts the job that has begun the round
    return { sessions, mailboxes: Effect.runFork(Effect.delay(read, windowMillis)) }
  }

  return (session) =>
    Effect.suspend(() => {
      const now = performance.now()
      const followsOtherJob = lastPoll.session !== session && now - lastPoll.at < windowMillis
      lastPoll = { session, at: now }
      if (!followsOtherJob) return readOne(session)
      const { mailboxes, sessions } = (nextRound ??= beginRound())
      const position = sessions.push(session) - 1
      return Effect.matchEffect(Fiber.join(mailboxes), {
        onSuccess: (all) => Effect.succeed(all[position] ?? []),
        // one damaged mailbox fails the whole query, and must not hide the mail of other jobs
        onFailure: (error) => (error.reason._tag === "Unreadable" ? readOne(session) : Effect.fail(error))
      })
    })
}
