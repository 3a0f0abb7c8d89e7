/**
 * Two places where an interruption makes Effect lose something. Each is swept, and then reproduced on Effect's own scheduler with its
 * default settings. `Semaphore` is the control, which must lose nothing.
 */
import { Sweep } from "@toolscope/testing"
import { Effect, Fiber, Layer, Option, PartitionedSemaphore, Schema, type Scope, Semaphore } from "effect"
import { PersistedQueue } from "effect/persistence"

interface Use {
  readonly use: Effect.Effect<unknown, unknown>
  readonly isIntact: Effect.Effect<boolean, unknown>
}

type Setup = Effect.Effect<Use, unknown, Scope.Scope>

const control: Setup = Effect.map(Semaphore.make(1), (lock) => ({
  use: lock.withPermits(1)(Effect.yieldNow),
  isIntact: Effect.map(lock.withPermitsIfAvailable(1)(Effect.void), Option.isSome)
}))

const permit: Setup = Effect.map(PartitionedSemaphore.make<string>({ permits: 1 }), (lock) => ({
  use: lock.withPermits("ada", 1)(Effect.yieldNow),
  isIntact: Effect.map(lock.available, (permits) => permits === 1)
}))

const job: Setup = Effect.gen(function* () {
  const services = yield* Layer.build(Layer.provide(PersistedQueue.layer, PersistedQueue.layerStoreMemory))
  const queue = yield* Effect.provide(PersistedQueue.make({ name: "mails", schema: Schema.String }), services)
  yield* queue.offer("hello")
  let isDone = false
  const use = queue.take(() => Effect.sync(() => (isDone = true)))
  const takeAgain = Effect.isSuccess(Effect.timeout(use, "1 second"))
  return { use, isIntact: Effect.suspend(() => (isDone ? Effect.succeed(true) : takeAgain)) }
})

/** A busy fiber yields after 2,048 operations. Returns an amount of earlier work with which an interruption at that yield does harm. */
const reproduce = Effect.fnUntraced(function* (setup: Setup) {
  for (let steps = 0; steps <= 2_048; steps++) {
    const { isIntact, use } = yield* setup
    const busy = Effect.gen(function* () {
      for (let step = 0; step < steps; step++) yield* Effect.sync(() => step)
      yield* use
    })
    yield* Fiber.interrupt(yield* Effect.forkChild(busy, { startImmediately: true }))
    if (!(yield* isIntact)) return steps
  }
  return undefined
}, Effect.scoped)

for (const [name, setup] of Object.entries({ Semaphore: control, PartitionedSemaphore: permit, PersistedQueue: job })) {
  const sweep = Sweep.everyRace({ setup, actors: ({ use }) => ({ user: use }), invariant: ({ isIntact }) => isIntact })
  const change = await Effect.runPromise(
    Effect.match(sweep, { onFailure: ({ only }) => only[0], onSuccess: () => undefined })
  )
  const steps = await Effect.runPromise(reproduce(setup))
  const byHand = steps === undefined ? "no loss" : `a loss after ${steps} steps`
  console.log(`${name} of Effect 4.2.3. everyRace: ${change ?? "no loss"}. Without the sweep: ${byHand}`)
  if ([change, steps].some((loss) => (loss === undefined) !== (setup === control))) process.exitCode = 1
}
