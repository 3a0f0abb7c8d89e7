/**
 * Keeps a late request from reviving a deleted session.
 *
 * Say somebody deletes the job `order-17`, and a cluster then delivers an old request for it once more. Opening the
 * session would create it again, and the job would repeat its writes. So each request carries the session's
 * *incarnation*: a random number that is deleted with the session. `unlessDeleted` runs an effect only while that
 * number exists.
 */
import { LogError, Replaced } from "@toolscope/core/Log"
import * as Arr from "effect/Array"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import { randomInt } from "node:crypto"
import { retryTransient } from "./failure.ts"
import { forceSyncCommit } from "./postgres.ts"
import { findJobRun } from "./jobRun.ts"
import type { SqlLog } from "./types.ts"
import type { LogSetup } from "./logSetup.ts"

/** Gets the incarnations of the session if they were read with the takeover. */
export type OpeningCheck = (session: string, incarnations?: ReadonlyArray<number>) => Effect.Effect<void, LogError>

/** A check that `open` runs after it has taken a session over. After a later deletion, the owner's next write fails as `Replaced`. */
export const AfterOpen = Context.Reference<OpeningCheck>("@toolscope/durable/AfterOpen", {
  defaultValue: () => () => Effect.void
})

/** The `question` of the mailbox row that stores an incarnation. The row has no body, so `mail` skips it. */
const incarnationQuestion = ""

export const makeIncarnations = ({ asLogOperation, sql }: LogSetup): Pick<SqlLog, "incarnation" | "unlessDeleted"> => {
  /** Two processes may both create an incarnation of a new session. Both numbers are then valid. */
  const readIncarnations = (session: string) =>
    Effect.map(
      retryTransient(sql<{ readonly asked: number | string }>`
          SELECT asked FROM toolscope_mail WHERE session = ${session} AND question = ${incarnationQuestion}`),
      Arr.map(({ asked }) => Number(asked))
    )

  const createIncarnation = (session: string) => {
    const row = { session, question: incarnationQuestion, asked: randomInt(2 ** 47) }
    return Effect.as(
      retryTransient(
        sql`INSERT INTO toolscope_mail ${sql.insert(row)} ON CONFLICT DO NOTHING RETURNING ${forceSyncCommit(sql)}`
      ),
      row.asked
    )
  }

  return {
    incarnation: (session) =>
      asLogOperation(
        Effect.flatMap(readIncarnations(session), ([existing]) =>
          existing === undefined ? createIncarnation(session) : Effect.succeed(existing)
        )
      ),
    unlessDeleted: <A, E, R>(session: string, incarnation: number, effect: Effect.Effect<A, E, R>) => {
      const exists = asLogOperation(
        Effect.map(readIncarnations(session), (incarnations) => incarnations.includes(incarnation))
      )
      const failAsReplaced = Effect.fail(new LogError({ reason: new Replaced({ session }) }))
      const mustExist = Effect.flatMap(exists, (exists) => (exists ? Effect.void : failAsReplaced))
      const checkOpening: OpeningCheck = (openedSession, incarnations) =>
        openedSession !== session || incarnations?.includes(incarnation) === true ? Effect.void : mustExist
      const hasJustExisted = Effect.flatMap(findJobRun(session), (run) =>
        run?.findKnown()?.incarnations.includes(incarnation) === true ? Effect.succeed(true) : exists
      )
      return effect.pipe(
        Effect.provideService(AfterOpen, checkOpening),
        // Also check before the effect starts, because its `open` would create a deleted session again.
        Effect.when(hasJustExisted),
        Effect.catch((error): Effect.Effect<Option.Option<never>, E | LogError> =>
          error instanceof LogError ? Effect.when(Effect.fail(error), exists) : Effect.fail(error)
        )
      )
    }
  }
}
