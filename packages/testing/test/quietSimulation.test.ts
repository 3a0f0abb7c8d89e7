import { Simulation } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import { expect, it, vi } from "vitest"

it("a simulation does not warn of the faults that it has planted itself", async () => {
  using printed = vi.spyOn(console, "error")
  const { attempts } = await Effect.runPromise(Simulation.runSeeds(10))
  expect(attempts).toBeGreaterThan(10)
  expect(printed.mock.calls.length).toBe(0)
})
