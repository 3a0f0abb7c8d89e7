/**
 * The checks that can refuse a whole plan, in the order in which `prepare.ts` calls them. Each adds what it finds to
 * `faults`, with a JSON pointer to the place, so that one `PlanError` lists several mistakes. Nothing here starts or
 * reserves anything.
 *
 * A *composite tool* is one whose handler runs fan-outs of other tools, which it must list. `caller` is the attempt
 * whose handler asks for the run, and `placement` is present if a session or a job asks.
 */
import { PlanError } from "../../../PlanError.ts"
import { compile } from "../../plan/compile.ts"
import { Faults } from "../../plan/faults.ts"
import { checkRunLimits, type RunOptions, type Limits } from "../../plan/limits.ts"
import type { CallSpec, CompiledPlan, Node, Opening } from "../../plan/node.ts"
import { checkSharedKeys } from "../../plan/sharedKeys.ts"
import { runOptionNames } from "../../plan/optionNames.ts"
import { type Permits, checkPermitLimits } from "../../plan/permits.ts"
import { findSuspectOption } from "../../tool/build.ts"
import { listNestedTools } from "../../tool/composite.ts"
import { toolRoleOf } from "../../tool/roles.ts"
import { enclosingAtomicScope, checkUndoable } from "../undo/atomic.ts"
import { checkFinalCall } from "../undo/final.ts"
import { CurrentAtomic } from "../undo/state/enclosing.ts"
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
  const composite = caller && findCompositeCaller(caller)
  // A stored sleep inherits no limits. Under a `drain` of 0, it could be left behind, and no journal would show why.
  const isStoredSleep = placement?.pause !== undefined
  const inheritsLimits = composite !== undefined && !isStoredSleep
  const limits = checkRunLimits(inheritsLimits ? withInheritedLimits(options, composite) : options, faults)
  const compiled = compileForCaller(composite, plan, pathPrefixOf(request), faults)
  const atomicScope = fiber.getRef(CurrentAtomic) === undefined ? undefined : enclosingAtomicScope(fiber)
  if (compiled !== undefined) {
    // In a `Fanout.atomic`, every write needs an undo, except for the last call, which is marked as `final`. A child
    // run may be inside one through its caller.
    if (options.final === true) checkFinalCall(compiled, atomicScope, caller, faults)
    else if (atomicScope !== undefined || caller !== undefined) checkUndoable(compiled, atomicScope, caller, faults)
  }
  const permits = checkOwnPermits(options, compiled, caller !== undefined, faults)
  if (compiled === undefined || faults.all.length > 0) return undefined
  return { compiled, limits, permits, composite, atomicScope }
}

/**
 * The calls of a child run have paths such as `/book/pay`, where `/book` is their caller. A plan's only call has the
 * path `/`.
 */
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
  if (compiled === undefined || composite === undefined) return compiled
  // a stored plan that is only being given up may name tools that a deploy has since removed from the list
  if (abandonedPlans.has(plan)) return compiled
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
  const calls = compiled?.oneCallOfEachKind ?? []
  const tools = calls.map(({ tool }) => tool)
  const nestedTools = listNestedTools([...new Set(tools)])
  // `terms` holds the settings that apply to one call; for a nested tool, we know only its contract
  const resources = [
    ...calls.map(({ terms }) => terms.resource),
    ...nestedTools.map(({ contract }) => contract.resource)
  ]
  // a limit must name a tool or a resource of the plan, but a resource that a function computes may have any name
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
  const { engine, options, placement } = request
  // a job's log would not see the rollback of an SQL transaction around the run
  const transactionProblem = engine.job === undefined ? undefined : findTransactionFault(request, compiled)
  if (transactionProblem !== undefined) return [{ pointer: "/plan", _tag: "Misplaced", message: transactionProblem }]
  faults.checkOptionNames("a fan-out", options, runOptionNames)
  // a safety option that was given to the session by mistake would silently protect nothing
  for (const { key, message } of placement?.sharedSafeguards ?? [])
    if (Reflect.get(options, key) === undefined && compiled.oneCallOfEachKind.some(callsApplicationTool))
      faults.add(`/${key}`, "BadSetting", message)
  return faults.all
}

/** Only Toolscope's own tools, such as the request to a model, have a role. */
const callsApplicationTool = ({ tool }: CallSpec): boolean => toolRoleOf(tool) === undefined

/** Checks the calls of a new run against the approvals and the log that it will have. */
export const checkNewCalls = (
  { engine }: RunRequest,
  compiled: CompiledPlan,
  opening: Opening,
  context: RunContext,
  faults: Faults
): void => {
  const calls = compiled.oneCallOfEachKind
  if (calls.some(hasSuspectOption)) checkUnenforcedFields(compiled, opening, context, faults)
  if (!calls.some(isWrite)) return
  // two different writes must not have one `idempotencyKey`
  checkSharedKeys(compiled, faults)
  // Refuse the whole plan if a call under `Contract.once` has no log in which to claim its identity. If a model made
  // the calls, only that call is refused later, so that the model still gets the other results.
  const isMadeByModel = conversationWatcherOf(context.watch) !== undefined
  if (!isMadeByModel) checkClaims(engine, compiled, context.services, faults)
}

/** Whether the tool has an unknown option that looks like a safeguard, such as `requiresConfirmation`. */
const hasSuspectOption = ({ tool }: CallSpec): boolean => findSuspectOption(tool) !== undefined

const isWrite = ({ contract }: CallSpec): boolean => contract.effect !== "none"
