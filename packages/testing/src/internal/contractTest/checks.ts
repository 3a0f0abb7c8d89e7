/**
 * The checks of a contract test. Each has a name, a sentence that explains it, the contracts to which it applies, and a function that judges the
 * evidence. Checks are pure: the tool has already run.
 */
import type { Contract } from "@toolscope/core"
import type { Evidence } from "./evidence.ts"
import type { Judgement } from "./judgement.ts"
import * as effects from "./judgeEffects.ts"
import * as stops from "./judgeStops.ts"
import * as undos from "./judgeUndos.ts"
import type { Subject } from "./stage.ts"

export interface CheckDefinition {
  readonly means: string
  readonly appliesTo: (contract: Contract.Contract, subject: Pick<Subject, "failures" | "world">) => boolean
  readonly judge: (evidence: Evidence, subject: Subject) => Judgement
}

const always = () => true
const hasSideEffects = (contract: Contract.Contract): contract is Contract.Acting => contract.effect !== "none"

const definitions = {
  success: {
    means: "The tool succeeds in a fresh world.",
    appliesTo: always,
    judge: effects.success
  },
  fresh: {
    means: "Each run starts with the same world.",
    appliesTo: always,
    judge: effects.fresh
  },
  reads: {
    means: "The tool changes nothing, wherever it is stopped.",
    appliesTo: (contract) => !hasSideEffects(contract),
    judge: effects.reads
  },
  gate: {
    means: "The tool changes something only inside its commits.",
    appliesTo: (contract) => hasSideEffects(contract) && contract.commit === "marked",
    judge: effects.gate
  },
  truth: {
    means: "The report tells the truth about changes.",
    appliesTo: hasSideEffects,
    judge: effects.truth
  },
  failure: {
    means: "Nothing has changed after an error that the contract calls harmless.",
    appliesTo: (contract, { failures }) =>
      hasSideEffects(contract) ? effects.harmlessErrorTags(contract).length > 0 : Object.keys(failures).length > 0,
    judge: effects.failure
  },
  repeat: {
    means: "Two runs change no more than one, even if the first was stopped.",
    appliesTo: (contract) => hasSideEffects(contract) && contract.repeat !== "never",
    judge: effects.repeat
  },
  interruption: {
    means: "The tool ends in time after a stop.",
    appliesTo: always,
    judge: stops.interruption
  },
  aftermath: {
    means: "Nothing changes after the end of the tool.",
    appliesTo: always,
    judge: stops.aftermath
  },
  undo: {
    means: "The undo restores the world, wherever the tool was stopped.",
    appliesTo: (contract) => hasSideEffects(contract) && contract.compensate !== undefined,
    judge: undos.undo
  },
  undoOfNothing: {
    means: "An undo succeeds and changes nothing if nothing had happened.",
    appliesTo: (contract) => hasSideEffects(contract) && contract.compensate !== undefined,
    judge: undos.undoOfNothing
  },
  undoFirst: {
    means: "A change that arrives after its own undo is refused.",
    appliesTo: (contract, { world }) =>
      hasSideEffects(contract) && contract.compensate !== undefined && world.refusesAfterUndo === true,
    judge: undos.undoFirst
  },
  probe: {
    means: "The probe tells the truth, wherever the tool was stopped.",
    appliesTo: (contract) => hasSideEffects(contract) && contract.probe !== undefined,
    judge: effects.probe
  },
  cleanup: {
    means: "No finalizer fails or hangs.",
    appliesTo: always,
    judge: stops.cleanup
  }
} satisfies { readonly [name: string]: CheckDefinition }

export type Name = keyof typeof definitions

export const names = Object.keys(definitions) as ReadonlyArray<Name>

export const checks: { readonly [N in Name]: CheckDefinition } = definitions

/** The checks that apply to this contract. */
export const checksFor = (
  contract: Contract.Contract,
  subject: Pick<Subject, "failures" | "world">
): ReadonlyArray<Name> => names.filter((name) => checks[name].appliesTo(contract, subject))
