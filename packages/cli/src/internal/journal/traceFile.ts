/**
 * Writes pictures of sessions into files.
 */
import { type Log, Session } from "@toolscope/core"
import { Html, Svg, Trace } from "@toolscope/trace"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import { access, constants, writeFile } from "node:fs/promises"
import { dirname, extname } from "node:path"
import { describe } from "../describe.ts"
import { fault } from "../refusal.ts"
import type { Step } from "../tools/sources.ts"

const renderers: { readonly [extension: string]: (trace: Trace.Trace) => string } = {
  ".html": Html.render,
  ".svg": Svg.render
}

/** Refuses a file that we could not write after the run. Changes nothing. */
export const checkFile = async (path: string): Promise<Step<void>> => {
  if (renderers[extname(path)] === undefined)
    return { value: undefined, faults: [fault(`--trace ${path}: the name must end in .html or .svg`, "BadUsage")] }
  try {
    await access(existsSync(path) ? path : dirname(path), constants.W_OK)
    return { value: undefined, faults: [] }
  } catch (error) {
    return { value: undefined, faults: [fault(`the trace ${path} cannot be written: ${describe(error)}`, "BadFile")] }
  }
}

/** One trace for a stored session, including the sessions that its job opens. */
export const traceOf = (session: string, events: Iterable<Trace.Event>): Trace.Trace => ({
  session,
  fanouts: Trace.make(events)
    .flatMap(({ fanouts }) => fanouts)
    .sort((a, b) => a.startedAt - b.startedAt),
  dropped: 0
})

/** Draws a session from its log, which also has what earlier processes did. Returns why it cannot, if it cannot. */
export const writeTrace = (path: string, log: Log.Log, session: string): Effect.Effect<string | undefined> =>
  Session.journal(log, session).pipe(
    Effect.flatMap((events) => {
      const text = renderers[extname(path)]!(traceOf(session, events))
      return Effect.promise(() => writeFile(path, text))
    }),
    Effect.as(undefined),
    Effect.catchCause((cause) =>
      Effect.succeed(`the trace ${path} cannot be written: ${describe(Cause.squash(cause))}`)
    )
  )
