/**
 * Compares the services of two runs, so that nobody continues the conversation of another user.
 */
import { isIncidentalService } from "@toolscope/core/internal/shared/replay"
import { isTransactionKey } from "@toolscope/core/internal/shared/transactions"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Predicate from "effect/Predicate"
import { handlerPrefix, isModelProviderService } from "../provider/assumptions.ts"

type Services = Context.Context<never>

/** Compares only data, because a layer that is built again makes new functions, but the same data. */
const haveSameData = (a: unknown, b: unknown, depth = 3): boolean => {
  if (Object.is(a, b) || Predicate.isFunction(a) || Effect.isEffect(a)) return true
  if (!Predicate.isObjectOrArray(a) || !Predicate.isObjectOrArray(b)) return false
  return depth === 0 || Object.entries(a).every(([key, field]) => haveSameData(field, Reflect.get(b, key), depth - 1))
}

const makeDifferenceFinder =
  (isSame: (a: unknown, b: unknown) => boolean) =>
  ({ mapUnsafe: before }: Services, { mapUnsafe: now }: Services): string | undefined =>
    [...new Set([...before.keys(), ...now.keys()])].find((key) => {
      // the writes of a transaction that has ended may have been rolled back
      if (isTransactionKey(key)) return before.get(key) !== now.get(key)
      // an incidental service only steers or observes a run
      return !isIncidentalService(key) && !isModelProviderService(key) && !isSame(before.get(key), now.get(key))
    })

/** The key of a service that is not equal in both. */
export const findUnequalService = makeDifferenceFinder(Equal.equals)

/** The key of a service that both have, with other data. */
export const findServiceWithOtherData = makeDifferenceFinder(
  (a, b) => a === undefined || b === undefined || haveSameData(a, b)
)

const isPlain = (u: unknown): u is object =>
  Array.isArray(u) || (Predicate.isObject(u) && Object.getPrototypeOf(u) === Object.prototype)

/** Data by value, and all else by identity: a function or an instance may hide a user. */
const isIdentical = (a: unknown, b: unknown, depth = 8): boolean => {
  if (Object.is(a, b)) return true
  if (!isPlain(a) || !isPlain(b)) return (Equal.isEqual(a) || a instanceof Date) && Equal.equals(a, b)
  const keys = [a, b].flatMap(Reflect.ownKeys)
  return depth > 0 && keys.every((key) => isIdentical(Reflect.get(a, key), Reflect.get(b, key), depth - 1))
}

const findNonIdenticalService = makeDifferenceFinder(isIdentical)

const handlersIn = ({ mapUnsafe }: Services): ReadonlyArray<{ handler?: unknown; context?: Services }> =>
  [...mapUnsafe].flatMap(([key, service]) =>
    key.startsWith(handlerPrefix) || key.startsWith("@toolscope/core/Authorize/") ? [service] : []
  )

/** Also compares the handlers of Toolkits and the rules of `Authorize`, each with the services of its layer. */
export const areServicesIdentical = (before: Services, now: Services): boolean => {
  const handlersBefore = handlersIn(before)
  const handlersNow = handlersIn(now)
  const existedBefore = ({ context = now, handler }: (typeof handlersNow)[number]) =>
    handlersBefore.some(
      (service) =>
        service.handler === handler && findNonIdenticalService(service.context ?? before, context) === undefined
    )
  return (
    findNonIdenticalService(before, now) === undefined &&
    handlersBefore.length === handlersNow.length &&
    handlersNow.every(existedBefore)
  )
}
