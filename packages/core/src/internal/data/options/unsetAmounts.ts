import * as Duration from "effect/Duration"
import { isObjectOrArray } from "effect/Predicate"

/** Whether an amount is missing, as in `{ seconds: Number(unsetVariable) }`. Effect reads that as zero. */
export const isAmountUnset = (input: Duration.Input): boolean => {
  if (!isObjectOrArray(input) || Duration.isDuration(input)) return Number.isNaN(input)
  const amounts: ReadonlyArray<unknown> = Object.values(input)
  const areAllUndefined = amounts.length > 0 && amounts.every((amount) => amount === undefined)
  return areAllUndefined || amounts.some(Number.isNaN)
}

/** For a wait that is a safeguard: a missing amount never makes it shorter than its default. */
export const toMillisOr = (input: Duration.Input | undefined, defaultMillis: number): number => {
  if (input == null) return defaultMillis
  const millis = Duration.toMillis(input)
  return isAmountUnset(input) ? Math.max(defaultMillis, millis) : millis
}
