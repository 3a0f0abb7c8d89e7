/**
 * Keeps a background call from running while the command deletes its chat. The call would find an empty session, and act again.
 */
import type { Log } from "@toolscope/core"
import { backgroundSessionsIn, chatOf } from "@toolscope/core/internal/shared/chats"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Store } from "../../options/host.ts"
import { controlOf, drained, type Stored } from "../records.ts"

type Work<A> = Effect.Effect<A, Log.LogError, any>

/** The methods of the SQL logs, which are the only ones that the command reaches. */
interface Incarnations {
  readonly incarnation?: (session: string) => Stored<number>
  readonly unlessDeleted?: <A>(session: string, incarnation: number, work: Work<A>) => Work<Option.Option<A>>
}

/** The command stores its mark before it removes anything, so we see either the mark or the end of our incarnation. */
export const unlessRemoved = Effect.fnUntraced(function* <A>(
  log: Store & Incarnations,
  session: string,
  work: Work<A>,
  removeChat: (chat: string) => Stored<void>
): Effect.fn.Return<A | undefined, Log.LogError, any> {
  const { incarnation, unlessDeleted } = log
  if (incarnation === undefined || unlessDeleted === undefined) return yield* work
  const chat = chatOf(session)
  const own = yield* incarnation(session)
  const control = yield* log.mail(controlOf(chat))
  const isMarked = (mail: ReadonlyArray<Log.Mail>): boolean =>
    mail.some(({ question }) => question === drained.question)
  const mayRun = !isMarked(control) && backgroundSessionsIn(chat, control).includes(session)
  const ended = mayRun ? yield* unlessDeleted(session, own, work) : Option.none()
  if (Option.isSome(ended)) return ended.value
  yield* log.remove(session)
  if (isMarked(yield* log.mail(controlOf(chat)))) yield* removeChat(chat)
  return undefined
})
