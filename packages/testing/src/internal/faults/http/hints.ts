/**
 * Names the HTTP requests of a failed run that look wrong. Pure.
 */
import { reachesService } from "../faults.ts"
import type { Line, Sent } from "../trial.ts"

const hasArrived = ({ fault }: Sent): boolean => fault === undefined || reachesService(fault)

const mayWrite = ({ method }: Sent): boolean => !["GET", "HEAD", "OPTIONS"].includes(method)

const explainRepeat = (first: Sent, second: Sent): string | undefined => {
  const { key, method, words, work } = second
  if (!["POST", "PATCH"].includes(method) || !hasArrived(first) || !hasArrived(second)) return undefined
  if (key !== undefined && key === first.key) return undefined
  if (work === undefined)
    return `${words} arrived twice, because a restart runs the program again from the top. Send it from a tool.`
  const twice = `${words} arrived twice, ${key === undefined ? "without an Idempotency-Key header" : "with different keys"}`
  if (work === first.work)
    return first.fault && `${twice}, within one attempt. Does its client retry? Turn that off, or send one key.`
  return work.key === first.work?.key ? `${twice}. Does every request of this call carry its key?` : undefined
}

/** Compares the end of a tool with the fate of its request. */
const explainReading = (request: Sent): string | undefined => {
  const { fault, words, work } = request
  if (fault === undefined || work === undefined) return undefined
  const hasWritten = mayWrite(request) && hasArrived(request) && work.kind !== "probe"
  if (work.end === "returned" && !hasWritten)
    return `${work.words} returned, although its request had failed. Does it check the status, and pass errors on?`
  if (work.end === "failed" && hasWritten && work.kind !== "undo")
    return `${words} had acted, but ${work.words} failed. Is its error taken for a refusal? A lost answer or a 503 is none.`
  return undefined
}

export const explainRequests = (lines: ReadonlyArray<Line>): ReadonlyArray<string> => {
  const requests = lines.filter((line) => line._tag === "sent")
  return requests.flatMap((request, at) => {
    const later = requests.slice(at + 1).filter(({ words }) => words === request.words)
    const isRetried = later.some(({ work }) => work?.key === request.work?.key && work?.kind !== "probe")
    const hints = [
      ...later.map((next) => explainRepeat(request, next)),
      isRetried ? undefined : explainReading(request)
    ]
    return hints.filter((hint) => hint !== undefined)
  })
}
