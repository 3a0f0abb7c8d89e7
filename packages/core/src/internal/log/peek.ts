/**
 * The interface by which an SQL log says which entries its mailboxes have. An entry that was used counts too.
 */
import type * as Effect from "effect/Effect"
import type { LogError } from "../../Log.ts"

/** The name of an entry in a mailbox. */
export type MailName = readonly [session: string, question: string]

/** Returns the names that exist, without their contents, in one request. */
export type Peek = (names: ReadonlyArray<MailName>) => Effect.Effect<ReadonlyArray<MailName>, LogError>
