/**
 * The stored decision about a call that repeats a write in doubt. `duplicates/rule.ts` makes it.
 */

/** An earlier write that may be in effect, although the model has no answer that says so. */
export interface Doubt {
  /** The session in the log, if there is one. */
  readonly session?: string
  readonly place: string
  readonly tool: string
  readonly key: string
  /** Part of the id of its entry in the inbox. */
  readonly restarts?: number
  /** `happened`: it has certainly happened. `undo`: its undo has failed, or has not ended. The others are fates. */
  readonly kind: "doubt" | "happened" | "undo" | "unexplained" | "unseen"
  /** When its call began, in milliseconds since 1970. */
  readonly at: number
}

/** The call that has made a shared write, by its `callId`. */
export interface Lender {
  readonly session: string
  readonly call: string
}

export interface Repeat {
  /** `check` refuses the call. `ask` shows these doubts in an approval. */
  readonly then: "run" | "check" | "ask"
  readonly doubts: ReadonlyArray<Doubt>
  /** The number of the last message of a person. */
  readonly heard: number
  /** A person has allowed this duplicate: by a message, or by approving a call around it. */
  readonly isAllowed?: true
  /** By ordinal: the earlier keys under which the call runs, and when they were first used. */
  readonly keys?: Readonly<Record<number, string>>
  readonly since?: number
  /** Present under `once`, whose attempts add this as they claim their identity. */
  readonly once?: {
    readonly mailbox: string
    /** The `keys` are those of an earlier claim. */
    readonly hasBorrowed?: true
    /** The call has only got the result of another. */
    readonly isShared?: true
    /** Present if a person may yet remove the shared write (`job/duplicates/loans.ts`). */
    readonly lender?: Lender
  }
  /** The earlier calls that this one repeats as a whole, as the prefixes of the places inside them. */
  readonly of?: ReadonlyArray<string>
}

/** An earlier call that an approval warns of. The log stores it beside the question, in the words of its time. */
export interface Mention {
  /** `match`: the call would repeat it. `other`: another unresolved write of its tool. */
  readonly as: "match" | "success" | "other"
  /** The two halves of its sentence. */
  readonly subject: string
  readonly fate: string
  /** Present if the inbox can settle it. */
  readonly entry?: { readonly session: string; readonly id: string }
}

export const nameOf = ({
  key,
  place,
  restarts = 0
}: Pick<Doubt, "key" | "place"> & { readonly restarts?: number | undefined }): string => `${restarts} ${place} ${key}`
