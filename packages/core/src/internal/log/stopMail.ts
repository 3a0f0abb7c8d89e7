/** The request with which any process asks the owner of a session to stop one call. */
import * as Effect from "effect/Effect"
import type { Log, LogError, Mail } from "../../Log.ts"
import { sha256 } from "../data/digest.ts"
import { findRunningJob } from "./mailbox.ts"

export interface StopRequest {
  /** The name of the call: from {@link callNameByPlace}, or from the hook `nameCall`. */
  readonly name: string
  readonly reason: string
}

/** Names a call by its run's place (the run's key in the log), and its path in the plan. */
export const callNameByPlace = (place: string, path: string): string => JSON.stringify([place, path])

/**
 * The name of the request's mailbox entry. We hash the call's name, because a log may limit the length of an entry's
 * name, and does not encrypt it.
 */
const stopEntryName = (name: string): string => `stopCall ${sha256(name)}`

export const readStopRequest = ({ question, reply }: Mail): StopRequest | undefined =>
  /^stopCall [\da-f]{64}$/.test(question) && "answer" in reply ? (reply.answer as unknown as StopRequest) : undefined

export const postStopRequest = (
  log: Log,
  session: string,
  { name, reason }: StopRequest
): Effect.Effect<void, LogError> =>
  Effect.map(
    log.post(session, { question: stopEntryName(name), askedAt: 0, reply: { answer: { name, reason } } }),
    () => findRunningJob(log, session)?.onReply?.()
  )

export const hasStopRequest = (
  log: Required<Pick<Log, "mail">>,
  session: string,
  name: string
): Effect.Effect<boolean, LogError> =>
  Effect.map(log.mail(session), (mail) => mail.some(({ question }) => question === stopEntryName(name)))
