/** The outside world of a job with signals. It sends each signal twice, and never looks whether the job still wants it. */
import { type Log, Signal } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { listNodes, type Program, signalOf } from "./programs.ts"

const repeatsAfterMinutes = 7

export class Sender {
  /** The labels of the signals that were stored, once for each time. */
  readonly stored: Array<string> = []
  /** The minute in which the job first waited, by label. */
  private readonly awaitedAt: Map<string, number> = new Map()
  private readonly program: Program
  private readonly log: Log.Log
  private readonly outerJob: string
  private minute = 0

  constructor(program: Program, log: Log.Log, outerJob: string) {
    this.program = program
    this.log = log
    this.outerJob = outerJob
  }

  /** A nested job has signals of its own. */
  private findJob(label: string): string {
    const around = listNodes(this.program).filter((one) => one.name === "nested" && label.startsWith(`${one.label}.`))
    return around.at(-1)?.label ?? this.outerJob
  }

  noteWait(label: string): void {
    if (!this.awaitedAt.has(label)) this.awaitedAt.set(label, this.minute)
  }

  sendDue(minute: number): Effect.Effect<void> {
    this.minute = minute
    const due = listNodes(this.program).filter(({ label, minutes, name }) => {
      const sentAt = name === "early" ? 0 : name === "signal" ? (this.awaitedAt.get(label) ?? NaN) + minutes : NaN
      return minute === sentAt || minute === sentAt + repeatsAfterMinutes
    })
    const send = ({ label }: Program) =>
      signalOf(label)
        .send(this.log, this.findJob(label), label, { id: "event" })
        .pipe(
          Effect.catchReason("SignalError", "JobEnded", () => Effect.succeed(true)),
          Effect.map((isNew) => isNew && this.stored.push(label))
        )
    return Effect.orDie(Effect.forEach(due, send, { discard: true }))
  }

  readonly readUnread: Effect.Effect<ReadonlyArray<string>> = Effect.suspend(() =>
    Effect.forEach(new Set(this.stored.map((label) => this.findJob(label))), (job) => Signal.unread(this.log, job))
  ).pipe(
    Effect.map((lists) => lists.flat().map(({ name }) => name)),
    Effect.orDie
  )
}
