/**
 * Moves the `compensate` and `probe` that stand beside a handler into the contract, where the engine looks for them.
 */
import * as Effect from "effect/Effect"
import type { Compensate, Contract, Done, Probe } from "../../Contract.ts"

interface Options {
  readonly contract: Contract
  readonly compensate?: (done: Done<unknown, never>) => Effect.Effect<unknown, unknown, unknown>
  readonly probe?: (done: Done<unknown, never>) => Effect.Effect<boolean, unknown, unknown>
}

/** The type of the tool lists their services, and the engine runs them with those of the fan-out. */
export const withUndo = (name: string, { compensate, contract, probe }: Options): Contract => {
  if (compensate === undefined && probe === undefined) return contract
  const { effect = "none" } = Object(contract) as Partial<Contract>
  if (effect === "none")
    throw new TypeError(
      `tool ${JSON.stringify(name)}: ${compensate === undefined ? "probe" : "compensate"} needs a contract with side effects, such as Contract.make({ effect: "additive" })`
    )
  return {
    ...contract,
    ...(compensate && { compensate: compensate as Compensate }),
    ...(probe && { probe: (done: Done) => Effect.scoped((probe as Probe)(done)) })
  }
}
