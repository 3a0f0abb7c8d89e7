/** The request with which any process asks the owner of a session to stop one call. */
import * as Effect from "effect/Effect"
import type { Log, LogError, Mail } from "../../Log.ts"
import { sha256 } from "../data/digest.ts"
import { runningIn } from "./mailbox.ts"

export interface StopRequest {
  /** From {@link nameByPlace}, or from the hook `nameCall`. */
  readonly name: string
  readonly reason: string
}

export const nameByPlace = (place: string, path: string): string => JSON.stringify([place, path])

/** A log may limit the length of an entry's name, and does not encrypt it. */
const entryFor = (name: string): string => `stopCall ${sha256(name)}`

export const readStopRequest = ({ question, reply }: Mail): StopRequest | undefined =>
  /^stopCall [\da-f]{64}$/.test(question) && "answer" in reply ? (reply.answer as unknown as StopRequest) : undefined

export const postStop = (log: Log, session: string, { name, reason }: StopRequest): Effect.Effect<void, LogError> =>
  Effect.map(log.post(session, { question: entryFor(name), askedAt: 0, reply: { answer: { name, reason } } }), () =>
    runningIn(log, session)?.onReply?.()
  )

export const isStopWaiting = (
  log: Required<Pick<Log, "mail">>,
  session: string,
  name: string
): Effect.Effect<boolean, LogError> =>
  Effect.map(log.mail(session), (mail) => mail.some(({ question }) => question === entryFor(name)))
