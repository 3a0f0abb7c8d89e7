/**
 * The writes of a scope whose final call an earlier request had already made, as after a double click: a second room for
 * one payment. Two orders may also share one fee, so a person decides.
 */
import { eventsOf, takesEarlierWrite } from "../log/signs.ts"
import { mayBeDoubled } from "../program/openScopes.ts"
import type { History, LooseEnd } from "./changes.ts"
import { strand } from "./finals.ts"

const why =
  "an earlier request had already made the final call of its scope, so this write may be a second one: give its tool once too"

export const findDoubled = (history: History): ReadonlyArray<LooseEnd> =>
  [...history.parts].flatMap(([place, parts]) => {
    if (!parts.some((part) => eventsOf(part).some(takesEarlierWrite))) return []
    const final = history.at(place)
    const { calls, opening } = final.run
    const hasSucceeded = calls.values().some(({ end }) => end?._tag === "success")
    if (opening.final === undefined || !hasSucceeded) return []
    return strand(history, final, parts.at(-1)!.time, why).filter(({ call }) => mayBeDoubled(call.spec))
  })
