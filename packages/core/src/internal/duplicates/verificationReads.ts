/**
 * A **verification read** is a model's call of a read that `checkWith` names, after a write that may have happened.
 * Such a read allows one duplicate of the write.
 *
 * - **Late enough.** A read counts for a doubt only if it began after that write could no longer land.
 * - **Read first.** The duplicate must come from the same model, in a later response.
 * - **Never stored.** After a restart, a person's message or a dropped reply, the model must read again.
 *
 * An **invitation** records that the model was told to verify a doubt. A write **lands** when its service carries it
 * out.
 */
import { type Doubt, doubtIdentifier } from "../plan/duplicateDecision.ts"
import type { Write } from "./writes.ts"

/** The response of a model whose calls a run makes. Code mode and the gateway cannot tell responses apart, and have none. */
export interface ModelResponse {
  readonly model: unknown
  readonly turn: unknown
  /** Whether the model's next response may come to another watcher. */
  readonly mayForget?: boolean
  /** The application runs calls of this response again, or several times. No earlier success blocks them. */
  readonly isRerun?: boolean
  /** The tools that the model was offered, by name, if its owner knows them. */
  readonly offered?: ReadonlyMap<string, unknown>
  /** The messages that the model has read, if its owner has them. */
  readonly prompt?: ReadonlyArray<{ readonly role: string }>
}

/** A doubt that the model was told to verify. */
export interface Invitation {
  readonly doubt: Doubt
  readonly write: Write
  /** The names of the tools with which it may do so. */
  readonly readTools: ReadonlyArray<string>
  /** The milliseconds for which the write may still land. */
  readonly landsWithinMillis: number
}

export interface VerificationRead extends ModelResponse {
  /** The name of the tool that was called. */
  readonly readTool: string
  readonly at: number
}

/** The longest delay of a verification read until the write can no longer land. It is short, because the model waits. */
export const maxReadDelayMillis = 60_000

const maxReadsPerDoubt = 100

export class VerificationReads {
  private readonly invitations = new Map<string, Invitation>()
  /** By the name of a doubt: the latest reads that have succeeded. */
  private readonly succeededByDoubt = new Map<string, ReadonlyArray<VerificationRead>>()
  /** By call: the reads that have begun, and the doubts that they verify. */
  private startedByCall = new WeakMap<object, readonly [VerificationRead, ReadonlyArray<Doubt>]>()

  get isEmpty(): boolean {
    return this.invitations.size === 0
  }

  invite(invitation: Invitation): void {
    this.invitations.set(doubtIdentifier(invitation.doubt), invitation)
  }

  invitationsForTool(readTool: string): ReadonlyArray<Invitation> {
    return [...this.invitations.values()].filter(({ readTools }) => readTools.includes(readTool))
  }

  hasBegun(call: object): boolean {
    return this.startedByCall.has(call)
  }

  recordStart(call: object, verificationRead: VerificationRead, doubts: ReadonlyArray<Doubt>): void {
    this.startedByCall.set(call, [verificationRead, doubts])
  }

  recordSuccess(call: object): void {
    const started = this.startedByCall.get(call)
    if (started === undefined) return
    const [verificationRead, doubts] = started
    for (const name of doubts.map(doubtIdentifier)) {
      const earlierReads = (this.succeededByDoubt.get(name) ?? []).slice(1 - maxReadsPerDoubt)
      this.succeededByDoubt.set(name, [...earlierReads, verificationRead])
    }
  }

  /**
   * The latest read that allows a duplicate in this response: one of the same model, in another response ("Read
   * first").
   */
  find(doubt: Doubt, { model, turn }: ModelResponse): VerificationRead | undefined {
    return this.succeededByDoubt
      .get(doubtIdentifier(doubt))
      ?.findLast((verificationRead) => verificationRead.model === model && verificationRead.turn !== turn)
  }

  consumeReads(doubts: ReadonlyArray<Doubt>): void {
    for (const doubt of doubts) this.succeededByDoubt.delete(doubtIdentifier(doubt))
  }

  forgetReads(): void {
    this.succeededByDoubt.clear()
    this.startedByCall = new WeakMap()
  }
}
