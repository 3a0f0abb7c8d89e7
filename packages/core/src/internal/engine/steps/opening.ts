/**
 * Builds the opening of a run. The log stores these fields under their names, and in this order.
 */
import { listEssentialReservations } from "../../admission/admission.ts"
import { omitUndefined } from "../../data/json/json.ts"
import { currentRules } from "../../data/formats/rulesVersion.ts"
import type { CompiledPlan, Identity, Opening } from "../../plan/node.ts"
import { requiredApprovalPrompt } from "../../run/approvalRule.ts"
import { resourceQueuesOf } from "../../run/resourceQueues.ts"
import { agentInputDigestOf } from "../../tool/roles.ts"
import { enclosingAtomicScope } from "../undo/atomic.ts"
import { listWritesBeforeFinalCall } from "../undo/final.ts"
import { findCompositeCaller } from "../children/composite.ts"
import { judgeLateWorkSupport } from "../inbox/lateWork.ts"
import { type RunRequest, RunContext } from "../state/runContext.ts"
import { chooseRenewedKeys } from "../children/renewedKeys.ts"
import { findOrderingServer } from "../agents/state/turn.ts"

export const buildOpening = (
  identity: Identity,
  compiled: CompiledPlan,
  context: RunContext,
  request: RunRequest
): Opening => {
  const { caller, engine } = request
  const { id, keys, place, questionIds } = identity
  const { epoch, isLimited: needsSessionPermits, limits, ownAccount, outermostPlace } = context
  const { budget, concurrency, drain, timeout, undo } = limits
  const renewedIdempotencyKeys = caller && chooseRenewedKeys(caller, identity, compiled)
  const approvals = approvalsOf(compiled, context)
  const names = { id, place, keys, questionIds, top: outermostPlace, epoch }
  const settings = { rules: currentRules, drain, undo, timeout, concurrency, approvals, isShared: needsSessionPermits }
  const startOrder = startOrderOf(compiled, context, approvals)
  const surroundings = surroundingsOf(compiled, context, request)
  const withoutBudget = {
    ...names,
    ...settings,
    ...(renewedIdempotencyKeys && { renewed: renewedIdempotencyKeys }),
    ...startOrder,
    ...surroundings
  }
  const isInBudget = engine.job !== undefined && caller?.live.context.account !== undefined
  const opening = isInBudget ? { ...withoutBudget, reserved: listEssentialReservations(compiled) } : withoutBudget
  return budget === undefined ? opening : { ...opening, budget: [...budget], budgetSince: ownAccount!.openedAt }
}

const approvalsOf = (compiled: CompiledPlan, context: RunContext): Opening["approvals"] => {
  const { approval } = context
  const approvals = new Map<number, string>()
  if (approval === undefined && compiled.representativeCalls.every(({ tool }) => tool.approval === undefined))
    return approvals
  for (const spec of compiled.calls()) {
    const prompt = requiredApprovalPrompt(spec, context)
    if (prompt !== undefined) approvals.set(spec.index, prompt)
  }
  return approvals
}

/** The fields that make calls wait for each other: queues for a resource, and approvals that come first. */
const startOrderOf = (
  compiled: CompiledPlan,
  context: RunContext,
  approvals: Opening["approvals"]
): Pick<Opening, "lines" | "ruled" | "approveFirst"> => {
  const { approveFirst } = context
  const callsWithRules = context.authorization.mayNeedVerdict
    ? compiled.calls().filter((spec) => context.authorization.hasRuleFor(spec))
    : []
  const resourceQueues = resourceQueuesOf(
    compiled,
    (resource) => context.admission.hasLimitOn(resource),
    approvals.size + callsWithRules.length > 0,
    context.turn && ((spec) => findOrderingServer(context.turn, spec))
  )
  const storesCallsWithRules = (approveFirst || resourceQueues !== undefined) && callsWithRules.length > 0
  return {
    ...(resourceQueues && { lines: resourceQueues }),
    ...(storesCallsWithRules && {
      ruled: Object.fromEntries(callsWithRules.map(({ index }) => [index, true as const]))
    }),
    ...(approveFirst && { approveFirst })
  }
}

/** The fields that tell what encloses the run: a session, a step or an atomic scope. */
const surroundingsOf = (
  compiled: CompiledPlan,
  context: RunContext,
  request: RunRequest
): Pick<Opening, "session" | "pause" | "isStep" | "isAtomic" | "final" | "reach" | "topic"> => {
  const { caller, engine, fiber, options, placement } = request
  const loneCall = compiled.callAt(0)
  const isStep = findCompositeCaller(caller) && loneCall?.node.options.isStep
  const scope = enclosingAtomicScope(fiber)
  const writesBeforeFinal = options.final === true ? scope && listWritesBeforeFinalCall(scope) : undefined
  const isInCallOrJob = caller !== undefined || engine.job !== undefined
  // the log omits the field unless it is true
  const isAtomic = isInCallOrJob && scope !== undefined ? (true as const) : undefined
  const lateWorkSupport = judgeLateWorkSupport(request, compiled, context.services)
  const { pause, session } = placement ?? {}
  const agentInputDigest = loneCall && agentInputDigestOf(loneCall.tool)
  return omitUndefined({
    session,
    pause,
    isStep,
    isAtomic,
    final: writesBeforeFinal,
    reach: lateWorkSupport,
    topic: agentInputDigest
  })
}
