/** A sweep takes its types from the `Program`, and provides its `Runner`. */
import { Program } from "@toolscope/cluster"
import { Sweep } from "@toolscope/testing"
import { Context, Effect, Schema } from "effect"

class Bank extends Context.Service<Bank, number>()("Bank") {}

const Pay = Program.make("Pay", { input: Schema.String, success: Schema.Finite })
const layer = Pay.layer(() => Effect.succeed(1))
const setup = Effect.void

export const needsNothing: Effect.Effect<Sweep.FaultsSwept, Sweep.FaultError> = Sweep.everyFault({
  setup,
  start: () => ({ program: Pay, input: "7", layer }),
  invariant: (_, exit) => exit._tag === "Success" && exit.value > 0
})

// @ts-expect-error the layer lacks the bank
export const needsBank: Effect.Effect<Sweep.FaultsSwept, Sweep.FaultError> = Sweep.everyFault({
  setup,
  start: () => ({ program: Pay, input: "7", layer: Pay.layer(() => Effect.service(Bank)) }),
  invariant: () => true
})

export const hasWrongInput = Sweep.everyFault({
  setup,
  // @ts-expect-error the input is a string
  start: () => ({ program: Pay, input: 7, layer }),
  invariant: () => true
})
