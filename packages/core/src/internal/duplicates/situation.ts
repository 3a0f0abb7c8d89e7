/**
 * The inputs of the rule against duplicates: a call, and the earlier writes that it may repeat.
 */
import type { Doubt } from "../plan/duplicateDecision.ts"
import type { Memory } from "./memory.ts"
import type { Likeness, PendingCall } from "./sameness.ts"
import type { Write } from "./writes.ts"

/** The writes of a conversation, a job or another session. */
export interface WriteSource {
  readonly memory: Memory
  readonly owner: string | undefined
  /** Only for another session: the calls that the index of writes has named. */
  readonly only?: (write: Write) => boolean
  /** The session is another job, and was found only because it has the same owner. */
  readonly isEarlierRequest?: boolean
  /** Only for another session: the inputs of its agents. */
  readonly readInputs?: () => ReadonlyArray<string>
}

/** The model's response that has led to a call: by itself, or through handlers and programs. */
export interface ModelResponse {
  readonly session: string | undefined
  readonly place: string
  /** The input of its agent, if the job has stored one. */
  readonly input: string | undefined
  /** The call that the model has written, if a handler inside it makes this one. */
  readonly outerCall?: Pick<Write, "params" | "tool">
}

/** A call that is about to start, with all that the rule against duplicates needs to know. */
export interface CallSituation extends PendingCall {
  /** The call's own conversation comes first. */
  readonly sources: readonly [WriteSource, ...Array<WriteSource>]
  readonly now: number
  /** Whether a write without a stored end is known to be running, and so has not failed. */
  readonly isStillRunning: (write: Write) => boolean
  /** The idempotency key of the call, unless it borrows that of an earlier write. */
  readonly key: string
  /** The session of the call, if that is a stored turn of a named conversation. */
  readonly storedTurnSession: string | undefined
  /** Whether its key names one request, such as an approval, that may be sent again. An application may reuse a key of its own. */
  readonly keyNamesRequest: boolean
  /** The ids of the call and of the calls around it. */
  readonly callAndCallerIds: ReadonlyArray<string>
  /** The earlier calls that its callers repeat, as the prefixes of the places inside them. */
  readonly repeatedPlacePrefixes: ReadonlyArray<string>
  /** The successes since the user's last message that this call would repeat (`finishedWrites.ts`). */
  readonly finishedWrites: ReadonlyArray<Write>
  /** The model's response or the code that has written the call. Absent before the call's turn. */
  readonly author?: ModelResponse | "code"
}

/**
 * An earlier write that a call may repeat. It comes from a *source*: the memory of one conversation or job. The first
 * source is the call's own conversation.
 */
export interface Match {
  readonly doubt: Doubt
  readonly write: Write
  readonly source: WriteSource
  readonly likeness: Likeness
  /** The earlier call that matches, if the write in doubt lies in one of its child runs. */
  readonly outer?: Write
  /** A probe has ruled the write out, so it only lends its key. */
  readonly isRuledOut?: true
  /** The write is one of `finishedWrites`. It lends no key, or the model would count one write as two. */
  readonly isFinished?: true
  /** Only prose tells the two calls apart, so the model may confirm that they differ (`rewording.ts`). */
  readonly isGuess?: true
}
