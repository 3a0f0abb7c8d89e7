/**
 * What the runtime and people have done about the loose ends of a session. Only its owner can append ticks, so these
 * **records** live in a mailbox beside the session, which accepts one record per name from any process.
 *
 * - **The first one counts.** A record is never changed. Whoever stores a name first has closed the entry, or may try.
 * - **A hold ends by itself.** Work in flight holds its entry only until a stored time, so a dead process blocks nobody.
 */
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import type { Log, LogError, Mail } from "../../Log.ts"

/**
 * How an entry of the inbox was closed.
 *
 * @since 0.3.0
 */
export interface Closing {
  /** `kept`: a person has accepted a change whose undo failed. The last four belong to questions. */
  readonly as: "happened" | "notHappened" | "kept" | "undone" | "answered" | "denied" | "expired" | "withdrawn"
  /** Milliseconds since 1970. */
  readonly at: number
  /** The person, if they gave a name. */
  readonly by?: string
  /** Present if the runtime has closed the entry, and says how it found out. */
  readonly through?: "probe" | "undo" | "lateAnswer" | "repeat"
  readonly note?: string
}

/** The claim of one process on an entry. A write waits for a claim that names its tool or resource. */
export interface Claim {
  readonly to: "probe" | "undo" | "tell" | "close"
  readonly at: number
  readonly until: number
  readonly tool?: string
  readonly resource?: string
}

/** The values of records, by the first word of their names. The second word names their subject, and the third a number. */
interface Values {
  readonly closed: Closing
  readonly claim: Claim
  /** Ends the claim with the same number. */
  readonly done: { readonly at: number; readonly error?: string }
  /** The runtime gives the entry to a person. The number counts the retries before. */
  readonly passed: { readonly at: number; readonly why: string }
  readonly retry: { readonly at: number; readonly by?: string }
  /** The application has heard that the entry passed to a person. Under `closed` or `woken`, see `inbox/work.ts`. */
  readonly told: { readonly at: number }
  /** Work that was left behind still runs. `of` names the work, because a subject may have several. */
  readonly held: { readonly of: string; readonly until: number }
  readonly released: { readonly of: string; readonly at: number }
}

const suffix = "#toolscope-inbox"

export const mailboxOf = (session: string): string => session + suffix

/** The session beside which a mailbox lies, or the mailbox itself. */
export const sessionOf = (mailbox: string): string =>
  mailbox.endsWith(suffix) ? mailbox.slice(0, -suffix.length) : mailbox

/** Stores a record, and returns whether it is the first with its name ("The first one counts"). */
export const write = <K extends keyof Values>(
  log: Log,
  session: string,
  [kind, subject, number = 0]: readonly [kind: K, subject: string, number?: number | string],
  value: Values[K]
): Effect.Effect<boolean, LogError> =>
  log.post(mailboxOf(session), {
    question: `${kind} ${subject} ${number}`,
    askedAt: 0,
    reply: { answer: value as unknown as Json }
  })

/** Closes an entry. Returns `false` if it was closed before. */
export const close = (log: Log, session: string, id: string, closing: Closing): Effect.Effect<boolean, LogError> =>
  write(log, session, ["closed", id], closing)

/** The records of one session at one moment. */
export class Records {
  private readonly byKind = new Map<string, Map<string, Map<string, unknown>>>()

  constructor(mail: ReadonlyArray<Mail>) {
    for (const { question, reply } of mail) {
      if (!("answer" in reply)) continue
      const [kind = "", subject = "", number = ""] = question.split(" ")
      const subjects = this.byKind.get(kind) ?? new Map<string, Map<string, unknown>>()
      const values = subjects.get(subject) ?? new Map<string, unknown>()
      this.byKind.set(kind, subjects.set(subject, values.set(number, reply.answer)))
    }
  }

  get<K extends keyof Values>(kind: K, subject: string, number: number | string = 0): Values[K] | undefined {
    return this.byKind.get(kind)?.get(subject)?.get(String(number)) as Values[K] | undefined
  }

  /** The records that are numbered from 0 without a gap, in order. */
  series<K extends keyof Values>(kind: K, subject: string): ReadonlyArray<Values[K]> {
    const { size = 0 } = this.byKind.get(kind)?.get(subject) ?? {}
    return Array.from({ length: size }, (_, number) => this.get(kind, subject, number)!)
  }

  closingOf(id: string): Closing | undefined {
    return this.get("closed", id)
  }

  /** Whether the runtime has begun an undo for this entry, after the undo of its own run. */
  hasTriedUndo(id: string): boolean {
    return this.series("claim", id).some(({ to }) => to === "undo")
  }

  /** The time until which work that was left behind holds a subject, or 0 ("A hold ends by itself"). */
  heldUntil(subject: string): number {
    const holds = [...(this.byKind.get("held")?.get(subject)?.values() ?? [])] as ReadonlyArray<Values["held"]>
    return Math.max(0, ...holds.map(({ of, until }) => (this.get("released", subject, of) ? 0 : until)))
  }

  /** The time until which a process works on an entry, or 0. */
  claimedUntil(id: string): number {
    const claims = this.series("claim", id)
    const isDone = this.get("done", id, claims.length - 1) !== undefined
    return Math.max(this.heldUntil(id), isDone ? 0 : (claims.at(-1)?.until ?? 0))
  }

  /** Whether an undo of this tool or resource is in flight. */
  isUndoing(tool: string, resource: string | undefined, now: number): boolean {
    return [...(this.byKind.get("claim")?.keys() ?? [])].some((id) => {
      const undo = this.series("claim", id).findLast(({ to }) => to === "undo")
      const conflicts = undo?.tool === tool || (resource !== undefined && undo?.resource === resource)
      return conflicts && this.claimedUntil(id) > now
    })
  }
}

/** Reads the records of a session with one request. Nobody runs their mailbox, so opening it replaces no owner. */
export const readRecords = (log: Log, session: string): Effect.Effect<Records, LogError> =>
  Effect.map(
    log.mail?.(mailboxOf(session)) ?? Effect.flatMap(log.open(mailboxOf(session)), ({ mail }) => mail),
    (mail) => new Records(mail)
  )
