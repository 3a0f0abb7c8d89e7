/**
 * Lists the writes in flight (`WriteInFlight`), and keeps later writes from overtaking them.
 *
 * - **A stop never waits**, and neither does a read or a retry.
 * - **A later write of the session waits**, unless the two are known to be independent.
 * - **Nothing waits twice.** A replay takes starts, undos and probes' answers from the log.
 *
 * `undo/awaitLanding.ts` delays an undo, and `writes/secondProbe.ts` a probe's "no".
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Result from "effect/Result"
import * as Contract from "../../../Contract.ts"
import * as ContractRules from "../../data/contractRules.ts"
import { canonicalParamsOf, landsWithinMillisOf, type Write } from "../../duplicates/writes.ts"
import type { CallSpec } from "../../plan/node.ts"
import { isDeclaredWrite, listLostKeys } from "../../run/fate.ts"
import { evaluateIdentity } from "../../tool/identity.ts"
import { mcpInfoOf } from "../../tool/mcpInfo.ts"
import { isOnce } from "../../tool/once.ts"
import { isShellCommand } from "../../tool/processes.ts"
import { underlyingToolOf } from "../../tool/roles.ts"
import { findMcpServerToQueueFor, mayWrite } from "../agents/state/turn.ts"
import {
  type CallPosition,
  InFlight,
  type WriteInFlight,
  markRequestLanded,
  type WriteTarget
} from "../state/inFlight.ts"
import type { Engine, LiveRun } from "../state/liveRun.ts"
import type { RunContext } from "../state/runContext.ts"
import { nowOf, sleepOn, whileDelayed } from "./delays.ts"
import { cleansUpAfterStop } from "./waiting.ts"

/** The turns of an adapter's conversation have no session. Their set of left-behind writes stands for the conversation. */
const inFlightByConversation = new WeakMap<object, InFlight>()

const listsOf = ({ inFlight, watch }: RunContext): ReadonlyArray<InFlight> => {
  const conversation = watch?.rootWatcher.memory.leftBehindWrites
  if (conversation === undefined) return [inFlight]
  if (!inFlightByConversation.has(conversation)) inFlightByConversation.set(conversation, new InFlight())
  return [inFlight, inFlightByConversation.get(conversation)!]
}

export const listInFlight = (context: RunContext, engine: Engine): ReadonlyArray<WriteInFlight> =>
  listsOf(context).flatMap((list) => list.list(nowOf(engine)))

/** A composite tool or a step sends no request itself, and its calls are checked one by one. */
const isOwnWrite = (spec: CallSpec): boolean =>
  mayWrite(spec) && spec.contract.composite !== true && spec.node.options.isStep !== true

const pathOf = ({ caller, run }: LiveRun, { index }: CallSpec): ReadonlyArray<CallPosition> => [
  ...(caller === undefined ? [] : pathOf(caller.live, caller.callingAttempt.spec)),
  [run.id, index]
]

const targetOf = (live: LiveRun, spec: CallSpec): WriteTarget => {
  const isClaimed = isOnce(spec.contract)
  const isDeclared = isDeclaredWrite(spec.contract)
  // a tool without a contract may be a search that a model tries again
  const mayRepeat = isClaimed || !isDeclared || ContractRules.mayRepeat(spec.contract, /* acted */ true)
  const user = live.engine.job?.lateWork.writeIndex.user
  return {
    tool: spec.tool.name,
    repeatableParams: mayRepeat && !spec.node.inline ? canonicalParamsOf(spec) : undefined,
    onceIdentity: isClaimed ? Result.getOrUndefined(evaluateIdentity(spec.tool, spec, user)) : undefined,
    resource: spec.terms.resource,
    server: mcpInfoOf(underlyingToolOf(spec.tool))?.server,
    isDeclared,
    path: pathOf(live, spec)
  }
}

// ---- what is in flight

/** `landsAt` is in milliseconds since 1970. By default, the answer was lost just now. */
export const markInFlight = (
  live: LiveRun,
  spec: CallSpec,
  key: string,
  landsAt = nowOf(live.engine) + landsWithinMillisOf(spec.contract, live.context.services)
): WriteInFlight | undefined => {
  if (!isOwnWrite(spec)) return undefined
  const request = { ...targetOf(live, spec), key, landsAt, landed: Deferred.makeUnsafe<void>() }
  // a shell command has ended with its processes
  if (isShellCommand(spec.contract)) markRequestLanded(request)
  for (const list of listsOf(live.context)) list.add(request, nowOf(live.engine))
  return request
}

/** Call this once a probe has settled the write, or its service has answered a repetition under its key. */
export const markLanded = (context: RunContext, engine: Engine, key: string): void => {
  for (const request of listInFlight(context, engine)) if (request.key === key) markRequestLanded(request)
}

/** When a stored request lands, unless it has. A time far ahead of this clock, such as a test's, says nothing. */
const storedLandingTime = (lostAt: number, landsWithinMillis: number, now: number): number | undefined =>
  Math.abs(now - lostAt) < landsWithinMillis ? lostAt + landsWithinMillis : undefined

/** Lists the writes of a stored run whose answers an earlier process has lost. Recovery adds those of its orphans. */
export const restoreInFlight = (live: LiveRun): void => {
  const now = nowOf(live.engine)
  for (const call of live.run.calls.values()) {
    const { history, spec } = call
    if (history.endedAt === undefined) continue
    const millis = landsWithinMillisOf(spec.contract, live.context.services)
    const landsAt = storedLandingTime(history.endedAt, millis, now)
    if (landsAt === undefined) continue
    for (const key of listLostKeys(call))
      if (!live.context.inFlight.isOrWasListed(key)) markInFlight(live, spec, key, Math.min(landsAt, now + millis))
  }
}

/**
 * The lost writes of a conversation that has moved here. Their runs are not replayed, and the log has neither their
 * `landsWithin` nor their server. So we assume those of the later write if the tool is the same, and the worst otherwise.
 */
const listLostElsewhere = (
  context: RunContext,
  engine: Engine,
  spec: CallSpec,
  later: WriteTarget
): ReadonlyArray<WriteInFlight> => {
  if (context.watch?.rootWatcher.settings.hasGuessedWrites === true) return []
  const lists = listsOf(context)
  const asRequest = ({ contract, isKnownToWrite, lost, params, tool }: Write): WriteInFlight | ReadonlyArray<never> => {
    const { at, key } = lost!
    // the log does not mark a shell command, but such commands share their contract
    const isCommand = isShellCommand(spec.contract) && Equal.equals(contract, Contract.toData(spec.contract))
    const hasSentRequest = !isCommand && (tool === later.tool || isKnownToWrite)
    if (!hasSentRequest || contract.composite === true) return []
    const millis = landsWithinMillisOf(tool === later.tool ? spec.contract : undefined, context.services)
    // a timer may elapse a millisecond early, and the write must not wait again
    const landsAt = storedLandingTime(at, millis, nowOf(engine) + 1)
    if (landsAt === undefined || lists.some((list) => list.isOrWasListed(key))) return []
    const resource = contract.resource === "custom" ? undefined : contract.resource
    const target = { tool, repeatableParams: params, resource, server: later.server, isDeclared: isKnownToWrite }
    return { ...target, path: [], key, landsAt, landed: Deferred.makeUnsafe() }
  }
  return [...(context.watch?.rootWatcher.memory.lostWrites.values() ?? [])].flatMap(asRequest)
}

// ---- later writes

/** Whether the two calls run side by side in one plan, which promises no order between them. */
const areParallel = (live: LiveRun | undefined, path: ReadonlyArray<CallPosition>, other: WriteInFlight): boolean => {
  if (live === undefined) return false
  const [runId, index] = path.at(-1)!
  const sibling = other.path.find(([otherRunId]) => otherRunId === runId)
  if (sibling === undefined) return areParallel(live.caller?.live, path.slice(0, -1), other)
  const isOrderedByAgent = findMcpServerToQueueFor(live.context.turn, live.run.calls.at(index).spec) !== undefined
  return sibling[1] !== index && live.run.opening.concurrency > 1 && !isOrderedByAgent
}

const mustFollow = (live: LiveRun, write: WriteTarget, earlier: WriteInFlight): boolean => {
  const isSameTool = write.tool === earlier.tool
  if (isSameTool && write.repeatableParams !== undefined && write.repeatableParams === earlier.repeatableParams)
    return false
  if (isSameTool && write.onceIdentity !== undefined && write.onceIdentity === earlier.onceIdentity) return false
  if (write.resource !== undefined && earlier.resource !== undefined) return write.resource === earlier.resource
  if (write.server !== earlier.server || areParallel(live, write.path, earlier)) return false
  return isSameTool || write.server !== undefined || (write.isDeclared && earlier.isDeclared)
}

const isInCleanupAfterStop = (live: LiveRun): boolean =>
  cleansUpAfterStop(live) || (live.caller !== undefined && isInCleanupAfterStop(live.caller.live))

/** The writes in flight that this call must not overtake. */
export const listWritesAhead = (live: LiveRun, spec: CallSpec): ReadonlyArray<WriteInFlight> => {
  const { context, engine } = live
  const { inFlight, watch } = context
  if ((inFlight.isEmpty && watch === undefined) || !isOwnWrite(spec)) return []
  // such a call only starts other work
  if (spec.contract === watch?.rootWatcher.settings.ignoredContract) return []
  const requests = listInFlight(context, engine)
  // a release that waited for `landsWithin` would miss its drain, and never happen
  if (isInCleanupAfterStop(live)) return []
  if (requests.length === 0 && !watch?.rootWatcher.memory.lostWrites.size) return requests
  const write = targetOf(live, spec)
  return [...requests, ...listLostElsewhere(context, engine, spec, write)].filter((request) =>
    mustFollow(live, write, request)
  )
}

export const findLastToLand = (requests: ReadonlyArray<WriteInFlight>): WriteInFlight =>
  requests.reduce((last, request) => (request.landsAt > last.landsAt ? request : last))

export const awaitLanding = (engine: Engine, requests: ReadonlyArray<WriteInFlight>): Effect.Effect<void> =>
  Effect.forEach(
    requests,
    (request) => {
      const millis = request.landsAt - nowOf(engine)
      if (millis <= 0) return Effect.void
      // a timer may elapse a millisecond early, so the request is marked
      const elapsed = Effect.map(sleepOn(engine, millis), () => markRequestLanded(request))
      return Effect.raceFirst(Deferred.await(request.landed), elapsed)
    },
    { discard: true }
  )

/** A cleanup waits only until the stop of its caller, whose drain it would miss otherwise. */
const endAtStopOfCleanup = ({ caller, isCleanup }: LiveRun, wait: Effect.Effect<void>): Effect.Effect<void> => {
  if (caller === undefined) return wait
  if (!isCleanup) return endAtStopOfCleanup(caller.live, wait)
  const stopped = Effect.callback<void>((resume) =>
    Effect.sync(caller.callingAttempt.signal.onStop(() => resume(Effect.void)))
  )
  return endAtStopOfCleanup(caller.live, Effect.raceFirst(wait, stopped))
}

/** Waits once: a write that is lost meanwhile was running beside this call. Returns `undefined` if nothing is ahead. */
export const awaitWritesAhead = (live: LiveRun, spec: CallSpec): Effect.Effect<void> | undefined => {
  const ahead = listWritesAhead(live, spec)
  if (ahead.length === 0) return undefined
  const { key, landsAt, tool } = findLastToLand(ahead)
  const wait = endAtStopOfCleanup(live, awaitLanding(live.engine, ahead))
  return whileDelayed(live, spec, { before: "start", key, tool, until: landsAt }, wait)
}
