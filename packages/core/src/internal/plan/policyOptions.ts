/**
 * Warns of options that a policy does not have, and says where they belong. They are not refused, so that existing code
 * that passes them keeps running.
 */
import { warnOnce } from "../data/mistakes.ts"
import { findLostSafeguard } from "../data/options/unknownOptions.ts"
import { callOptionNames, runOptionNames } from "./optionNames.ts"

const findFunctionWithOption = (key: string): string | undefined => {
  if (runOptionNames.includes(key)) return "Fanout.run"
  return callOptionNames.includes(key) ? "Plan.call" : undefined
}

export const warnOfPolicyOptions = (
  policyName: string,
  options: unknown,
  knownNames: ReadonlyArray<string> = []
): void => {
  // A policy that is used as the callback of `Array.map` gets an index in place of its options.
  if (typeof options !== "object" || options === null) return
  for (const [key, value] of Object.entries(options)) {
    if (value === undefined || knownNames.includes(key)) continue
    const rightFunction = findFunctionWithOption(key)
    const message =
      rightFunction === undefined
        ? findLostSafeguard(policyName, { [key]: value }, knownNames)?.message
        : `${policyName} has no option ${key}, so it is ignored: ${key} is an option of ${rightFunction}`
    if (message !== undefined) warnOnce(message)
  }
}
