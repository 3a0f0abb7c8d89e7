/**
 * The steps in which a model replans while its calls run.
 */
import type { Scenario, Step } from "../Scenario.ts"

export type Replan = NonNullable<Extract<Step, { readonly turn: unknown }>["replan"]>

export const replanOf = (step: Step): Replan | undefined => ("turn" in step ? step.replan : undefined)

export const replansIn = ({ steps }: Scenario): ReadonlyArray<Replan> => steps.flatMap((step) => replanOf(step) ?? [])
