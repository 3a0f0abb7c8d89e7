/**
 * Tells a new message of the user from a retry of its answer, which must allow no repeat. This module owns the last message
 * of each named conversation.
 *
 * - **A round is no retry.** `Effect.repeat` has tries too, but tells them a value instead of an error.
 * - **One try, many messages.** A retry may surround a whole loop, so only the first answer of a try continues a message.
 */
import * as Predicate from "effect/Predicate"
import type * as Schedule from "effect/Schedule"

const most = 10_000

/** An error may hold a whole request, so we keep it weakly. */
const matchWeakly = (value: unknown): ((other: unknown) => boolean) => {
  const kept = Predicate.isObjectKeyword(value) ? new WeakRef(value) : value
  return (other) => other !== undefined && other === (kept instanceof WeakRef ? kept.deref() : kept)
}

export class UserMessage {
  /** Its number in each memory that has heard it. */
  readonly numbers: WeakMap<object, number> = new WeakMap()
  readonly tries: WeakSet<Schedule.Metadata> = new WeakSet()
  private isOwnError: ((input: unknown) => boolean) | undefined

  noteError(error: unknown): void {
    this.isOwnError = matchWeakly(error)
  }

  isRetriedBy(thisTry: Schedule.Metadata): boolean {
    const { attempt, input } = thisTry
    return attempt > 0 && !this.tries.has(thisTry) && (input instanceof Error || this.isOwnError?.(input) === true)
  }
}

/** The one that was used longest ago comes first. */
const lastMessages = new Map<string, UserMessage>()

export const findMessage = (conversation: string, thisTry: Schedule.Metadata): UserMessage => {
  const last = lastMessages.get(conversation)
  const message = last?.isRetriedBy(thisTry) === true ? last : new UserMessage()
  message.tries.add(thisTry)
  lastMessages.delete(conversation)
  lastMessages.set(conversation, message)
  if (lastMessages.size > most) lastMessages.delete(lastMessages.keys().next().value!)
  return message
}
