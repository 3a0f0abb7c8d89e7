/** Where features check a request for a run, in the order of time. Nothing here starts or reserves anything. */
import { PlanError } from "../../../PlanError.ts"
import { compile } from "../../plan/compile.ts"
import { Faults } from "../../plan/faults.ts"
import { checkRunLimits, type RunOptions, type Limits } from "../../plan/limits.ts"
import type { CompiledPlan, Node, Opening } from "../../plan/node.ts"
import { checkSharedKeys } from "../../plan/sharedKeys.ts"
import { runOptionNames } from "../../plan/optionNames.ts"
import { type Permits, checkPermitLimits } from "../../plan/permits.ts"
import { listNestedTools } from "../../tool/composite.ts"
import { toolRoleOf } from "../../tool/roles.ts"
import { enclosingAtomicScope, checkUndoable } from "../undo/atomic.ts"
import { checkFinalCall } from "../undo/final.ts"
import {
  checkCompositeListsTools,
  findCompositeCaller,
  abandonedPlans,
  withInheritedLimits
} from "../children/composite.ts"
import { withListedLimits } from "../children/listedLimits.ts"
import type { Caller } from "../state/liveRun.ts"
import { type RunRequest, RunContext } from "../state/runContext.ts"
import { checkUnenforcedFields } from "../questions/ownFields.ts"
import { checkClaims } from "../duplicates/once/claimant.ts"
import { conversationWatcherOf } from "../../duplicates/watcher.ts"
import { findTransactionFault } from "../job/transactions.ts"

/** A plan without faults, and the settings under which it will run. */
export interface CheckedPlan {
  readonly compiled: CompiledPlan
  readonly limits: Limits
  readonly permits: Permits | undefined
  /** The attempt of the composite tool whose own code runs this plan. */
  readonly composite: Caller | undefined
  readonly atomicScope: ReturnType<typeof enclosingAtomicScope>
}

/** Compiles the plan and reads its options. Returns `undefined` if `faults` has any fault afterwards. */
export const checkPlan = (plan: Node, request: RunRequest, faults: Faults): CheckedPlan | undefined => {
  const { caller, fiber, options, placement } = request
  const composite = findCompositeCaller(caller)
  // under an inherited `drain` of 0, a pause could be left behind, and no journal would show why
  const limits = checkRunLimits(
    placement?.pause === undefined ? withInheritedLimits(options, composite) : options,
    faults
  )
  const compiled = compileForCaller(composite, plan, pathPrefixOf(request), faults)
  const atomicScope = enclosingAtomicScope(fiber)
  const checkInScope = options.final === true ? checkFinalCall : checkUndoable
  if (compiled !== undefined) checkInScope(compiled, atomicScope, caller, faults)
  const permits = checkOwnPermits(options, compiled, caller !== undefined, faults)
  if (compiled === undefined || faults.all.length > 0) return undefined
  return { compiled, limits, permits, composite, atomicScope }
}

/** The paths of a child run's calls begin with the path of their caller. */
const pathPrefixOf = ({ caller, placement }: RunRequest): string =>
  placement !== undefined || caller === undefined || caller.call === "/" ? "" : caller.call

/** Inside a composite tool, a plan may call only the tools that it lists, under the limits of that list. */
const compileForCaller = (
  composite: Caller | undefined,
  plan: Node,
  prefix: string,
  faults: Faults
): CompiledPlan | undefined => {
  const compiled = compile(plan, faults, prefix)
  if (compiled === undefined || composite === undefined || abandonedPlans.has(plan)) return compiled
  checkCompositeListsTools(compiled, composite, faults)
  const planWithLimits = withListedLimits(compiled, composite.callingAttempt.spec.tool.tools!)
  return planWithLimits === undefined ? compiled : compile(planWithLimits, faults, prefix)
}

/** The permits of a fan-out that has `limits` of its own. */
const checkOwnPermits = (
  { limits }: RunOptions,
  compiled: CompiledPlan | undefined,
  isChildRun: boolean,
  faults: Faults
): Permits | undefined => {
  if (limits === undefined) return undefined
  if (isChildRun) {
    const message = "a fan-out inside a handler uses the permits of the fan-out around it: remove limits"
    faults.add("/limits", "BadSetting", message)
    return undefined
  }
  const calls = compiled?.representativeCalls ?? []
  const tools = calls.map(({ tool }) => tool)
  const nestedTools = listNestedTools([...new Set(tools)])
  const resources = [
    ...calls.map(({ terms }) => terms.resource),
    ...nestedTools.map(({ contract }) => contract.resource)
  ]
  const names = {
    tools: new Set([...tools, ...nestedTools].map(({ name }) => name)),
    resources: resources.some((resource) => typeof resource === "function")
      ? undefined
      : new Set(resources.filter((resource) => typeof resource === "string"))
  }
  return checkPermitLimits(limits, faults, compiled && names)
}

/** Checks where a new run is requested, and the names of its options. A stored run replays even if these are wrong. */
export const checkNewRequest = (request: RunRequest, compiled: CompiledPlan, faults: Faults): PlanError["faults"] => {
  const { options, placement } = request
  const transactionProblem = findTransactionFault(request, compiled)
  if (transactionProblem !== undefined) return [{ pointer: "/plan", _tag: "Misplaced", message: transactionProblem }]
  faults.checkOptionNames("a fan-out", options, runOptionNames)
  for (const { key, message } of placement?.sharedSafeguards ?? [])
    if (
      Reflect.get(options, key) === undefined &&
      compiled.representativeCalls.some(({ tool }) => toolRoleOf(tool) === undefined)
    )
      faults.add(`/${key}`, "BadSetting", message)
  return faults.all
}

/** Checks the calls of a new run against the approvals and the log that it will have. */
export const checkNewCalls = (
  { engine }: RunRequest,
  compiled: CompiledPlan,
  opening: Opening,
  context: RunContext,
  faults: Faults
): void => {
  checkUnenforcedFields(compiled, opening, context, faults)
  checkSharedKeys(compiled, faults)
  // Refuse the whole plan if a call under `once` cannot claim its identity. If a model made the calls, only that call
  // is refused later, so that the model still gets the other results.
  if (conversationWatcherOf(context.watch) === undefined) checkClaims(engine, compiled, context.services, faults)
}
