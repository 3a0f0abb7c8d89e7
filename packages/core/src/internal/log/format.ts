/**
 * The number of the format in which this release writes a session. Raise it when a tick gains anything that an earlier
 * release would misread. Sessions of the releases up to 0.4 have no number, which counts as 1.
 */
import * as Effect from "effect/Effect"
import { LogError, NewerSchema, type Opened } from "../../Log.ts"

export const currentFormat = 2

export const newerSession = (session: string, found: number): LogError =>
  new LogError({ reason: new NewerSchema({ session, found, supported: currentFormat }) })

/** Each owner of a session names its format in its first tick. */
export const namingFormat = (opened: Opened): Opened => {
  let appended = 0
  return {
    ticks: opened.ticks,
    append: (tick) => opened.append(appended++ === 0 ? { ...(tick as object), format: currentFormat } : tick),
    flush: opened.flush,
    mail: Effect.suspend(() => opened.mail),
    drop: (mail, isUsed) => opened.drop(mail, isUsed)
  }
}

export const checkFormat = (session: string, ticks: ReadonlyArray<unknown>): Effect.Effect<void, LogError> => {
  for (const tick of ticks) {
    const { format = 1 } = Object(tick) as { readonly format?: number }
    if (format > currentFormat) return Effect.fail(newerSession(session, format))
  }
  return Effect.void
}
