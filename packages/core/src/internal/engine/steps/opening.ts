/**
 * Builds the opening of a run: the settings that a replay must take from the log, because a deploy may have changed
 * them since. If a call needed an approval in the first process, for example, it still needs one in the second.
 *
 * The log stores these fields under their names and in this order, so neither may change. That is why some names are
 * older than the words we use now. `Opening` in `plan/node.ts` documents each field.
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
import { CurrentAtomic } from "../undo/state/enclosing.ts"
import { findCompositeCaller } from "../children/composite.ts"
import { judgeLateWorkSupport } from "../inbox/lateWork.ts"
import { type RunRequest, RunContext } from "../state/runContext.ts"
import { chooseRenewedKeys } from "../children/renewedKeys.ts"
import { findMcpServerToQueueFor } from "../agents/state/turn.ts"

export const buildOpening = (
  identity: Identity,
  compiled: CompiledPlan,
  context: RunContext,
  request: RunRequest
): Opening => {
  const { caller, engine } = request
  // `place` is the run's key in the log. `keys` and `questionIds` are the prefixes of its idempotency keys and of the
  // ids of its questions.
  const { id, keys, place, questionIds } = identity
  const { epoch, isLimited, limits, ownAccount, outermostPlace } = context
  const { budget, concurrency, drain, timeout, undo } = limits
  // a retry of the caller needs new keys for the writes that were undone
  const renewedIdempotencyKeys = caller && chooseRenewedKeys(caller, identity, compiled)
  const approvals = approvalsOf(compiled, context)
  const names = { id, place, keys, questionIds, top: outermostPlace, epoch }
  // `rules` is the version of the engine's behaviour, under which the run will replay. `isShared` is the stored name of
  // `isLimited`: a budget, a limit on retries or a permit can hold back one of the calls.
  const settings = { rules: currentRules, drain, undo, timeout, concurrency, approvals, isShared: isLimited }
  const startOrder = startOrderOf(compiled, context, approvals)
  const enclosureFields = enclosureFieldsOf(compiled, context, request)
  const withoutBudget = {
    ...names,
    ...settings,
    ...(renewedIdempotencyKeys && { renewed: renewedIdempotencyKeys }),
    ...startOrder,
    ...enclosureFields
  }
  // only its handler knows the costs of a child run's tools, so the log must keep what it has reserved
  const isInCallersBudget = engine.job !== undefined && caller?.live.context.account !== undefined
  const opening = isInCallersBudget
    ? { ...withoutBudget, reserved: listEssentialReservations(compiled) }
    : withoutBudget
  return budget === undefined ? opening : { ...opening, budget: [...budget], budgetSince: ownAccount!.openedAt }
}

/** The prompt for each call that needs an approval, by the index of the call. */
const approvalsOf = (compiled: CompiledPlan, context: RunContext): Opening["approvals"] => {
  const { approval } = context
  const approvals = new Map<number, string>()
  if (approval === undefined && compiled.oneCallOfEachKind.every(({ tool }) => tool.approval === undefined))
    return approvals
  for (const spec of compiled.calls()) {
    const prompt = requiredApprovalPrompt(spec, context)
    if (prompt !== undefined) approvals.set(spec.index, prompt)
  }
  return approvals
}

/**
 * The fields that make calls wait for each other.
 *
 * - `lines`: for each resource, the calls that must use it in the order of the plan.
 * - `ruled`: the calls that `authorize` judges ahead of time, because an "ask" would hold other calls back.
 * - `approveFirst`: no write starts while an approval is undecided.
 */
const startOrderOf = (
  compiled: CompiledPlan,
  context: RunContext,
  approvals: Opening["approvals"]
): Pick<Opening, "lines" | "ruled" | "approveFirst"> => {
  const { approveFirst } = context
  const callsWithRules = context.mayNeedAuthorization
    ? compiled.calls().filter((spec) => context.authorization.hasRuleFor(spec))
    : []
  // an approver may edit the parameters of a call, which can move it to another resource
  const mayChangeResource = approvals.size + callsWithRules.length > 0
  const resourceQueues = findResourceQueues(compiled, context, mayChangeResource)
  const storesCallsWithRules = (approveFirst || resourceQueues !== undefined) && callsWithRules.length > 0
  return {
    ...(resourceQueues && { lines: resourceQueues }),
    ...(storesCallsWithRules && {
      ruled: Object.fromEntries(callsWithRules.map(({ index }) => [index, true as const]))
    }),
    ...(approveFirst && { approveFirst })
  }
}

/** Calls that name one resource form a queue. So do a model's writes to one MCP server, which may lose parallel edits. */
const findResourceQueues = (
  compiled: CompiledPlan,
  context: RunContext,
  mayChangeResource: boolean
): Opening["lines"] => {
  const { turn } = context
  const isTurnOfModel = turn !== undefined
  if (!isTurnOfModel && compiled.oneCallOfEachKind.every(({ terms }) => terms.resource === undefined)) return undefined
  return resourceQueuesOf(
    compiled,
    (resource) => context.admission.hasLimitOn(resource),
    mayChangeResource,
    turn && ((spec) => findMcpServerToQueueFor(turn, spec))
  )
}

/** The fields that tell what encloses the run: a session, a step or an atomic scope. */
const enclosureFieldsOf = (
  compiled: CompiledPlan,
  context: RunContext,
  request: RunRequest
): Pick<Opening, "session" | "pause" | "isStep" | "isAtomic" | "final" | "reach" | "topic"> => {
  const { caller, engine, fiber, options, placement } = request
  // present if the whole plan is one call
  const onlyCall = compiled.callAt(0)
  const isStep = caller && findCompositeCaller(caller) && onlyCall?.node.options.isStep
  const scope = fiber.getRef(CurrentAtomic) === undefined ? undefined : enclosingAtomicScope(fiber)
  // once the final call of an atomic scope may have happened, the scope's earlier writes must stay
  const writesBeforeFinal = options.final === true ? scope && listWritesBeforeFinalCall(scope) : undefined
  const isInCallOrJob = caller !== undefined || engine.job !== undefined
  // the log omits the field unless it is true
  const isAtomic = isInCallOrJob && scope !== undefined ? (true as const) : undefined
  // whether the inbox's worker could probe or undo these calls later, with the application's own tools and services
  const lateWorkSupport = engine.job && judgeLateWorkSupport(request, compiled, context.services)
  const { pause: sleepMillis, session } = placement ?? {}
  // lets a replay notice that two agents in one handler have swapped places
  const agentInputDigest = onlyCall && agentInputDigestOf(onlyCall.tool)
  return omitUndefined({
    session,
    pause: sleepMillis,
    isStep,
    isAtomic,
    final: writesBeforeFinal,
    reach: lateWorkSupport,
    topic: agentInputDigest
  })
}
