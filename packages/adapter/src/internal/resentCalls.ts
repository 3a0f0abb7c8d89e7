/**
 * Runs a call once, even if its framework sends it again: after an abort, or because a stored state is resumed twice. The results belong to the whole
 * process, because applications often build their agent anew for each request.
 *
 * The field `once` of a request identifies its call in the whole process.
 */
import { BoundedCache } from "@toolscope/promise/internal/shared/data"
import type { CallReport } from "@toolscope/promise"
import { unlessAborted } from "./turnQueue.ts"
import { jsonOf } from "./json.ts"
import type { Request, Result } from "./types.ts"

/** The results of running calls, and of the newest calls that acted or may have acted, oldest first. */
const resultsByKey = new BoundedCache<Promise<Result>>(1_000)

/**
 * The key by which we recognise a call that is sent again. It includes the input, because a person may have edited the
 * call since.
 */
export const resendKeyOf = ({ input, once: requestKey, tool }: Request): string | undefined =>
  requestKey === undefined ? undefined : JSON.stringify([requestKey, tool, jsonOf(input)])

export const hasEarlierCall = (key: string): boolean => resultsByKey.get(key) !== undefined

export const rememberResult = (key: string, result: Promise<Result>): void => {
  // a running call has no size, so that starting it evicts no result
  resultsByKey.put(key, result, 0)
  void result.then((finalResult) => {
    // Once the call has ended, keep its result only if it must not run again. It then becomes the newest entry.
    resultsByKey.remove(key)
    if (!mustNotRepeat(finalResult)) return
    resultsByKey.put(key, Promise.resolve(finalResult))
  })
}

/** The result of the earlier call, or `undefined` if that call changed nothing. Never rejects. */
export const awaitEarlierResult = (key: string, { abandon, id, signal, tool }: Request): Promise<Result | undefined> =>
  unlessAborted(resultsByKey.get(key)!, [signal, abandon]).then(
    (result) => (mustNotRepeat(result) ? result : undefined),
    () => {
      const message =
        "Outcome unknown: an earlier request has started it. It may have happened. Check what happened, and tell the person."
      return { id, tool, outcome: "Unknown", stands: false, message, mayHaveActed: true, isRunning: true }
    }
  )

/** The results of the calls that have run in another process, so that only the log knows them. */
export const resultsFromOtherProcesses: WeakSet<Result> = new WeakSet()

/** Whether a call was blocked as the duplicate of a write that has the call's own idempotency key. */
export const isDuplicateOfOwnKey = ({ error }: CallReport, { once: requestKey }: Request): boolean => {
  // The key of the earlier write ends in `#` and the number of its effect, which the request's key lacks.
  const { key } = Object(error?.details) as { readonly key?: string }
  return error?._tag === "RepeatRefused" && requestKey !== undefined && key?.replace(/#\d+$/, "") === requestKey
}

const mustNotRepeat = ({ mayHaveActed, report, stands }: Result): boolean =>
  mayHaveActed || (stands && report?.contract.effect !== "none")
