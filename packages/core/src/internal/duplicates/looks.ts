/**
 * A **look** is a model's read, named by `checkWith`, after a write that may have happened. A look allows one duplicate.
 *
 * - **Late enough.** A look counts for a doubt only if it began after that write could no longer land.
 * - **Read first.** The duplicate must come from the same model, in a later response.
 * - **Never stored.** After a restart, a person's message or a dropped answer, the model looks again.
 */
import { type Doubt, nameOf } from "../plan/duplicateDecision.ts"
import type { Write } from "./writes.ts"

/** The response of a model whose calls a run makes. Code mode and the gateway cannot tell responses apart, and have none. */
export interface Response {
  readonly model: unknown
  readonly turn: unknown
  /** Whether the model's next response may come to another watcher. */
  readonly mayForget?: boolean
  /** The tools that the model was offered, by name, if its owner knows them. */
  readonly offered?: ReadonlyMap<string, unknown>
}

/** A doubt that the model may look up, `after` so many milliseconds of quiet. */
export interface Invitation {
  readonly doubt: Doubt
  readonly write: Write
  readonly reads: ReadonlyArray<string>
  readonly after: number
}

export interface Look extends Response {
  readonly read: string
  readonly at: number
}

/** The model waits, so a read waits at most so many milliseconds. */
export const maxWait = 60_000

export class Looks {
  private readonly invitations = new Map<string, Invitation>()
  private readonly taken = new Map<string, ReadonlyArray<Look>>()
  /** By call. */
  private begun = new WeakMap<object, readonly [Look, ReadonlyArray<Doubt>]>()

  get isEmpty(): boolean {
    return this.invitations.size === 0
  }

  invite(invitation: Invitation): void {
    this.invitations.set(nameOf(invitation.doubt), invitation)
  }

  invitedBy(read: string): ReadonlyArray<Invitation> {
    return [...this.invitations.values()].filter(({ reads }) => reads.includes(read))
  }

  hasBegun(call: object): boolean {
    return this.begun.has(call)
  }

  begin(call: object, look: Look, doubts: ReadonlyArray<Doubt>): void {
    this.begun.set(call, [look, doubts])
  }

  succeed(call: object): void {
    const [look, doubts = []] = this.begun.get(call) ?? []
    for (const name of doubts.map(nameOf)) this.taken.set(name, [...(this.taken.get(name) ?? []).slice(-99), look!])
  }

  /** "Read first". */
  find(doubt: Doubt, { model, turn }: Response): Look | undefined {
    return this.taken.get(nameOf(doubt))?.findLast((look) => look.model === model && look.turn !== turn)
  }

  useUp(doubts: ReadonlyArray<Doubt>): void {
    for (const doubt of doubts) this.taken.delete(nameOf(doubt))
  }

  forget(): void {
    this.taken.clear()
    this.begun = new WeakMap()
  }
}
