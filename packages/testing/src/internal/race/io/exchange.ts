/**
 * An **exchange** is a request and its answer, or a file operation and its result. Either half can be slow.
 *
 * - **Requests of one instant leave together**, so that a server can still mix them up. File operations leave one by one.
 * - **Answers return one by one**, in the order of their requests. That makes a run repeatable.
 * - **The background is not queued.** That is the code which the setup has started. It may be the server for whose answer the clock stands.
 */
import type { OwnerLocation } from "../owner.ts"
import type { Stage } from "../stage.ts"
import { type Caller, locateCaller } from "./caller.ts"

type Kind = "request" | "file operation" | "child process"

export class Exchange {
  private readonly stage: Stage
  private readonly kind: Kind
  private readonly location: OwnerLocation
  private readonly name: string
  private readonly label: string

  /** `target` is for the report, such as `POST /charges`. It is no part of the name, because a path may be random. */
  constructor(caller: Caller, kind: Kind, target: string) {
    this.stage = caller.stage
    this.kind = kind
    this.location = locateCaller(caller)
    this.name = caller.owner.nameNext(kind)
    this.label = `${target} of ${caller.owner.label}`
  }

  /** Calls `send` when the request may leave. */
  scheduleSend(send: () => void): void {
    const { name, location, stage, label } = this
    const recordAndSend = (): void => {
      this.recordDeparture()
      send()
    }
    this.waitInOrder(() => stage.endWaitOrDelay(name, label, location, recordAndSend), this.kind === "request")
  }

  recordDeparture(): void {
    const { kind, location, stage, label } = this
    stage.recordEvent(location.owner, `${label} ${kind === "request" ? "arrived" : "began"}`, location.line)
  }

  /** Calls `resume` after everything that was queued before it. Call this as the request leaves, to reserve its answer's position. */
  waitInOrder(resume: () => void, joinsBatch: boolean = false): void {
    const { location, stage } = this
    if (location.owner === stage.background || !stage.isPlaying) return resume()
    const endWait = location.owner.beginWait()
    const proceed = (): void => {
      endWait()
      resume()
    }
    if (joinsBatch) stage.agenda.runInBatch(proceed)
    else stage.agenda.runAfter(0, proceed)
  }

  /** Calls `receive` when the answer may reach its client. */
  deliverAnswer(receive: () => void): void {
    const answerPrefix = this.kind === "request" ? "answer to" : "result of"
    this.stage.endWaitOrDelay(
      `${answerPrefix} ${this.name}`,
      `the ${answerPrefix} ${this.label}`,
      this.location,
      receive
    )
  }

  /** If this run pauses this write between emptying its file and filling it, returns the function that waits out the pause. */
  pauseBeforeFilling(): (() => Promise<void>) | undefined {
    const { name, location, stage, label } = this
    if (!stage.appliesChangeAt(`slow filling in ${name}`, "wait")) return undefined
    return () =>
      new Promise((fill) => {
        if (stage.isPlaying) stage.delay(`${label} emptied the file, and was slow to fill it`, location, fill)
        else fill()
      })
  }

  /**
   * Sends the request and delivers its answer, each after any delay. `onReadyForAnswer` is called when the answer is next
   * in order, even if it has not arrived.
   */
  async sendAndReceive<A>(send: () => Promise<A>, onReadyForAnswer?: () => void): Promise<A> {
    const release = this.stage.clockHolds.add({ kind: "service" })
    await new Promise<void>((resume) => this.scheduleSend(resume))
    const readyInOrder = new Promise<void>((resume) => this.waitInOrder(resume)).then(onReadyForAnswer)
    const answer = new Promise<A>((resolve) => resolve(send()))
    await Promise.allSettled([readyInOrder, answer])
    await new Promise<void>((resume) => this.deliverAnswer(resume))
    release()
    return answer
  }
}
