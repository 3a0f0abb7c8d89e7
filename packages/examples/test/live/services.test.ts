/**
 * The payment of the page on services, as it stands there, passes both sweeps.
 */
import { assert, it } from "@effect/vitest"
import { Fanout, Log, Session } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Effect, Layer } from "effect"
import { pages, write } from "../programs.ts"

it("no fault and no race charges an order twice", async () => {
  const [page] = write(
    "services",
    pages.filter(({ code, name }) => name.includes("services") && code.includes("Pay"))
  )
  const { Bank, Database, Pay } = await import(page!.file)
  const layerOf = (bank: { charges: number }): Layer.Layer<never> =>
    Layer.merge(
      Database,
      Layer.succeed(Bank, {
        charge: () =>
          Effect.delay(
            Effect.sync(() => `${++bank.charges}`),
            10
          )
      })
    )
  const program: Effect.Effect<unknown, unknown> = Fanout.call(Pay, { order: "1042", card: "visa" })
  const counts = new Set<number>()
  const setup = Effect.sync(() => ({ charges: 0, log: Log.memory() }))
  const invariant = ({ charges }: { charges: number }) => {
    counts.add(charges)
    return charges <= 1
  }
  await Effect.runPromise(
    Sweep.everyFault(
      { setup, invariant, start: (bank) => ({ program, tools: [Pay], layer: layerOf(bank) }) },
      { faults: "all" }
    )
  )
  const click = (id: string, bank: Effect.Success<typeof setup>) =>
    Effect.provide(Session.run(program, { id, log: bank.log }), layerOf(bank))
  await Effect.runPromise(
    Sweep.everyRace({ setup, invariant, actors: (bank) => ({ a: click("a", bank), b: click("b", bank) }) })
  )
  assert.sameMembers([...counts], [0, 1])
})
