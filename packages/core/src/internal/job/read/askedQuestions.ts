/**
 * Reads the questions of a session in order to check a reply. A process remembers those of a session with many open
 * questions, for as long as that session stores no tick.
 */
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../../Log.ts"
import type { Question } from "../../../Question.ts"
import { BoundedCache } from "../../data/boundedCache.ts"
import type { Tick } from "../../log/encode.ts"
import { isForPerson } from "../../log/signalMail.ts"
import type { SessionVersion } from "../../log/store.ts"
import { hasSameTicks, readVersion } from "../../log/version.ts"
import { findRestTick } from "../../log/waiting.ts"
import { readAtBookmark } from "../replay/bookmarks.ts"

export interface AskedQuestions {
  readonly byId: ReadonlyMap<string, Question>
  /** Says how the job waits, if it does. */
  readonly rest: Tick["rest"]
  /** The name of the service that runs the session. */
  readonly serviceName: string | undefined
}

/** With fewer open questions, a further statement for the version would cost more than it saves. */
const minOpenQuestions = 8

const maxRememberedSessions = 4

const cachesByLog = new WeakMap<Log, BoundedCache<readonly [SessionVersion, AskedQuestions]>>()

export const readAskedQuestions = Effect.fnUntraced(function* (
  log: Log,
  session: string
): Effect.fn.Return<AskedQuestions, LogError> {
  const remembered = cachesByLog.get(log)?.get(session)
  if (remembered !== undefined && hasSameTicks(remembered[0], yield* readVersion(log, session))) return remembered[1]
  cachesByLog.get(log)?.remove(session)
  const snapshot = yield* readAtBookmark(log, session)
  const questions = snapshot.questions.map(({ question }) => question).filter(isForPerson)
  const serviceName = snapshot.ticks.findLast(({ keeper }) => keeper !== undefined)?.keeper
  const asked = {
    serviceName,
    byId: new Map(questions.map((one) => [one.id, one])),
    rest: findRestTick(snapshot.ticks)?.rest
  }
  if (questions.filter(({ state }) => state === "open").length < minOpenQuestions) return asked
  const version = yield* readVersion(log, session)
  // the job may have stored a tick since we read it
  if (version?.tickCount !== snapshot.length) return asked
  const cache =
    cachesByLog.get(log) ?? new BoundedCache<readonly [SessionVersion, AskedQuestions]>(maxRememberedSessions)
  cachesByLog.set(log, cache)
  cache.put(session, [version, asked])
  return asked
})
