/** A sweep of a method that names its own job, with the layers of its test. */
import { assert, it } from "@effect/vitest"
import { Attempt, Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"

const sweep = (sendsKey: boolean, layer: Layer.Layer<Log.Current>) =>
  Sweep.everyFault(
    {
      setup: Effect.sync(() => new Set<unknown>()),
      start: (charges) => {
        const Charge = Tool.make("charge", {
          contract: Contract.make({ effect: "additive", repeat: "keyed" }),
          handler: () =>
            Effect.map(
              Effect.service(Attempt.Current),
              (attempt) => void charges.add(sendsKey ? attempt!.requestId : charges.size)
            )
        })
        return { program: Session.resumable(Fanout.call(Charge), "request-1"), layer }
      },
      invariant: (charges) => charges.size <= 1
    },
    { traces: false }
  )

it.effect("crashes a job on Log.layerMemory", () =>
  Effect.gen(function* () {
    assert.include((yield* Effect.flip(sweep(false, Log.layerMemory))).message, "crashed after `charge` had acted")
    assert.notInclude((yield* sweep(true, Log.layerMemory)).summary, "no crash was tried")
  })
)

it.effect("says that it has tried no crash on any other log, such as a second Log.layerMemory", () =>
  Effect.gen(function* () {
    for (const layer of [
      Layer.sync(Log.Current, Log.memory),
      Layer.provide(Layer.fresh(Log.layerMemory), Log.layerMemory)
    ])
      assert.include((yield* sweep(true, layer)).summary, "no crash was tried")
  })
)
