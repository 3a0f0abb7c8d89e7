/**
 * Opens the session of a run. A session in a log is stored from its first event, so the same line can always continue it.
 * Other sessions are in memory, and {@link store} writes them into a log if the run is suspended.
 */
import { Log, type Plan, Quarantine, Session } from "@toolscope/core"
import type { SqlLog } from "@toolscope/durable"
import { inboxMailboxOf } from "@toolscope/core/internal/shared/inbox"
import { type Behaviour, hasBehaviour } from "@toolscope/core/internal/shared/replay"
import { extendStore } from "@toolscope/core/internal/shared/store"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import { existsSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { RunFlags } from "../args/arguments.ts"
import { fault, Refusal } from "../refusal.ts"
import { newRunId } from "../run/runId.ts"
import { type Given, readAnswers } from "./answers.ts"
import { type Choice, chooseSession, claim, fromJournal } from "./choice.ts"
import { defaultLog, isDatabase, nameOf, openLog, orRefuse, readLog } from "./logs.ts"

export interface Stored extends Choice {
  readonly log: Log.Log
  /** The file or database of the log. `undefined`: the session is in memory. */
  readonly target: string | undefined
  readonly replies: Given
}

const noReplies: Given = { answers: {}, deny: [] }

/** Checks all arguments that concern the session. Claims the session only if they and the plan have no faults. */
export const openSession = (flags: RunFlags, plan: Plan.Any | undefined): Effect.Effect<Stored, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    const { answer, deny, journal, log: named, session } = flags
    if (named === undefined && session === undefined) {
      const given = [...(answer.length === 0 ? [] : ["--answer"]), ...(deny.length === 0 ? [] : ["--deny"])]
      if (given.length > 0) return yield* refuse(`use ${given.join(" and ")} with --session ID`)
      if (journal === undefined) return inMemory()
    }
    const target = named ?? defaultLog()
    const opened = yield* Effect.result(openLog(target))
    if (Result.isFailure(opened)) {
      if (named !== undefined || session !== undefined) return yield* opened.failure
      const [unfinished] = yield* fromJournal(flags)
      // nobody asked for a log, and a new run can do without one
      if (unfinished === undefined) return inMemory()
      const why = `the journal shows session ${unfinished} as unfinished, and only its log can continue it. To begin a new run, choose another journal`
      return yield* new Refusal({ faults: [...opened.failure.faults, fault(why, "BadUsage")] })
    }
    const log = opened.success
    const choice = yield* chooseSession(log, target, flags, plan)
    const questions = yield* orRefuse(target, Session.questions(log, choice.id))
    const { faults, value } = readAnswers(questions, flags, yield* orRefuse(target, log.mail(choice.id)))
    if (faults.length > 0) return yield* new Refusal({ faults })
    if (plan === undefined) return { ...choice, log, target, replies: value }
    yield* Effect.addFinalizer(() => release(log, choice.id))
    if (!choice.hasEnded && !flags.takeOver) yield* claim(log, target, choice.id, choice.lastOwner)
    return { ...choice, log, target, replies: value }
  })

/** Whether the command would continue a session that began before `behaviour`. Changes nothing, and leaves all faults to {@link openSession}. */
export const continuesEarlier = (
  flags: RunFlags,
  plan: Plan.Any | undefined,
  behaviour: Behaviour = "readsExactJson"
): Effect.Effect<boolean> =>
  Effect.gen(function* () {
    const target = flags.log ?? defaultLog()
    if ((flags.log ?? flags.session ?? flags.journal) === undefined) return false
    if (!isDatabase(target) && !existsSync(target)) return false
    const log = yield* readLog(target)
    if ((yield* log.page({ limit: 1 })).length === 0) return false
    const { id } = yield* chooseSession(log, target, flags, plan)
    return !hasBehaviour(yield* Session.rules(log, id), behaviour)
  }).pipe(
    Effect.scoped,
    Effect.orElseSucceed(() => false)
  )

/**
 * Releases the session, because other machines cannot see that this process has ended. If a call that was left behind
 * may still act, or the log does not answer, the session stays held and they need `--take-over`.
 */
const release = (log: SqlLog.SqlLog, id: string): Effect.Effect<void> =>
  Effect.flatMap(Quarantine.Current, ({ list }) =>
    list().some(({ mayAct }) => mayAct) ? Effect.void : Effect.ignore(Effect.timeout(log.release(id), "1 second"))
  )

export const logSetupHint = "add --log FILE, or --session NAME for your own log"

/** The next command would not find the claims of this one. */
const makeStandIn = (): Log.Log => extendStore(Log.memory(), { unsafeClaimsRemedy: logSetupHint })

const inMemory = (): Stored => ({
  log: makeStandIn(),
  target: undefined,
  id: newRunId(),
  isContinued: false,
  hasEnded: false,
  replies: noReplies
})

/** Puts the replies into the mailbox of the session. */
export const post = (
  { id, log, replies }: Pick<Stored, "id" | "log" | "replies">,
  by: string | undefined
): Effect.Effect<void, Refusal> => {
  const who = by === undefined ? {} : { by }
  return Effect.andThen(
    Effect.forEach(Object.entries(replies.answers), ([question, answer]) =>
      Session.answer(log, id, question, answer as never, who)
    ),
    Effect.forEach(replies.deny, (question) => Session.deny(log, id, question, who))
  ).pipe(
    Effect.asVoid,
    Effect.mapError((error) => new Refusal({ faults: [fault(error.message, error.reason._tag)] }))
  )
}

/** Copies a session, with its unused answers in `mail`, into another log. Fails if that log has a session of this name. */
export const copy = (
  from: Log.Log,
  id: string,
  target: string,
  mail: ReadonlyArray<Log.Mail> = []
): Effect.Effect<void, Refusal> =>
  Effect.gen(function* () {
    const to = yield* openLog(target)
    const ticks = yield* orRefuse(target, from.read(id))
    if ((yield* orRefuse(target, to.sessions)).some((session) => session.id === id))
      return yield* refuse(`${nameOf(target)} has a session ${id} already: choose another file`)
    const opened = yield* orRefuse(target, to.open(id))
    for (const tick of ticks) opened.append(tick)
    yield* orRefuse(target, opened.flush)
    for (const one of mail) yield* orRefuse(target, to.post(id, one))
    // otherwise the copy would list the closed entries as open
    const records = yield* orRefuse(target, from.mail?.(inboxMailboxOf(id)) ?? Effect.succeed([]))
    for (const one of records) yield* orRefuse(target, to.post(inboxMailboxOf(id), one))
    yield* release(to, id)
  }).pipe(Effect.scoped)

/** Writes a session from memory into the default log, or else into the temporary folder. Returns the log, or the errors. */
export const store = ({ id, log }: Stored): Effect.Effect<Result.Result<string, ReadonlyArray<string>>> =>
  Effect.gen(function* () {
    const problems: Array<string> = []
    for (const target of [defaultLog(), join(tmpdir(), `${id}.db`)]) {
      const written = yield* Effect.result(copy(log, id, target))
      if (Result.isSuccess(written)) return Result.succeed(target)
      problems.push(written.failure.message)
    }
    return Result.fail(problems)
  })

const refuse = (message: string): Refusal => new Refusal({ faults: [fault(message, "BadUsage")] })
