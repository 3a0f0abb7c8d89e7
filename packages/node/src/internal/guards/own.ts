/**
 * State of this process, used when nobody provides a shared store. Each clock has its own state, because times of two clocks cannot be compared.
 * So tests in virtual time do not see each other's state.
 */
import { baseClockOf } from "@toolscope/core/internal/shared/limits"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"

/** Returns the provided store, or else the store of this process. */
export const storeOr = <Id, Store extends object>(
  key: Context.Service<Id, Store>,
  memory: Layer.Layer<Id>
): Effect.Effect<Store> => {
  const own = new WeakMap<Clock.Clock, Store>()
  const ofProcess = Effect.clockWith((ownClock) => {
    const clock = baseClockOf(ownClock)
    const found = own.get(clock)
    if (found !== undefined) return Effect.succeed(found)
    return Effect.map(Effect.provideService(Effect.scoped(Layer.build(memory)), Clock.Clock, clock), (context) => {
      // another attempt may have created the store meanwhile
      const store = own.get(clock) ?? Context.get(context, key)
      own.set(clock, store)
      return store
    })
  })
  return Effect.flatMap(Effect.serviceOption(key), Option.match({ onNone: () => ofProcess, onSome: Effect.succeed }))
}

/** Creates a value once per store. */
export const perStore = <Store extends object, A>(make: (store: Store) => A): ((store: Store) => A) => {
  const made = new WeakMap<Store, { readonly value: A }>()
  return (store) => {
    const found = made.get(store) ?? { value: make(store) }
    made.set(store, found)
    return found.value
  }
}
