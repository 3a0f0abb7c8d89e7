/**
 * An **exchange** is a request and its answer, or a file operation and its result. Either half can be slow.
 *
 * - **Requests of one instant leave together**, so that a server can still mix them up. File operations leave one by one.
 * - **Answers return in turn**, in the order of their requests. That makes a run repeatable.
 * - **The background takes no turns.** It may be the server for whose answer the clock stands.
 */
import type { Place } from "../owner.ts"
import type { Stage } from "../stage.ts"
import { type Caller, locateCaller } from "./caller.ts"

type Kind = "request" | "file operation" | "child process"

export class Exchange {
  private readonly stage: Stage
  private readonly kind: Kind
  private readonly place: Place
  private readonly name: string
  private readonly words: string

  /** `target` is for the report, such as `POST /charges`. It is no part of the name, because a path may be random. */
  constructor(caller: Caller, kind: Kind, target: string) {
    this.stage = caller.stage
    this.kind = kind
    this.place = locateCaller(caller)
    this.name = caller.owner.nameNext(kind)
    this.words = `${target} of ${caller.owner.words}`
  }

  /** Calls `send` when the request may leave. */
  depart(send: () => void): void {
    const { name, place, stage, words } = this
    const leave = (): void => {
      this.tellDeparture()
      send()
    }
    this.takeTurn(() => stage.wake(name, words, place, leave), this.kind === "request")
  }

  tellDeparture(): void {
    const { kind, place, stage, words } = this
    stage.tell(place.owner, `${words} ${kind === "request" ? "arrived" : "began"}`, place.line)
  }

  /** Call this as the request leaves, to reserve the turn of its answer. */
  takeTurn(resume: () => void, isShared: boolean = false): void {
    const { place, stage } = this
    if (place.owner === stage.background || !stage.isPlaying) return resume()
    const endWait = place.owner.beginWait()
    const proceed = (): void => {
      endWait()
      resume()
    }
    if (isShared) stage.agenda.together(proceed)
    else stage.agenda.after(0, proceed)
  }

  /** Calls `receive` when the answer may reach its client. */
  answer(receive: () => void): void {
    const half = this.kind === "request" ? "answer to" : "result of"
    this.stage.wake(`${half} ${this.name}`, `the ${half} ${this.words}`, this.place, receive)
  }

  /** Returns the delay, if this is the write that pauses between emptying its file and filling it. */
  gap(): (() => Promise<void>) | undefined {
    const { name, place, stage, words } = this
    if (!stage.strikes(`slow filling in ${name}`, "wait")) return undefined
    return () =>
      new Promise((fill) => {
        if (stage.isPlaying) stage.delay(`${words} emptied the file, and was slow to fill it`, place, fill)
        else fill()
      })
  }

  /** Both halves, around a promise. `onTurn` hears when the turn of the answer has come, even if the answer has not. */
  async carry<A>(send: () => Promise<A>, onTurn?: () => void): Promise<A> {
    const release = this.stage.holds.add({ kind: "service" })
    await new Promise<void>((resume) => this.depart(resume))
    const turn = new Promise<void>((resume) => this.takeTurn(resume)).then(onTurn)
    const answer = new Promise<A>((resolve) => resolve(send()))
    await Promise.allSettled([turn, answer])
    await new Promise<void>((resume) => this.answer(resume))
    release()
    return answer
  }
}
