/**
 * Chooses the session that a run continues, or decides that it begins a new one.
 *
 * - **Nothing happens twice by accident.** If an earlier run of this plan has not ended, we continue it, or refuse and say how to continue it.
 * - **A session has one process.** We take a session from a process that seems alive only if the user asks for that.
 */
import { type Plan, Session, SessionError } from "@toolscope/core"
import type { SqlLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import type { RunFlags } from "../args/arguments.ts"
import { unfinishedIn } from "../journal/journalFile.ts"
import { fault, Refusal } from "../refusal.ts"
import { newRunId } from "../run/runId.ts"
import { runLine, subjectOf } from "../terminal/commandLine.ts"
import { nameOf, orRefuse } from "./logs.ts"
import { isAlive, isOver, isTaken, type Summary, summaryOf } from "./summary.ts"

export interface Choice {
  readonly id: string
  /** Whether an earlier process has run this session. */
  readonly isContinued: boolean
  /** Whether the session has ended: then its stored report is printed, and nothing runs. */
  readonly hasEnded: boolean
  /** The process that ran the session last. */
  readonly lastOwner?: SqlLog.Process
}

/** `plan` is `undefined` if the plan has faults. */
export const chooseSession = (
  log: SqlLog.SqlLog,
  target: string,
  flags: RunFlags,
  plan: Plan.Any | undefined
): Effect.Effect<Choice, Refusal> =>
  Effect.gen(function* () {
    if (flags.session === first) return yield* refuse("--session must not be empty")
    const sessions = yield* orRefuse(target, log.sessions)
    const read = (session: SqlLog.StoredSession) => orRefuse(target, summaryOf(log, session))
    const hasPlan = (id: string) =>
      plan === undefined ? Effect.succeed(true) : orRefuse(target, Session.beginsWith(log, id, plan))
    const continueIn = (session: SqlLog.StoredSession) =>
      Effect.flatMap(Effect.zip(read(session), hasPlan(session.id)), ([summary, isSame]) =>
        continued(summary, flags, isSame)
      )
    const inJournal = flags.session === undefined && flags.log === undefined ? yield* fromJournal(flags) : []
    const wanted = flags.session ?? (yield* Effect.filter(inJournal, hasPlan)).at(-1)
    const named = sessions.find(({ id }) => id === wanted)
    if (named !== undefined) return yield* continueIn(named)
    if (flags.session !== undefined || flags.log === undefined)
      return { id: flags.session ?? newRunId(), isContinued: false, hasEnded: false }
    if (sessions.length === 0) return { id: yield* orRefuse(target, firstOf(log)), isContinued: false, hasEnded: false }
    if (sessions.length === 1) return yield* continueIn(sessions[0]!)

    const unfinished = (yield* Effect.forEach(sessions, read)).filter((session) => !isOver(session))
    const open = yield* Effect.filter(unfinished, ({ id }) => hasPlan(id))
    if (open.length === 1) return yield* continueIn(open[0]!)
    const some = [...sessions.slice(0, 10).map(({ id }) => id), ...(sessions.length > 10 ? ["…"] : [])]
    return yield* refuse(
      open.length === 0
        ? `${nameOf(target)} has ${sessions.length} sessions: name one of ${some.join(", ")} with --session, or a new one`
        : [
            `${nameOf(target)} has ${open.length} unfinished runs of this ${subjectOf(flags)}. Continue one of them with`,
            ...open.map(({ id }) => runLine(flags, id, flags.log))
          ].join("\n  ")
    )
  })

/** The mailbox with the name of the first session of a log. */
const first = ""
const firstEntry = "first session"

/** A `Program` may have a job with the empty id, which shares that mailbox. */
const readFirstEntry = (log: SqlLog.SqlLog) =>
  Effect.map(log.mail(first), (mailbox) => mailbox.find(({ question }) => question === firstEntry))

/** Two processes may find the same log empty. Both get the name that one of them has stored, so only one can run the session. */
const firstOf = (log: SqlLog.SqlLog) =>
  Effect.gen(function* () {
    const name = { question: firstEntry, askedAt: 0, reply: { answer: newRunId() } }
    if (yield* log.post(first, name)) return name.reply.answer
    return ((yield* readFirstEntry(log)) as typeof name).reply.answer
  })

/** Call this after a session was deleted: a new session must not get its name. */
export const forgetFirst = (log: SqlLog.SqlLog) =>
  Effect.flatMap(readFirstEntry(log), (entry) => (entry === undefined ? Effect.void : log.drop(first, entry)))

/** The sessions that the journal shows as unfinished. */
export const fromJournal = ({ journal }: RunFlags) =>
  Effect.promise(async () => (journal === undefined ? [] : (await unfinishedIn(journal)).map(({ session }) => session)))

const continued = (summary: Summary, flags: RunFlags, isSamePlan: boolean): Effect.Effect<Choice, Refusal> => {
  const { host, id, pid, runs } = summary
  if (isTaken(summary) && !flags.takeOver) return refuseRunning(id, { host, pid })
  const [run] = runs
  // refuse now, before the command stores its answers and takes the session over
  if (run !== undefined && !isSamePlan) {
    const subject = subjectOf(flags)
    const { message } = new SessionError.Diverged({ run: run.report.runId, why: `this is another ${subject}` })
    return new Refusal({
      faults: [fault(`${message}. To run this ${subject} instead, pass a new name to --session`, "Diverged")]
    })
  }
  const hasEnded = run !== undefined && runs.every(({ state }) => state === "ended")
  return Effect.succeed({ id, isContinued: true, hasEnded, lastOwner: { host, pid } })
}

/** Claims a session first, because opening it would cut off the calls of another process that has chosen it too. */
export const claim = (
  log: SqlLog.SqlLog,
  target: string,
  id: string,
  from: SqlLog.Process | undefined
): Effect.Effect<void, Refusal> =>
  Effect.flatMap(orRefuse(target, log.claim(id, from)), (owner) => {
    if (isAlive(owner)) return refuseRunning(id, owner)
    return owner.pid === process.pid ? Effect.void : claim(log, target, id, owner)
  })

const refuseRunning = (id: string, { host, pid }: SqlLog.Process): Refusal =>
  refuse(
    `process ${pid} on ${host} runs session ${id}: wait until it has ended. If that process is gone, add --take-over`
  )

const refuse = (message: string): Refusal => new Refusal({ faults: [fault(message, "BadUsage")] })
