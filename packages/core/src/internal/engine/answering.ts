/**
 * Passes each question to the application's `asked` callback. `Answering` owns one fiber per question.
 *
 * - **W1 Failure denies.** If the callback fails, its question is denied.
 * - **W2 Closing interrupts.** The callback is interrupted when its run closes, or when anything but its own reply
 *   closes its question.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import { describe } from "../../CallError.ts"
import type { Answers, Policy } from "../../Questions.ts"
import { messageOf } from "../data/json.ts"
import type { Board } from "./board.ts"

interface Asked {
  /** The callback is replying, so the close of its question must not interrupt it (W2). */
  replies: boolean
  fiber: Fiber.Fiber<unknown, unknown> | undefined
}

export class Answering {
  private readonly board: Board
  private readonly fork: <A, E>(effect: Effect.Effect<A, E>) => Fiber.Fiber<A, E>
  private readonly scheduleWake: () => void
  /** The hook that this run installed on the board. */
  private onAsked: Board["onAsked"]
  private readonly fibers = new Set<Fiber.Fiber<unknown, unknown>>()

  constructor(board: Board, fork: Answering["fork"], scheduleWake: () => void) {
    this.board = board
    this.fork = fork
    this.scheduleWake = scheduleWake
  }

  get isAnybodyAsked(): boolean {
    return this.fibers.size > 0
  }

  answerBy(ask: NonNullable<Policy["asked"]>): void {
    const { board } = this
    const asking = new Map<string, Asked>()
    this.onAsked = board.onAsked = (question) => {
      const one: Asked = { replies: false, fiber: undefined }
      const failed = (cause: unknown) =>
        Effect.ignore(board.deny(question.id, { reason: messageOf(cause) ?? describe(cause) }))
      asking.set(question.id, one)
      const answered = Effect.suspend(() => ask(question, this.answersOf(one)))
      const asked = Effect.flatMap(answered, () =>
        board.needsReply(question.id) ? failed("nobody answered, and the call cannot be suspended") : Effect.void
      )
      // a callback that fails denies (W1)
      const fiber = this.fork(Effect.catchCause(asked, (cause) => failed(Cause.squash(cause))))
      one.fiber = fiber
      this.fibers.add(fiber)
      fiber.addObserver(() => {
        this.fibers.delete(fiber)
        if (asking.get(question.id) === one) asking.delete(question.id)
        // if the callback left its question open, the run may now have to suspend
        this.scheduleWake()
      })
    }
    board.onClosed = (id) => {
      const one = asking.get(id)
      if (one?.replies === false) one.fiber?.interruptUnsafe()
    }
  }

  private answersOf(one: Asked): Answers {
    const { board } = this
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
    // the next fan-out of the session may have installed its own hooks
    if (this.onAsked !== undefined && this.board.onAsked === this.onAsked)
      this.board.onAsked = this.board.onClosed = undefined
  }
}
