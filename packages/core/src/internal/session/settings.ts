/**
 * Checks the settings of a session, and fills in their defaults.
 */
import type * as Tool from "../../Tool.ts"
import { listLostSafeguards, type LostSafeguard } from "../data/options/unknownOptions.ts"
import { checkBudget } from "../plan/budgets.ts"
import { Faults, mustBe } from "../plan/faults.ts"
import { fanoutOptionNames } from "../plan/optionNames.ts"
import { type LimitableNames, type Permits, checkPermitLimits } from "../plan/permits.ts"
import { listNestedTools } from "../tool/composite.ts"
import type { Options } from "./types.ts"

export interface SessionSettings extends Permits {
  readonly budget: ReadonlyMap<string, number> | undefined
  /** The option `loop`. */
  readonly maxSameFailures: number
  readonly retryRatio: number | undefined
  /** The option `keep`. */
  readonly maxReports: number
  /** Safety options that were given to the session, although only a fan-out reads them. */
  readonly sharedSafeguards: ReadonlyArray<LostSafeguard>
  /** The limits for the journal, without those that do not apply. */
  readonly limits: { readonly [name: string]: unknown }
}

const optionNames = ["id", "budget", "limits", "tools", "loop", "retryRatio", "keep"] satisfies Array<keyof Options>

/** `parentHasPermits` says that a handler opens the session, and that its parent session has permits. */
export const checkSessionSettings = (options: Options, parentHasPermits: boolean, faults: Faults): SessionSettings => {
  const { keep = 100, limits = {}, loop = 3, retryRatio, tools } = options
  // Refuse a safety option that a session ignores, unless fan-outs know it: one object of options may serve both.
  const sharedSafeguards = listLostSafeguards("a session", options, optionNames)
  for (const { key, message } of sharedSafeguards)
    if (!fanoutOptionNames.includes(key)) faults.add(`/${key}`, "BadSetting", message)
  const permits = checkPermitLimits(limits, faults, tools && toolAndResourceNamesOf(tools))
  if (parentHasPermits && permits.permits !== undefined) {
    const message = "a session inside a handler uses the permits of its parent session: remove limits"
    faults.add("/limits", "BadSetting", message)
  }
  faults.checkIntegerOrInfinity("/loop", loop, 1)
  faults.checkIntegerOrInfinity("/keep", keep, 0)
  if (retryRatio !== undefined && !(retryRatio >= 0))
    faults.add("/retryRatio", "BadSetting", mustBe("retryRatio", "a number of at least 0", retryRatio))
  const budget = options.budget === undefined ? undefined : checkBudget(options.budget, faults)
  const { concurrency, resources, tools: toolLimits } = limits
  const limitsForJournal = {
    concurrency,
    tools: omitUnlimited(toolLimits),
    resources: omitUnlimited(resources),
    loop,
    retryRatio
  }
  return {
    ...permits,
    budget,
    maxSameFailures: loop,
    retryRatio,
    maxReports: keep,
    sharedSafeguards,
    limits: omitUnlimited(limitsForJournal) ?? {}
  }
}

const toolAndResourceNamesOf = (listed: ReadonlyArray<Tool.Any>): LimitableNames => {
  const tools = [...listed, ...listNestedTools(listed)]
  const resources = tools.flatMap(({ contract: { resource } }) => (resource === undefined ? [] : [resource]))
  return {
    isSession: true,
    tools: new Set(tools.map(({ name }) => name)),
    resources: resources.every((resource) => typeof resource === "string") ? new Set(resources) : undefined
  }
}

/** Returns the limits that apply, or `undefined` if there are none. */
const omitUnlimited = (limits: object = {}): { readonly [name: string]: unknown } | undefined => {
  const finiteEntries = Object.entries(limits).filter(([, value]) => value !== undefined && value !== Infinity)
  return finiteEntries.length === 0 ? undefined : Object.fromEntries(finiteEntries)
}
