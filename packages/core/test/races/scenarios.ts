import type { Simulation } from "@toolscope/testing"

/** Each key states the guarantee that its scenario once broke. */
export type Scenarios = { readonly [guarantee: string]: Simulation.Run["scenario"] }

export const plain = { order: "plain", seed: 0 } as const
export const reads = { reads: { contract: "readOnly" } } as const
