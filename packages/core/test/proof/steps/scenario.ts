/**
 * Makes random code of atomic scopes and tools made of tools from a seed. All times are milliseconds.
 */
import { type Call, processesOf, type Processes, type Random, toolNames } from "../programs/scenario.ts"

/** `caught` ignores a failure of its code. `limited` interrupts its code after `millis`, and fails. */
export type Code =
  | { readonly kind: "run"; readonly plan: Shape }
  | { readonly kind: "fail" | "pause" | "step"; readonly millis: number }
  | { readonly kind: "scope" | "caught" | "limited"; readonly millis: number; readonly code: Code }
  | { readonly kind: "sequence" | "parallel" | "race"; readonly codes: readonly [Code, Code] }

export type Shape =
  | Call
  | { readonly kind: "composite" | "retriedComposite"; readonly code: Code }
  | {
      readonly kind: "all" | "atomic" | "firstSuccess" | "deadline"
      readonly millis: number
      readonly plans: readonly [Shape, Shape]
    }

export interface Scenario extends Processes {
  readonly code: Code
}

const callOf = (random: Random): Call => {
  const pause = () => random.pick([0, 0, 3, 10, 25])
  const tool = random.pick([...toolNames, "gate", "atStart", "keyed", "fails"] as const)
  return { kind: "call", tool, before: pause(), after: pause() }
}

const shapeOf = (random: Random, depth: number): Shape => {
  if (depth <= 0 || random.int(3) === 0) return callOf(random)
  const kind = random.pick([
    "composite",
    "composite",
    "composite",
    "retriedComposite",
    "all",
    "atomic",
    "firstSuccess",
    "deadline"
  ] as const)
  if (kind === "composite" || kind === "retriedComposite") return { kind, code: codeOf(random, depth) }
  return { kind, millis: random.pick([5, 15, 40]), plans: [shapeOf(random, depth - 1), shapeOf(random, depth - 1)] }
}

const codeOf = (random: Random, depth: number): Code => {
  const millis = random.pick([0, 3, 10, 25, 60])
  if (depth <= 0) {
    const kind = random.pick(["run", "run", "run", "run", "run", "fail", "pause", "step"] as const)
    return kind === "run" ? { kind, plan: callOf(random) } : { kind, millis }
  }
  const kind = random.pick([
    "run",
    "run",
    "scope",
    "scope",
    "scope",
    "caught",
    "limited",
    "sequence",
    "sequence",
    "parallel",
    "race"
  ] as const)
  const pair = () => [codeOf(random, depth - 1), codeOf(random, depth - 1)] as const
  switch (kind) {
    case "run":
      return { kind, plan: shapeOf(random, depth - 1) }
    case "scope":
      return { kind, millis, code: { kind: random.pick(["sequence", "sequence", "parallel"] as const), codes: pair() } }
    case "caught":
    case "limited":
      return { kind, millis, code: codeOf(random, depth - 1) }
    default:
      return { kind, codes: pair() }
  }
}

export const scenarioOf = (random: Random): Scenario => {
  const code = codeOf(random, 1 + random.int(3))
  const inHandler: Code = { kind: "run", plan: { kind: "composite", code } }
  return { code: random.pick([code, inHandler]), ...processesOf(random, random.pick([0, 1, 100])) }
}
