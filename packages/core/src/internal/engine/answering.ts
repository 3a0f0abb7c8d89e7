/**
 * Passes each question to the application's `asked` callback, and to handles and sessions. `Answering` owns one fiber
 * per question.
 *
 * - **W1 Failure denies.** If the callback fails, its question is denied.
 * - **W2 Closing interrupts.** The callback is interrupted when its run closes, or when anything but its own reply
 *   closes its question.
 * - **W3 Only its own.** A handle or a session shows and answers only its own questions, even on a shared board.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import { Current } from "../../Attempt.ts"
import { describe } from "../../CallError.ts"
import type { Question } from "../../Question.ts"
import { QuestionError, UnknownQuestion } from "../../QuestionError.ts"
import type { Answers, Policy, Questions } from "../../Questions.ts"
import { messageOf } from "../data/json.ts"
import type { Listener } from "./board.ts"
import type { RunContext, SessionContext } from "./context.ts"
import { CurrentProgram, IsInRun } from "./program.ts"

interface Asked {
  /** The callback is replying, so the close of its question must not interrupt it (W2). */
  replies: boolean
  fiber: Fiber.Fiber<unknown, unknown> | undefined
}

export class Answering implements Listener {
  private readonly context: RunContext
  private readonly ask: NonNullable<Policy["asked"]>
  private readonly scheduleWake: () => void
  private readonly asking = new Map<string, Asked>()
  private readonly fibers = new Set<Fiber.Fiber<unknown, unknown>>()

  /** Listens to the questions of an outermost run and its child runs. */
  constructor(context: RunContext, ask: Answering["ask"], scheduleWake: () => void) {
    this.context = context
    this.ask = ask
    this.scheduleWake = scheduleWake
    context.board.listeners.set(context.top, this)
  }

  get isAnybodyAsked(): boolean {
    return this.fibers.size > 0
  }

  asked(question: Question): void {
    const { asking, context, fibers } = this
    const { board, services } = context
    const one: Asked = { replies: false, fiber: undefined }
    const failed = (cause: unknown) =>
      Effect.ignore(board.deny(question.id, { reason: messageOf(cause) ?? describe(cause) }))
    asking.set(question.id, one)
    const answered = Effect.suspend(() => this.ask(question, this.answersOf(one)))
    const asked = Effect.flatMap(answered, () =>
      board.needsReply(question.id) ? failed("nobody answered, and the call cannot be suspended") : Effect.void
    )
    // a callback that fails denies (W1)
    const fiber = Effect.runForkWith(services)(Effect.catchCause(asked, (cause) => failed(Cause.squash(cause))))
    fibers.add((one.fiber = fiber))
    fiber.addObserver(() => {
      fibers.delete(fiber)
      if (asking.get(question.id) === one) asking.delete(question.id)
      // if the callback left its question open, the run may now have to suspend
      this.scheduleWake()
    })
  }

  closed(id: string): void {
    const one = this.asking.get(id)
    if (one?.replies === false) one.fiber?.interruptUnsafe()
  }

  private answersOf(one: Asked): Answers {
    const { board } = this.context
    const own = <A, E>(reply: Effect.Effect<A, E>): Effect.Effect<A, E> =>
      Effect.suspend(() => {
        one.replies = true
        return Effect.ensuring(
          reply,
          Effect.sync(() => (one.replies = false))
        )
      })
    return { answer: (...args) => own(board.answer(...args)), deny: (...args) => own(board.deny(...args)) }
  }

  close(): void {
    for (const fiber of this.fibers) fiber.interruptUnsafe()
    this.context.board.listeners.delete(this.context.top)
  }
}

/** The part of a board that the handle of a fan-out, or a session, may see (W3). */
export interface View {
  readonly context: Pick<SessionContext, "board">
  readonly isOwn: (run: string) => boolean
  /** Waits for the end of the fan-out or the session. */
  readonly ended: Effect.Effect<unknown>
  /** Called with 1 when a reader begins to stream the questions, and with -1 when it leaves. */
  readonly listens?: (change: 1 | -1) => void
}

export const questionsOf = ({ context, ended, isOwn, listens }: View): Questions => {
  const isVisible = (id: string) => isOwn(context.board.runOf(id) ?? "")
  const questions = () => context.board.list().filter(({ id }) => isVisible(id))
  const ifVisible = (id: string, reply: () => Effect.Effect<void, QuestionError>) =>
    Effect.suspend(() => {
      if (isVisible(id)) return reply()
      const open = questions().flatMap(({ id, state }) => (state === "open" ? [id] : []))
      return Effect.fail(new QuestionError({ reason: new UnknownQuestion({ id, open }) }))
    })
  const questionStream = Effect.gen(function* () {
    yield* Effect.acquireRelease(
      Effect.sync(() => listens?.(1)),
      () => Effect.sync(() => listens?.(-1))
    )
    const all = yield* context.board.observe
    return Stream.interruptWhen(
      Stream.filter(all, ({ id }) => isVisible(id)),
      ended
    )
  })
  return {
    answer: (id, answer, options) => ifVisible(id, () => context.board.answer(id, answer, options)),
    deny: (id, options) => ifVisible(id, () => context.board.deny(id, options)),
    questions,
    questionStream,
    onQuestion: (asked) =>
      Effect.flatMap(questionStream, (stream) => {
        const each = Stream.runForEach(stream, (question) =>
          Effect.forkScoped(Effect.exit(outsideProgram(asked(question))))
        )
        return Effect.asVoid(Effect.forkScoped(each, { startImmediately: true }))
      })
  }
}

/** A replay does not ask an answered question again, so its callback must take no places of the program or handler. */
const outsideProgram = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) =>
    fiber.getRef(CurrentProgram) === undefined
      ? effect
      : effect.pipe(Effect.provideService(IsInRun, true), Effect.provideService(Current, undefined))
  )
