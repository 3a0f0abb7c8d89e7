/**
 * Passes every question to a function of the application, in a fiber of its own. The fiber is interrupted when somebody else has closed the
 * question. A function that fails denies.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import type { Answers, Policy } from "../../Questions.ts"
import { messageOf } from "../data/json.ts"
import type { Board } from "./board.ts"

interface Asked {
  /** The program is giving its reply now, which closes its own question. */
  replies: boolean
  fiber: Fiber.Fiber<unknown, unknown> | undefined
}

export class Answering {
  private readonly board: Board
  private readonly fork: <A, E>(effect: Effect.Effect<A, E>) => Fiber.Fiber<A, E>
  private readonly scheduleWake: () => void
  /** The function of the application that answers questions, if it has one. */
  private onAsked: Board["onAsked"]
  /** Those who are being asked. */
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
        Effect.ignore(board.deny(question.id, { reason: messageOf(cause) ?? String(cause) }))
      asking.set(question.id, one)
      const asked = Effect.flatMap(ask(question, this.answersOf(one)), () =>
        board.needsReply(question.id) ? failed("nobody answered, and the call cannot be suspended") : Effect.void
      )
      const fiber = this.fork(Effect.catchCause(asked, (cause) => failed(Cause.squash(cause))))
      one.fiber = fiber
      this.fibers.add(fiber)
      fiber.addObserver(() => {
        this.fibers.delete(fiber)
        if (asking.get(question.id) === one) asking.delete(question.id)
        // it may have left its question open: then nothing may be left to wait for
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
    // the board may be that of a session, whose next fan-out asks somebody else
    if (this.onAsked !== undefined && this.board.onAsked === this.onAsked)
      this.board.onAsked = this.board.onClosed = undefined
  }
}
