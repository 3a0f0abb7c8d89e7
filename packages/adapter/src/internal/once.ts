/**
 * Runs a call once, even if its framework sends it again: after an abort, or because a stored state is resumed twice. The results belong to the whole
 * process, because applications often build their agent anew for each request.
 */
import type { CallReport } from "@toolscope/promise"
import { unlessAborted } from "./conversation.ts"
import { jsonOf } from "./json.ts"
import type { Request, Result } from "./types.ts"

/** The results of the newest calls that acted or may have acted, oldest first. */
const results = new Map<string, Promise<Result>>()
const kept = 1_000

/** The key includes the input, because a person may have edited the call since. */
export const onceKeyOf = ({ input, once, tool }: Request): string | undefined =>
  once === undefined ? undefined : JSON.stringify([once, tool, jsonOf(input)])

export const isKnown = (key: string): boolean => results.has(key)

export const remember = (key: string, result: Promise<Result>): void => {
  results.set(key, result)
  void result.then((given) => {
    results.delete(key)
    if (!mustNotRepeat(given)) return
    results.set(key, Promise.resolve(given))
    if (results.size > kept) results.delete(results.keys().next().value!)
  })
}

/** The result of the earlier call, or `undefined` if that call changed nothing. Never rejects. */
export const earlierResult = (key: string, { abandon, id, signal, tool }: Request): Promise<Result | undefined> =>
  unlessAborted(results.get(key)!, [signal, abandon]).then(
    (result) => (mustNotRepeat(result) ? result : undefined),
    () => {
      const message =
        "outcome unknown (an earlier request has started it): it may have acted; check what happened, and tell the person"
      return { id, tool, outcome: "Unknown", stands: false, message, mayHaveActed: true, isRunning: true }
    }
  )

/** The results of the calls that have run in another process, so that only the log knows them. */
export const ranElsewhere: WeakSet<Result> = new WeakSet()

/** Whether a call was refused as the duplicate of a write under its own key. */
export const repeatsItself = ({ error }: CallReport, { once }: Request): boolean => {
  const { key } = Object(error?.details) as { readonly key?: string }
  return error?._tag === "RepeatRefused" && once !== undefined && key?.replace(/#\d+$/, "") === once
}

const mustNotRepeat = ({ mayHaveActed, report, stands }: Result): boolean =>
  mayHaveActed || (stands && report?.contract.effect !== "none")
