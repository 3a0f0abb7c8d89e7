/**
 * The writes of a scope whose final call an earlier request had already made, as after a double click: a second room for
 * one payment. Two orders may also share one fee, so a person decides.
 */
import * as Effect from "effect/Effect"
import type { Log, LogError } from "../../Log.ts"
import { requestIdOf } from "../data/requestId.ts"
import { readClaimRecords } from "../log/claimRecords.ts"
import { eventsOf, takesEarlierWrite } from "../log/signs.ts"
import { mayBeDoubled } from "../program/openScopes.ts"
import { type History, type LooseEnd, readHistory } from "./changes.ts"
import { callsInside, findFinal, mailboxesOf, strand } from "./finals.ts"

const cause = "an earlier request had already made the final call of its scope, so this write may be a second one"

/** The index stores these words. */
const why = `${cause}: give its tool once too`

/** Lists and alerts show these. */
export const shownWhy: string = `${cause}: use Contract.once for its tool too`

export const findDoubled = (history: History): ReadonlyArray<LooseEnd> =>
  [...history.parts].flatMap(([place, parts]) => {
    if (!parts.some((part) => eventsOf(part).some(takesEarlierWrite))) return []
    const final = history.at(place)
    const { calls, opening } = final.run
    const hasSucceeded = calls.values().some(({ end }) => end?._tag === "success")
    if (opening.final === undefined || !hasSucceeded) return []
    return strand(history, final, parts.at(-1)!.time, why).filter(({ call }) => mayBeDoubled(call.spec))
  })

/** Names the writes of the same tool that the earlier request has kept. Absent if the log has none. */
export const describeEarlier = Effect.fnUntraced(function* (
  log: Log,
  ownSession: string,
  own: History,
  { at, call, stayedFor }: LooseEnd
): Effect.fn.Return<string | undefined, LogError> {
  const records = yield* Effect.forEach(mailboxesOf(callsInside(own, stayedFor!)), (name) =>
    readClaimRecords(log, name)
  )
  const claims = records.flatMap(({ entries }) => entries.flatMap((entry) => ("claim" in entry ? [entry.claim] : [])))
  for (const { index, place, salt, session } of claims.toReversed()) {
    const history = session === ownSession ? own : yield* readHistory(log, session)
    if (history.salt !== salt || !history.parts.has(place)) continue
    const of = history.at(place)
    const final = findFinal({ of, call: of.run.calls.get(index)! })
    const isEarlier = final !== undefined && final !== stayedFor && final.parts[0]!.time <= at
    if (!isEarlier) continue
    const ids = strand(history, final, at, why)
      .filter((write) => write.call.spec.tool.name === call.spec.tool.name)
      .map(({ effect }) => requestIdOf(effect.key))
    if (ids.length > 0) return `The earlier write has request id ${ids.join(" or ")}, in session ${session}`
  }
  return undefined
})
