/**
 * Names the HTTP requests of a failed run that look wrong. Pure.
 */
import { reachesService } from "../faults.ts"
import type { TrialEvent, SentRequest } from "../trial.ts"

const hasArrived = ({ fault }: SentRequest): boolean => fault === undefined || reachesService(fault)

const mayWrite = ({ method }: SentRequest): boolean => !["GET", "HEAD", "OPTIONS"].includes(method)

const explainRepeat = (first: SentRequest, second: SentRequest): string | undefined => {
  const { idempotencyKey, method, label, work } = second
  if (!["POST", "PATCH"].includes(method) || !hasArrived(first) || !hasArrived(second)) return undefined
  if (idempotencyKey !== undefined && idempotencyKey === first.idempotencyKey) return undefined
  if (work === undefined)
    return `${label} arrived twice, because a restart runs the program again from the top. Send it from a tool.`
  const arrivedTwice = `${label} arrived twice, ${idempotencyKey === undefined ? "without an Idempotency-Key header" : "with different keys"}`
  if (work === first.work)
    return first.fault && `${arrivedTwice}, within one attempt. Does its client retry? Turn that off, or send one key.`
  return work.key === first.work?.key ? `${arrivedTwice}. Does every request of this call carry its key?` : undefined
}

/** Returns a hint if a tool succeeded although its request failed, or failed although its request took effect. */
const explainMisreadResponse = (request: SentRequest): string | undefined => {
  const { fault, label, work } = request
  if (fault === undefined || work === undefined) return undefined
  const hasWritten = mayWrite(request) && hasArrived(request) && work.kind !== "probe"
  if (work.outcome === "returned" && !hasWritten)
    return `${work.label} returned, although its request had failed. Does it check the status, and pass errors on?`
  if (work.outcome === "failed" && hasWritten && work.kind !== "undo")
    return `${label} had acted, but ${work.label} failed. Is its error taken for a refusal? A lost answer or a 503 is none.`
  return undefined
}

export const explainRequests = (events: ReadonlyArray<TrialEvent>): ReadonlyArray<string> => {
  const requests = events.filter((event) => event._tag === "sent")
  return requests.flatMap((request, index) => {
    const later = requests.slice(index + 1).filter(({ label }) => label === request.label)
    const isRetried = later.some(({ work }) => work?.key === request.work?.key && work?.kind !== "probe")
    const hints = [
      ...later.map((next) => explainRepeat(request, next)),
      isRetried ? undefined : explainMisreadResponse(request)
    ]
    return hints.filter((hint) => hint !== undefined)
  })
}
