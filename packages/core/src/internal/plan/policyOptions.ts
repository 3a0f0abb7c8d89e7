/** Warns of the options that a policy lacks, and says where they belong. Programs that pass them have always run. */
import { warnOnce } from "../data/mistakes.ts"
import { findLostSafeguard } from "../data/options/unknownOptions.ts"
import { callOptionNames, runOptionNames } from "./optionNames.ts"

const findPlace = (key: string): string | undefined => {
  if (runOptionNames.includes(key)) return "Fanout.run"
  return callOptionNames.includes(key) ? "Plan.call" : undefined
}

export const warnOfPolicyOptions = (where: string, options: unknown, known: ReadonlyArray<string> = []): void => {
  // `map` passes an index
  if (typeof options !== "object" || options === null) return
  for (const [key, value] of Object.entries(options)) {
    if (value === undefined || known.includes(key)) continue
    const place = findPlace(key)
    const message =
      place === undefined
        ? findLostSafeguard(where, { [key]: value }, known)?.message
        : `${where} has no option ${key}, so it is ignored: ${key} is an option of ${place}`
    if (message !== undefined) warnOnce(message)
  }
}
