/**
 * Asks the questions of a session on a server on the terminal here, while the server continues with everything else.
 *
 * The server suspends a session when only questions remain, and the next run of it takes the replies that are stored by then. So a question can be
 * open after a run although its reply is stored. We ask again only if that run had the reply, and the tool refused it.
 */
import { type Journal, type Question, QuestionError, type Questions } from "@toolscope/core"
import type { Client } from "@toolscope/cluster/Client"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Schedule from "effect/Schedule"
import type { Json } from "effect/Schema"
import * as Scope from "effect/Scope"

type Sessions = Client["Service"]["sessions"]
type Replies = Parameters<Sessions["reply"]>[0]["payload"]

/** `replied`: the server has the reply, and no run has taken it as far as we know. `done`: it was taken, or the person gave none. */
type State = "asked" | "sent" | "replied" | "done"

export class Asking {
  private readonly states = new Map<string, State>()
  private readonly fibers = new Map<string, Fiber.Fiber<void>>()
  private readonly hasChanged = Latch.makeUnsafe()
  private readonly ask: NonNullable<Questions.Policy["asked"]>
  private readonly sessions: Sessions
  private readonly params: { readonly id: string }
  private readonly scope: Scope.Scope

  constructor({ asked }: Questions.Policy, sessions: Sessions, id: string, scope: Scope.Scope) {
    this.ask = asked!
    this.sessions = sessions
    this.params = { id }
    this.scope = scope
  }

  /** Whether somebody is being asked. */
  get isBusy(): boolean {
    return this.fibers.size > 0
  }

  /** The questions whose replies the next run will take. */
  get replied(): ReadonlyArray<string> {
    return [...this.states].flatMap(([id, state]) => (state === "replied" ? [id] : []))
  }

  note(event: Journal.Event): void {
    if (event.type === "question.asked") this.fork(this.find(event.question))
    else if (event.type === "question.answered" || event.type === "question.withdrawn") {
      const state = this.states.get(event.question)
      if (state === "asked") this.fibers.get(event.question)?.interruptUnsafe()
      else if (state === "replied") this.states.set(event.question, "done")
    }
  }

  /** The session is suspended with these questions. Its run had replies to some. Returns those whose reply was not accepted. */
  continue(open: ReadonlyArray<Question.Question>, had: ReadonlyArray<string>): ReadonlyArray<string> {
    for (const id of had) this.states.set(id, "done")
    const refused = open.flatMap(({ id }) => (had.includes(id) ? [id] : []))
    for (const id of refused) this.states.delete(id)
    this.open(open)
    return refused
  }

  /** Waits for a reply that no run had. Returns `false` if nobody is asked any more. */
  readonly hasReply: Effect.Effect<boolean> = Effect.suspend(() => {
    if (this.replied.length > 0) return Effect.succeed(true)
    if (!this.isBusy) return Effect.succeed(false)
    this.hasChanged.closeUnsafe()
    return Effect.andThen(this.hasChanged.await, this.hasReply)
  })

  /** The journal does not have all of a question, and the log may have it a moment later. */
  private find(id: string): Effect.Effect<void> {
    return Effect.suspend(() =>
      this.states.has(id)
        ? Effect.void
        : Effect.flatMap(this.sessions.show({ params: this.params }), ({ questions }) => {
            this.open(questions)
            return questions.some((question) => question.id === id) ? Effect.void : Effect.fail("not yet")
          })
    ).pipe(Effect.retry(Schedule.spaced("200 millis").pipe(Schedule.upTo({ times: 20 }))), Effect.ignore)
  }

  private open(questions: ReadonlyArray<Question.Question>): void {
    for (const question of questions)
      if (question.state === "open" && !this.states.has(question.id)) this.begin(question)
  }

  private begin(question: Question.Question): void {
    const { id } = question
    const reply = (replies: Replies) =>
      Effect.suspend(() => {
        this.states.set(id, "sent")
        return this.sessions.reply({ params: this.params, payload: replies })
      }).pipe(
        Effect.map(() => void this.states.set(id, "replied")),
        Effect.mapError(({ _tag, message: why }) => {
          // the question may have expired or been answered elsewhere, and only the next run shows what followed
          this.states.set(id, _tag === "Refused" ? "replied" : "done")
          return new QuestionError.QuestionError({ reason: new QuestionError.Withdrawn({ id, why }) })
        })
      )
    this.states.set(id, "asked")
    const fiber = this.fork(
      Effect.ignore(
        this.ask(question, {
          answer: (_, answer, by) => reply({ answers: { [id]: answer as Json }, deny: [], ...by }),
          deny: (_, options) =>
            reply({ answers: {}, deny: [id], ...(options?.by === undefined ? {} : { by: options.by }) })
        })
      )
    )
    this.fibers.set(id, fiber)
    fiber.addObserver(() => {
      this.fibers.delete(id)
      if (this.states.get(id) === "asked") this.states.set(id, "done")
      this.hasChanged.openUnsafe()
    })
  }

  private fork(effect: Effect.Effect<void>): Fiber.Fiber<void> {
    return Effect.runSync(Effect.forkIn(effect, this.scope))
  }
}
