/**
 * Refuses the options that a policy would ignore, and says where they belong.
 */
import { checkOptionNames } from "../data/options/unknownOptions.ts"
import { callOptionNames, runOptionNames } from "./optionNames.ts"

const findFunctionWithOption = (key: string): string | undefined => {
  if (runOptionNames.includes(key)) return "Fanout.run"
  return callOptionNames.includes(key) ? "Plan.call" : undefined
}

export const checkPolicyOptions = (
  policyName: string,
  options: unknown,
  knownNames: ReadonlyArray<string> = []
): void => {
  // A policy that is used as the callback of `Array.map` gets an index in place of its options.
  if (typeof options !== "object" || options === null) return
  for (const [key, value] of Object.entries(options)) {
    const rightFunction = value === undefined ? undefined : findFunctionWithOption(key)
    if (rightFunction !== undefined)
      throw new TypeError(`${policyName} has no option ${key}: ${key} is an option of ${rightFunction}`)
  }
  checkOptionNames(policyName, options, knownNames)
}
