/**
 * A chat stores each result twice: in the end of its call, and in the result of the part that has made the call. A job
 * keeps the ticks that it has read for as long as it runs, so we let both use one string.
 */
import * as Predicate from "effect/Predicate"
import type { Tick } from "../../log/encode.ts"

/** A shorter text is not worth its lookup. */
const minSharedLength = 100

/** Visits each long string inside `root`. Uses no recursion, because a result may nest deeply. */
const forEachLongText = (root: object, visit: (text: string, holder: object, key: string) => void): void => {
  const holders = [root]
  for (let holder = holders.pop(); holder !== undefined; holder = holders.pop())
    for (const [key, value] of Object.entries(holder)) {
      if (Predicate.isObjectOrArray(value)) holders.push(value)
      else if (typeof value === "string" && value.length >= minSharedLength) visit(value, holder, key)
    }
}

/** Replaces the long texts in the ticks before each part's result by that result's equal ones. No value changes. */
export const shareTextsWithParts = (ticks: ReadonlyArray<Tick>): void => {
  let firstOfPart = 0
  for (const [index, { input }] of ticks.entries()) {
    if (input?.kind !== "part") continue
    const texts = new Map<string, string>()
    forEachLongText(input, (text) => texts.set(text, text))
    const records = texts.size === 0 ? [] : ticks.slice(firstOfPart, index + 1).map(({ parts }) => parts)
    // `Reflect.set` leaves the ticks alone if a log has frozen them.
    forEachLongText(records, (text, holder, key) => Reflect.set(holder, key, texts.get(text) ?? text))
    firstOfPart = index + 1
  }
}
