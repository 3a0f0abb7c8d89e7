/**
 * The parts of stored programs that the chat service needs, and that a log may offer it.
 */
import type * as Effect from "effect/Effect"
import type { LogError } from "../../Log.ts"

export { takenBefore } from "../log/mailbox.ts"
export { forgetBookmark } from "../program/bookmarks.ts"
export { Remade } from "../program/lateWork.ts"
export { digest } from "../run/looseEnds.ts"

/** The name of an entry in a mailbox. */
export type MailName = readonly [session: string, question: string]

/** Returns the names that exist, without their contents, in one request. */
export type Peek = (names: ReadonlyArray<MailName>) => Effect.Effect<ReadonlyArray<MailName>, LogError>

export const PeekKey: unique symbol = Symbol.for("@toolscope/core/Log/peek")
