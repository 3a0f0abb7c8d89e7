/**
 * Makes the types of a promise tool and its context fit those of the core, without naming a type of Effect.
 */
export type { Blame, InDoubt } from "../data/blame.ts"
export type { Found, ProbeResult } from "../data/found.ts"
export type { ReportProgress } from "../data/reportProgress.ts"

/** At run time, these fields hold values of Effect. `never` fits each of their types, and offers nothing to read. */
export type HiddenFields = Readonly<
  Record<
    | "answers"
    | "approval"
    | "contract"
    | "cost"
    | "drives"
    | "failure"
    | "handler"
    | "parameters"
    | "pipe"
    | "retry"
    | "success"
    | "timeout"
    | "toModelOutput"
    | "totalTimeout",
    never
  >
>

/** A promise tool declares no failure, and requires no service. */
export interface Variance<in I, out A> {
  readonly input: (_: I) => void
  readonly value: A
  readonly _I: (_: I) => void
  readonly _A: () => A
  readonly _E: () => never
  readonly _R: () => never
}
