/**
 * A `JobRun` lets the log save round trips for one run of a `Program`'s job. Its runner makes one, and provides it as `CurrentJobRun`.
 *
 * - **A recent read replaces the check before the opening.** The check after the takeover remains, so a deleted session never runs.
 * - **Mail comes with the opening.** It is read after the takeover, and serves one read, before the job has appended a tick.
 * - **The token is still the fence.** If a session that was created for this run has moved or is gone, its first tick is refused.
 */
import type { Mail } from "@toolscope/core/Log"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

/** The facts about a session that its runner has just read or stored. */
export interface KnownSession {
  readonly incarnations: ReadonlyArray<number>
  /** The owner's token, if this process has just created the session. */
  readonly token?: number | undefined
}

/** After this time, a stop or a deletion is likely enough to be worth a read. */
const knownForMillis = 1_000

export class JobRun {
  readonly session: string
  private known: KnownSession | undefined
  private readonly madeAt = performance.now()
  private readonly mailboxes = new Map<string, ReadonlyArray<Mail>>()
  /** The owner of the last opening, and the number of ticks that it has found. */
  private opening:
    { readonly owner: { readonly storedCount: number; readonly token: number }; readonly tickCount: number } | undefined

  constructor(session: string, known: KnownSession | undefined) {
    this.session = session
    this.known = known
  }

  /** Returns `undefined` once the session was opened. */
  findKnown(): KnownSession | undefined {
    return performance.now() - this.madeAt < knownForMillis ? this.known : undefined
  }

  onOpened(opening: NonNullable<JobRun["opening"]>, mailboxes: Iterable<readonly [string, ReadonlyArray<Mail>]>): void {
    this.known = undefined
    this.opening = opening
    for (const [name, mail] of mailboxes) this.mailboxes.set(name, mail)
  }

  /** The token of the last opening. */
  get token(): number | undefined {
    return this.opening?.owner.token
  }

  forgetMail(): void {
    this.mailboxes.clear()
  }

  /** Returns the mail that came with the opening, or else runs `read`. */
  takeMail<E>(mailbox: string, read: Effect.Effect<ReadonlyArray<Mail>, E>): Effect.Effect<ReadonlyArray<Mail>, E> {
    return Effect.suspend(() => {
      const mail = this.mailboxes.get(mailbox)
      this.mailboxes.delete(mailbox)
      // a job reads its own mailbox last
      if (mailbox === this.session) this.forgetMail()
      return mail === undefined ? read : Effect.succeed(mail)
    })
  }

  /** The number of the session's ticks, if the last opening has stored some. */
  countTicks(): number | undefined {
    const { opening } = this
    return opening && opening.owner.storedCount > 0 ? opening.tickCount + opening.owner.storedCount : undefined
  }
}

export const CurrentJobRun: Context.Reference<JobRun | undefined> = Context.Reference<JobRun | undefined>(
  "@toolscope/durable/CurrentJobRun",
  { defaultValue: () => undefined }
)

export const findJobRun = (session: string): Effect.Effect<JobRun | undefined> =>
  CurrentJobRun.useSync((run) => (run?.session === session ? run : undefined))
