/**
 * Compares the services of two runs, so that nobody continues the conversation of another user.
 */
import { incidental } from "@toolscope/core/internal/shared/agents"
import { isTransactionKey } from "@toolscope/core/internal/shared/transactions"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Predicate from "effect/Predicate"

type Services = Context.Context<never>

/** A layer that is built again makes new functions, but the same data. */
const haveSameData = (a: unknown, b: unknown, depth = 3): boolean => {
  if (Object.is(a, b) || Predicate.isFunction(a) || Effect.isEffect(a)) return true
  if (!Predicate.isObjectOrArray(a) || !Predicate.isObjectOrArray(b)) return false
  return depth === 0 || Object.entries(a).every(([key, field]) => haveSameData(field, Reflect.get(b, key), depth - 1))
}

const differenceBy =
  (isSame: (a: unknown, b: unknown) => boolean) =>
  ({ mapUnsafe: before }: Services, { mapUnsafe: now }: Services): string | undefined =>
    [...new Set([...before.keys(), ...now.keys()])].find((key) => {
      // the writes of a transaction that has ended may have been rolled back
      if (isTransactionKey(key)) return before.get(key) !== now.get(key)
      return !incidental.test(key) && !key.startsWith("@effect/ai") && !isSame(before.get(key), now.get(key))
    })

/** The key of a service that is not equal in both. */
export const otherService = differenceBy(Equal.equals)

/** The key of a service that both have, with other data. */
export const otherData = differenceBy((a, b) => a === undefined || b === undefined || haveSameData(a, b))
