/**
 * Connects the questions of a job to its mailbox, so that an answer survives a crash, and may come from any process.
 *
 * Say a job has asked for an approval, and was suspended. Its next execution lists that question again, and the answer
 * that a person has posted to the mailbox meanwhile reaches the call that asks. A wait for a signal is a question too,
 * which no person sees.
 */
import type * as Effect from "effect/Effect"
import type { Log, LogError, Mail } from "../../Log.ts"
import type { Board } from "../engine/questions/state/board.ts"
import type { TickEngine } from "../engine/engine.ts"
import type { SessionContext } from "../engine/state/runContext.ts"
import { recordRejection } from "../log/inbox/rejections.ts"
import { isForPerson } from "../log/signalMail.ts"
import type { LogSnapshot } from "./replay/bookmarks.ts"
import { Replies, type ReplyStore } from "./replies.ts"
import type { Signals } from "./signals/signals.ts"
import type { StopRequests } from "./stopRequests.ts"
import type { Lifecycle } from "../engine/job/state/lifecycle.ts"
import type { TickStore } from "./tickStore.ts"
import type { JobTime } from "./jobTime.ts"
import type { OpenRuns } from "./openRuns.ts"

/** Wraps a request to the log, so that it delays a suspension, and its failure halts the job. */
export type GuardLogRequest = <A>(request: Effect.Effect<A, LogError>) => Effect.Effect<A, LogError>

/** What this file uses of a `Job`. */
interface RepliesHost {
  readonly home: { readonly log: Log; readonly id: string }
  readonly snapshot: LogSnapshot
  readonly lifecycle: Lifecycle
  readonly engine: TickEngine
  readonly session: SessionContext
  readonly runs: OpenRuns
  readonly store: TickStore
  readonly time: JobTime
  /** Its `log` reads the job's mailbox, and notices each request to stop on the way. */
  readonly stopRequests: StopRequests
  /** Present once the job has waited for a signal. `useSignals` makes it. */
  readonly signals: Signals | undefined
  useSignals(): Signals
}

/**
 * Puts the stored questions on the session's `board`, its list of open questions, and sends all replies to them through
 * the mailbox. `mail` is what the mailbox had when the session was opened.
 */
export const connectReplies = (job: RepliesHost, mail: ReadonlyArray<Mail>, guard: GuardLogRequest): Replies => {
  const { id, log } = job.home
  const { board } = job.session
  const store: ReplyStore = {
    post: (reply) => guard(log.post(id, reply)),
    // an answer that does not fit its question's schema is rejected, and the inbox shows why
    recordRejection: (question, rejection) => guard(recordRejection(log, id, question, rejection))
  }
  const now = () => job.engine.clock.currentTimeMillisUnsafe()
  // returns whether a signal in the mailbox lets the job continue
  const offerSignals = (mailbox: ReadonlyArray<Mail>) => job.signals?.onPoll(mailbox) === true
  const replies = new Replies(job.stopRequests.log, mail, store, board, now, job.store.flush, job.time, offerSignals)
  for (const { question, run: placeOfRun, top: placeOfOutermostRun } of job.snapshot.questions) {
    board.addWithoutWaiter(question, placeOfOutermostRun, placeOfRun)
    if (!isForPerson(question)) job.useSignals()
  }
  // V8 allocates a function as old if it is assigned to a field, so use `Object.assign`: see "Garbage" in development.md
  Object.assign(board, {
    postToMailbox: (question, reply) => replies.reply(question, reply, () => job.lifecycle.hasEnded),
    // A question does not expire if its reply has come, or if a sleep that was due before it has yet to end.
    // `horizon` is the time at which the first such overdue sleep was due, and `Infinity` if there is none.
    holdsExpiry: (question, expiresAt) => replies.has(question) || expiresAt > job.time.horizon,
    isAlreadyReplied: (question) => {
      const isReady = replies.deliver(question) || replies.has(question.id)
      if (!isReady) job.runs.schedulePoll()
      if (!isForPerson(question)) job.useSignals().onAsked(question)
      // no person is told of the question of a signal
      return isReady || !isForPerson(question)
    }
  } satisfies Partial<Board>)
  return replies
}
