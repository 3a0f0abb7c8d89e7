/**
 * Writes pictures of sessions into files.
 */
import { type Journal, type Report, Session } from "@toolscope/core"
import { Html, Svg, Trace } from "@toolscope/trace"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import { access, constants, writeFile } from "node:fs/promises"
import { dirname, extname } from "node:path"
import { describe, fault } from "./refusal.ts"
import type { Stored } from "./session.ts"
import type { Step } from "./sources.ts"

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

/**
 * Draws a run, or returns the reason why that failed. A continued run is drawn from its log, which has the events of earlier
 * processes but no budget.
 */
export const writeTrace = (
  path: string,
  { id, isContinued, log }: Stored,
  seen: ReadonlyArray<Journal.Event>,
  { budget }: Report.Json
): Effect.Effect<string | undefined> =>
  (isContinued ? Session.journal(log, id) : Effect.succeed(seen)).pipe(
    Effect.flatMap((events) => {
      const text = Trace.make(events)
        .filter(({ session }) => session === id)
        .map((trace) => ({ ...trace, fanouts: trace.fanouts.map((fanout) => ({ ...fanout, budget })) }))
        .map(renderers[extname(path)]!)
        .join("")
      return Effect.promise(() => writeFile(path, text))
    }),
    Effect.as(undefined),
    Effect.catchCause((cause) =>
      Effect.succeed(`the trace ${path} cannot be written: ${describe(Cause.squash(cause))}`)
    )
  )
