/**
 * Generates contracts, and behaviours that keep them. A tool may be hostile, but its contract is never a lie: a tool that acts under a contract
 * without effect would break laws that the runtime cannot keep.
 *
 * To *act* is to change something outside.
 */
import { type Contract } from "@toolscope/core"
import * as ContractRules from "@toolscope/core/internal/shared/contractRules"
import * as Arbitrary from "effect/Arbitrary"
import type * as Zoo from "../../Zoo.ts"
import { presentOnceIn, objectOf, oneOf, secondOnceIn, oneOfValues, tensUpTo } from "./choose.ts"

/** Uses few different times, so that much happens at the same time. A few delays are longer than any drain limit. */
export const delayMillis: Arbitrary.Arbitrary<number> = secondOnceIn(12, tensUpTo(60), Arbitrary.Constant(4000))

/** A contract as data in a scenario. `"custom"` stands for the undo and the probe of the zoo. */
export type ContractData =
  | { readonly effect: "none" }
  | {
      readonly effect: "additive" | "mutating" | "destructive"
      readonly repeat: "natural" | "keyed" | "never"
      readonly failure: "nothing" | "maybe" | { readonly [tag: string]: "nothing" | "maybe" }
      readonly interruption: "anywhere" | "beforeCommit" | "never"
      readonly commit?: "marked"
      readonly compensate?: "custom" | "atCommit"
      readonly probe?: "custom"
    }

const acting = {
  effect: oneOfValues("additive", "mutating", "destructive"),
  repeat: oneOfValues("keyed", "natural", "never"),
  failure: oneOfValues("maybe", "nothing", { Refused: "nothing", Broken: "maybe" }),
  interruption: oneOfValues("beforeCommit", "anywhere", "never"),
  probe: presentOnceIn(4, Arbitrary.Constant("custom" as const))
}

/** Any valid contract. */
export const contractData: Arbitrary.Arbitrary<ContractData> = secondOnceIn<ContractData>(
  2,
  Arbitrary.Constant({ effect: "none" }),
  oneOf<ContractData>(
    objectOf({ ...acting, compensate: presentOnceIn(2, Arbitrary.Constant("custom" as const)) }),
    objectOf({
      ...acting,
      commit: Arbitrary.Constant("marked" as const),
      compensate: oneOfValues(undefined, "atCommit", "atCommit", "custom")
    })
  )
)

type HandlerKind = "effect" | "promise"
type Ending = "answer" | "refuse" | "fail" | "die" | "throw" | "interrupt" | "malformed" | "twice" | "flood" | "never"

/** Does the contract claim that nothing has happened after an error with this tag? */
const claimsNoEffectAfter = (contract: Contract.Contract, _tag: string): boolean =>
  contract.effect !== "none" && !ContractRules.mayHaveActed(contract, { _tag })

/**
 * How an attempt may end after it has acted. Leaves out errors after which the contract says that nothing happened, because they would be lies.
 * A promise that dies or is aborted also ends with an error.
 */
const endingsAfterAct = (contract: Contract.Contract, handlerKind: HandlerKind): Arbitrary.Arbitrary<Ending> =>
  oneOfValues(
    "answer",
    ...(claimsNoEffectAfter(contract, "Refused") ? [] : (["refuse"] as const)),
    ...(claimsNoEffectAfter(contract, "Broken") ? [] : (["fail"] as const)),
    ...(handlerKind === "promise" && claimsNoEffectAfter(contract, "Error") ? [] : (["die", "interrupt"] as const)),
    "never",
    "malformed"
  )

const endings = oneOfValues(
  "answer",
  "answer",
  "answer",
  "answer",
  "fail",
  "refuse",
  "never",
  "die",
  "throw",
  "interrupt",
  "malformed",
  "twice"
)

const answerValues = presentOnceIn(3, oneOfValues(1, 2))

const hasGate = (contract: Contract.Contract): boolean => contract.effect !== "none" && contract.commit === "marked"

/** A tool that commits at start. */
const stepsWithoutGate = (
  contract: Contract.Contract,
  handlerKind: HandlerKind,
  abortClaimsNoEffect: boolean
): Arbitrary.Arbitrary<Step> => {
  const next = objectOf({ after: delayMillis, then: endingsAfterAct(contract, handlerKind) })
  return objectOf({
    after: delayMillis,
    then: Arbitrary.Constant("commit" as const),
    next: abortClaimsNoEffect ? Arbitrary.Constant(undefined) : presentOnceIn(2, next),
    value: answerValues
  })
}

/** At the gate, a tool acts and ends, or fails without acting. Success without an act would be a lie. */
const stepsAtGate = (contract: Contract.Contract, handlerKind: HandlerKind): Arbitrary.Arbitrary<Step> =>
  oneOf<Step>(
    objectOf({ after: delayMillis, then: Arbitrary.Constant("commit" as const) }),
    objectOf({ after: delayMillis, then: Arbitrary.Constant("commit" as const) }),
    objectOf({
      after: delayMillis,
      then: Arbitrary.Constant("commit" as const),
      next: objectOf({
        after: delayMillis,
        then: oneOfValues(
          ...(claimsNoEffectAfter(contract, "Refused") ? [] : (["refuse"] as const)),
          ...(claimsNoEffectAfter(contract, "Broken") ? [] : (["fail"] as const)),
          ...(handlerKind === "promise" && claimsNoEffectAfter(contract, "Error")
            ? []
            : (["die", "interrupt"] as const)),
          "never"
        )
      })
    }),
    objectOf({ after: delayMillis, then: oneOfValues("refuse", "fail", "die", "interrupt", "never") })
  )

/** A tool that marks its commits. Its handler may end in any way, because that says nothing about its effects. */
const stepsThroughGate = (contract: Contract.Contract, handlerKind: HandlerKind): Arbitrary.Arbitrary<Step> => {
  const stepAtGate = presentOnceIn(2, stepsAtGate(contract, handlerKind))
  const gateThen = (next: Arbitrary.Arbitrary<Step | undefined>): Arbitrary.Arbitrary<Step> =>
    objectOf({
      after: delayMillis,
      then: Arbitrary.Constant("gate" as const),
      does: stepAtGate,
      timeout: presentOnceIn(8, tensUpTo(30)),
      next
    })
  const endingStep = objectOf({ after: delayMillis, then: endings, value: answerValues })
  const finalGate = gateThen(presentOnceIn(2, endingStep))
  const parallelGates = objectOf({
    after: delayMillis,
    then: Arbitrary.Constant("beside" as const),
    does: finalGate,
    next: finalGate
  })
  const detachedGate = objectOf({
    after: delayMillis,
    then: Arbitrary.Constant("detach" as const),
    does: finalGate,
    next: presentOnceIn(2, endingStep)
  })
  return secondOnceIn<Step>(6, oneOf<Step>(finalGate, gateThen(finalGate)), oneOf<Step>(parallelGates, detachedGate))
}

type Step = NonNullable<Zoo.Behaviour["next"]>

const firstSteps = (
  contract: Contract.Contract,
  handlerKind: HandlerKind,
  abortClaimsNoEffect: boolean
): Arbitrary.Arbitrary<Zoo.Behaviour> => {
  const stepWithoutEffect = objectOf({ after: delayMillis, then: endings, value: answerValues })
  if (contract.effect === "none") return stepWithoutEffect
  const acting = hasGate(contract)
    ? stepsThroughGate(contract, handlerKind)
    : stepsWithoutGate(contract, handlerKind, abortClaimsNoEffect)
  return oneOf<Zoo.Behaviour>(stepWithoutEffect, acting, acting)
}

/** How effects are undone, and what a probe says about those in doubt. */
const undoAndProbeFields = (contract: Contract.Contract) => ({
  undo:
    contract.effect !== "none" && ContractRules.canUndo(contract)
      ? presentOnceIn(
          3,
          objectOf({ after: delayMillis, then: oneOfValues("end", "end", "fail", "die", "never", "deaf") })
        )
      : Arbitrary.Constant(undefined),
  probe:
    contract.effect !== "none" && (hasGate(contract) || contract.probe !== undefined)
      ? presentOnceIn(4, objectOf({ after: delayMillis, then: oneOfValues("tell", "tell", "fail", "die", "never") }))
      : Arbitrary.Constant(undefined)
})

/** The behaviour of one attempt under a contract. */
export const honestBehaviours = (
  contract: Contract.Contract,
  handlerKind: HandlerKind
): Arbitrary.Arbitrary<Zoo.Behaviour> => {
  const usesGate = hasGate(contract)
  const abortClaimsNoEffect = !usesGate && handlerKind === "promise" && claimsNoEffectAfter(contract, "Error")
  const onStop = oneOfValues(
    "end",
    ...(claimsNoEffectAfter(contract, "Broken") ? [] : (["fail"] as const)),
    "die",
    "never",
    ...(handlerKind === "promise" ? (["answer"] as const) : []),
    ...(usesGate
      ? (["gate"] as const)
      : contract.effect !== "none" && !abortClaimsNoEffect
        ? (["commit"] as const)
        : [])
  )
  return Arbitrary.map(
    Arbitrary.all([
      firstSteps(contract, handlerKind, abortClaimsNoEffect),
      objectOf({
        deaf: presentOnceIn(5, Arbitrary.Constant(true)),
        onStop: presentOnceIn(3, objectOf({ after: delayMillis, then: onStop })),
        cleanup:
          handlerKind === "promise"
            ? Arbitrary.Constant(undefined)
            : presentOnceIn(
                5,
                objectOf({
                  after: delayMillis,
                  then: oneOfValues("end", "end", "die", "never", ...(usesGate ? (["gate"] as const) : []))
                })
              ),
        ...undoAndProbeFields(contract)
      })
    ]),
    // If the contract says that nothing happened after an abort, an abort between the commit and the answer
    // would make it a lie. So such a tool ignores its cancel signal.
    ([firstStep, attemptSettings]): Zoo.Behaviour =>
      abortClaimsNoEffect && firstStep.then === "commit"
        ? { ...firstStep, ...attemptSettings, deaf: true }
        : { ...firstStep, ...attemptSettings }
  )
}

/** One behaviour for all attempts, or one for each. */
export const honestScripts = (
  contract: Contract.Contract,
  handlerKind: HandlerKind,
  canRetry: boolean
): Arbitrary.Arbitrary<Zoo.Script> => {
  const oneBehaviour = honestBehaviours(contract, handlerKind)
  if (!canRetry) return oneBehaviour
  return oneOf<Zoo.Script>(
    oneBehaviour,
    Arbitrary.map(Arbitrary.array(oneBehaviour, { minLength: 1, maxLength: 3 }), (all) => ({ attempts: all as never }))
  )
}
