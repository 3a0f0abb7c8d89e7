/**
 * Tells the developer where a handler threw. Only the process that ran the handler has the stack: reports and logs omit it, because models read them.
 */
import { CallError, type FanoutError, type Report } from "@toolscope/core"
import { isProgrammingError, withoutQuotedSecrets } from "@toolscope/core/internal/shared/mistakes"
import { isAbsolute, relative } from "node:path"
import { fileURLToPath } from "node:url"
import { clip, oneLine } from "../terminal/text.ts"

/** One bug in a large plan may hit every call. */
const maxBugs = 10

/** One line for each place at which a handler of this run threw. */
export const bugLines = (report: Report.Report): ReadonlyArray<string> => {
  const byPlace = new Map<string, string>()
  const lists = new Set([report.calls])
  for (const calls of lists)
    for (const { afterStop, calls: inner, id, outcome, tool } of calls) {
      if (inner !== undefined) lists.add(inner)
      for (const error of ["error" in outcome ? outcome.error : undefined, afterStop]) {
        const thrown = CallError.isCallError(error) ? error.cause : error
        if (isFanoutError(thrown)) lists.add(thrown.report.calls)
        if (!CallError.isCallError(error) || !(thrown instanceof Error) || !isBug(error.reason, thrown)) continue
        const place = placeOf(thrown)
        if (place === undefined || byPlace.has(place)) continue
        const what = clip(withoutQuotedSecrets(`${thrown.name}: ${thrown.message}`), 200)
        byPlace.set(place, oneLine(`toolscope: ${id} (${tool}) threw at ${place}: ${what}`))
      }
    }
  return [...byPlace.values()].slice(0, maxBugs)
}

const isFanoutError = (u: unknown): u is FanoutError.FanoutError<unknown> =>
  u instanceof Error && "_tag" in u && u._tag === "FanoutError" && "report" in u

/** A rejection is the usual way in which a promise tool fails. Only the errors of the language itself point to a bug. */
const isBug = ({ _tag }: CallError.Reason, thrown: Error): boolean =>
  _tag === "Rejected" ? isProgrammingError(thrown) : _tag === "Threw" || _tag === "Defect" || _tag === "RetryDied"

/** An error that was read from a log has only frames in these folders. */
const runtime = ["@toolscope/core", "effect"].map((name) => fileURLToPath(new URL(".", import.meta.resolve(name))))

/** The first frame in the developer's own code, or else in a library. */
const placeOf = ({ message, stack = "" }: Error): string | undefined => {
  // the message may quote the stack of another program
  const frames = stack.replace(message, "")
  const places = [...frames.matchAll(/^ +at (?:async )?(?:.*? \()?(.+?)(:\d+:\d+)\)?$/gm)].flatMap(([, file, line]) => {
    const path = file!.startsWith("file:///") ? fileURLToPath(file!) : file!
    return isAbsolute(path) && !runtime.some((folder) => path.startsWith(folder)) ? [`${path}${line!}`] : []
  })
  const place = places.find((path) => !path.includes("node_modules")) ?? places[0]
  if (place === undefined) return undefined
  const short = relative(process.cwd(), place)
  return short.startsWith("..") ? place : short
}
