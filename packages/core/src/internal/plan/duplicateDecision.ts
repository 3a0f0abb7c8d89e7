/**
 * The decision about a call that repeats a write in doubt, which is a write whose outcome is unknown.
 * `duplicates/rule.ts` makes it. The log stores these types, so their keys cannot change.
 */

/** An earlier write that may be in effect, although the model has no answer that says so. */
export interface Doubt {
  /** The session in the log, if there is one. */
  readonly session?: string
  /** The key of its run in the log. */
  readonly place: string
  readonly tool: string
  /** Its idempotency key. */
  readonly key: string
  /** Part of the id of its entry in the inbox. */
  readonly restarts?: number
  /** `happened`: it has certainly happened. `undo`: its undo has failed, or has not ended. The others are values of `Fate`. */
  readonly kind: "doubt" | "happened" | "undo" | "unexplained" | "unseen"
  /** When its call began, in milliseconds since 1970. */
  readonly at: number
}

/** The call whose write another call shares under `Contract.once`. `call` is its `callId`. */
export interface Lender {
  readonly session: string
  readonly call: string
}

/** What the check for duplicates has decided about one call. */
export interface Repeat {
  /** `check` refuses the call. `ask` shows these doubts in an approval. */
  readonly then: "run" | "check" | "ask"
  readonly doubts: ReadonlyArray<Doubt>
  /** The number of the user's latest message when this was decided. */
  readonly heard: number
  /** A person has allowed this duplicate: by a message, or by approving a call around it. */
  readonly isAllowed?: true
  /**
   * The idempotency keys of earlier writes that the call reuses, by the index of the side effect. `since` is when they
   * were first used.
   */
  readonly keys?: Readonly<Record<number, string>>
  readonly since?: number
  /**
   * Present under `Contract.once`. An attempt adds this when it claims its identity, in the log's `mailbox` for that
   * identity.
   */
  readonly once?: {
    readonly mailbox: string
    /** The `keys` are those of an earlier claim. */
    readonly hasBorrowed?: true
    /** The call made no write, and received the result of another call. */
    readonly isShared?: true
    /** Present if a person may yet remove the shared write (`job/duplicates/sharedWrites.ts`). */
    readonly lender?: Lender
  }
  /** The earlier calls that this one repeats as a whole, as the prefixes of the places inside them. */
  readonly of?: ReadonlyArray<string>
}

/** An earlier call that an approval warns of. The log stores it beside the question, as it was worded then. */
export interface Mention {
  /** `match`: the call would repeat it. `other`: another unresolved write of its tool. */
  readonly as: "match" | "success" | "other"
  /** The two halves of the warning: which call it was, and what became of it. */
  readonly subject: string
  readonly fate: string
  /** Present if the inbox can settle it. */
  readonly entry?: { readonly session: string; readonly id: string }
}

/** A text that identifies a doubt, for use as the key of a map. */
export const doubtIdentifier = ({
  key,
  place,
  restarts = 0
}: Pick<Doubt, "key" | "place"> & { readonly restarts?: number | undefined }): string => `${restarts} ${place} ${key}`
