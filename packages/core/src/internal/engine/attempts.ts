/**
 * The life of attempts in this process: start, stop, end, or the bound. Whether a call starts, stops or is tried again is for the decision core, the
 * contract and the retry schedule to say.
 *
 * No fiber is joined. Each one is watched by an observer, so nothing an attempt does can interrupt, fail or hold its caller.
 */
import * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import type { CallError } from "../../CallError.ts"
import * as Contract from "../../Contract.ts"
import type { LeftBehind } from "../../Quarantine.ts"
import { keyOf } from "../node.ts"
import { attemptEnded } from "../report/recorder.ts"
import { type AttemptEnd, ofExit } from "../run/ending.ts"
import type { EffectRefusal } from "../run/event.ts"
import { Attempt, suspension } from "./attempt.ts"
import { charge, endsOf, judge, refuse, undoByContract, withdrawAll, withdrawOpen } from "./ends.ts"
import { armKill, fork, outlived, stopChildren } from "./handler.ts"
import type { LiveRun } from "./live.ts"
import { undoLate } from "./undo.ts"
import { isWaiting, release, startTimeouts } from "./waiting.ts"

export const start = (live: LiveRun, index: number): void => {
  const { attempts, spec } = live.run.calls.get(index)!
  const { stopping } = live
  live.attempts[index] = undefined
  // somebody has asked for a stop since the tick was applied: the tick that applies it ends this call
  if (stopping !== undefined) return live.requestStop(stopping)
  if (live.engine.storage?.isHandingOver === true) return live.note({ type: "notBegun", node: index })
  // it may have waited for its approval
  live.waits.delete(index)
  const attempt = new Attempt(spec, attempts)
  live.attempts[index] = attempt
  const fiber = fork(live, attempt, answered)
  // an attempt that still waits for the store can be told to stop, too
  attempt.fiber ??= fiber
  const exit = fiber.pollUnsafe()
  if (exit !== undefined) return ended(live, attempt, exit)
  startTimeouts(live, attempt, live.waits.get(index)?.state === "waiting")
  fiber.addObserver((exit) => {
    ended(live, attempt, exit)
  })
}

/** `isLast`: nothing else has to be waited for. Then its fiber nearly always ends now, and whether it did is looked at later. */
const answered = (live: LiveRun, attempt: Attempt, isLast: boolean): void => {
  if (isLast) live.engine.answered(live, attempt)
  else bound(live, attempt)
}

// ---- stops

/** From now on there is a bound. */
export const bound = (live: LiveRun, attempt: Attempt): void => {
  const { bounds, engine } = live
  const leave = () => {
    leaveBehind(live, attempt)
  }
  const at = engine.running() + bounds.drain
  engine.limit(attempt, at, leave)
  if (at >= attempt.boundAt) return
  const kill = attempt.bound?.kill
  attempt.bound = { at, kill }
  if (kill !== undefined) armKill(live, attempt)
  for (const child of [...live.childrenOf(attempt)]) hurry(child)
}

/**
 * The caller has to stop: what is left of its time is shared out between the drain and the undo of its child run, so that the child run is
 * over first, and its caller can say what was done (invariant I12).
 */
const hurry = (live: LiveRun): void => {
  const { bounds, caller, context, engine } = live
  const { drain, undo } = context.limits
  const rest = caller!.own.boundAt - engine.running()
  const left = Math.max(0, rest - Math.min(250, rest / 4))
  if (left >= drain + undo) return
  bounds.drain = (left * drain) / Math.max(1, drain + undo)
  bounds.undo = left - bounds.drain
  for (const attempt of live.attempts)
    if (attempt?.isOver === false && attempt.boundAt !== Infinity) bound(live, attempt)
  for (const undo of live.undoings) undo.limit(left)
}

/** A child run belongs to the attempt that it runs in: it stops with it, and is over before it. */
export const enter = (live: LiveRun): void => {
  if (live.caller === undefined) return
  const { live: around, own } = live.caller
  if (around.childrenOf(own).has(live)) return
  if (own.isDone) return live.requestStop(own.signal.reason ?? outlived)
  around.addChild(own, live)
  if (own.boundAt !== Infinity) hurry(live)
  if (own.signal.reason !== undefined) live.requestStop(own.signal.reason)
}

/** Stops these calls. First all are fenced, then they are told: none may begin anything with what another one gives back. */
export const stop = (live: LiveRun, calls: ReadonlyArray<number>): void => {
  const running: Array<Attempt> = []
  for (const index of calls) {
    const attempt = live.attempts[index]
    if (attempt?.isOver !== false) continue
    const { reason, timeout } = live.run.calls.get(index)!.stop!
    bound(live, attempt)
    attempt.signal.close(reason, timeout !== undefined)
    running.push(attempt)
  }
  const ends = endsOf(live)
  for (const index of calls) {
    const attempt = live.attempts[index]
    const { isRunning, spec, stop } = live.run.calls.get(index)!
    if (attempt?.isOver !== false) {
      // an attempt that has ended says so itself; a call that waits for permits or for people will not start
      const hasNotBegun = (attempt === undefined && !ends.has(index)) || !isRunning || live.asleep.has(index)
      if (hasNotBegun) refuse(live, spec, "stop")
    } else if (attempt.signal.reason === suspension) {
      // a handler that ends for a suspension does not hear of the stop, and has left its questions open
      withdrawOpen(live, index, stop!.reason.reason)
    }
  }
  for (const attempt of running) {
    const { index } = attempt.spec
    attempt.tellToStop(attempt.signal.reason!)
    stopChildren(live, attempt)
    release(live, index)
    // it needs no permit to end
    if (isWaiting(live, index)) live.member?.pause(index)
  }
}

/** Ends the handlers that wait for people, or all of them. They run again elsewhere. */
export const suspend = (live: LiveRun, all = false): void => {
  // what has not begun never will: its handler ends
  if (live.phase === "new") return
  live.phase = "suspending"
  live.engine.hasChanged(live)
  // replies come too late now: the questions stay open, and whoever continues the run gives their handlers the replies
  if (live.caller === undefined) live.context.desk.suspend(live.context.top)
  for (const attempt of live.attempts) {
    if (attempt?.isOver !== false) continue
    const waits = isWaiting(live, attempt.spec.index)
    if (!all && !waits) continue
    bound(live, attempt)
    for (const child of [...live.childrenOf(attempt)]) suspend(child, all)
    // an answer that we have is stored
    if (waits || attempt.answer === undefined) attempt.tellToStop(suspension)
  }
}

/** Has something happened in this run, or inside it, that no tick has applied? */
export const hasNews = ({ children, inbox }: LiveRun): boolean => inbox.length > 0 || children.some(hasNews)

/** Does an attempt or an undo run that may still end by itself? Handlers that wait for people do not. */
export const isBusy = (live: LiveRun): boolean =>
  hasNews(live) ||
  live.undoings.some(({ isOver }) => !isOver) ||
  live.attempts.some((attempt, index) => {
    if (attempt?.isOver !== false || isWaiting(live, index)) return false
    const children = [...live.childrenOf(attempt)]
    return attempt.passing > 0 || children.length === 0 || children.some(isBusy)
  })

// ---- ends

/** Called once for each attempt, whenever its fiber ends. It must never throw. */
const ended = (live: LiveRun, attempt: Attempt, exit: Exit.Exit<unknown, unknown>): void => {
  offerUndo(live, attempt)
  if (attempt.phase === "leftBehind") return endedLate(live, attempt)
  if (attempt.phase === "ended") return
  const { spec } = attempt
  const { index: node, tool } = spec
  const hasBegun = attempt.phase !== "starting"
  attempt.phase = "ended"
  refusePending(attempt, attempt.signal.reason === undefined ? "contract" : "stop")
  const call = live.run.calls.get(node)!
  const end = ofExit(tool, attempt.answer?.exit ?? exit)
  if (attempt.signal.reason === suspension && call.stop === undefined)
    return endedForSuspension(live, attempt, hasBegun, end)
  withdrawAll(live, node, call.stop?.reason.reason ?? "its handler has ended")
  if (!hasBegun) {
    const error = Exit.isFailure(exit) ? Option.getOrUndefined(Cause.findErrorOption(exit.cause)) : undefined
    return refuse(live, spec, error === undefined ? "stop" : "journal", error as CallError | undefined)
  }
  if (end._tag === "noAnswer" && call.stop === undefined) warnOfDefect(live, attempt, end)
  judge(live, attempt, "ended", end)
  // a large run would keep all of them, and a timer keeps its attempt
  live.attempts[node] = undefined
  attempt.fiber = attempt.answer = undefined
}

/** Tells the session how to undo a tool that commits at start, in case another process has taken over meanwhile. */
const offerUndo = (live: LiveRun, { answer, spec }: Attempt): void => {
  const { storage } = live.engine
  if (storage === undefined || answer === undefined || !Contract.actsAtStart(spec.contract)) return
  const key = keyOf(live.run.opening, spec, 0)
  const compensate = undoByContract(spec, key)
  if (compensate === undefined) return
  const undo = () => {
    const end = ofExit(spec.tool, answer.exit)
    return compensate(end._tag === "success" ? Option.some(end.value) : Option.none())
  }
  storage.overtaken.add({ live, spec, key, undo })
}

/** Effects that still wait for the store never pass the gate. The report says so, whenever it is made. */
const refusePending = ({ gate }: Attempt, why: EffectRefusal): void => {
  if (gate !== undefined) for (const refuse of [...gate.pending.values()]) refuse(why)
}

const warnOfDefect = (
  live: LiveRun,
  { spec }: Attempt,
  { error }: AttemptEnd & { readonly _tag: "noAnswer" }
): void => {
  const reason = error?.reason
  if (reason?._tag === "Defect" || reason?._tag === "Threw")
    live.warn(spec, "died: its handler has a bug", Cause.die(reason.defect))
}

/** Its bound has come. It is fenced, and lives in the quarantine until it ends. */
const leaveBehind = (live: LiveRun, attempt: Attempt): void => {
  if (attempt.isOver) return
  const { answer, guards, number, spec } = attempt
  const { context, engine, run } = live
  const call = live.callOf(attempt)
  const isSuspended = attempt.signal.reason === suspension && call.stop === undefined
  if (attempt.phase === "starting") {
    // its handler never begins: the fence is closed, and only our own fiber has not ended
    attempt.phase = "ended"
    return refuse(live, spec, "stop")
  }
  refusePending(attempt, "stop")
  // what has not reached its tool never will: its fence is closed
  const mayAct =
    (guards === 0 && Contract.actsAtStart(spec.contract)) || attempt.passing > 0 || live.childrenOf(attempt).size > 0
  attempt.phase = "leftBehind"
  live.strays.add(attempt)
  const member: LeftBehind = {
    id: `${run.id}${spec.id}#${number}`,
    runId: run.id,
    call: spec.id,
    tool: spec.tool.name,
    attempt: number,
    mayAct,
    since: engine.clock.currentTimeMillisUnsafe()
  }
  context.quarantine.add(member)
  live.warn(spec, `did not end in time, and was left behind${mayAct ? ": it may still change something" : ""}`)
  attempt.fiber?.addObserver(() => {
    context.quarantine.remove(member)
  })
  if (isSuspended) {
    // behind its fence it does nothing at the gate: its call waits on, and runs again elsewhere
    live.member?.end(spec.index, charge(live, attempt, { _tag: "noAnswer" }))
    live.asleep.add(spec.index)
    live.recorder.writeNow({ type: "attempt.leftBehind", call: spec.id, attempt: number })
    if (engine.storage?.isHandingOver !== true) live.note({ type: "strayed", node: spec.index })
    return engine.hasChanged(live)
  }
  withdrawAll(live, spec.index, call.stop?.reason.reason ?? "its handler was left behind")
  release(live, spec.index)
  // the answer may be known, and only the cleanup hang
  const end: AttemptEnd =
    answer === undefined ? { _tag: guards > 0 ? "notReached" : "noAnswer" } : ofExit(spec.tool, answer.exit)
  if (answer !== undefined)
    answer.cleanup = "a finalizer, or something that the handler started, did not end within drain"
  judge(live, attempt, "leftBehind", end)
  // what child runs have done is known by now: one that closes at once could no longer be asked
  stopChildren(live, attempt)
}

/** Its call waits on, and runs again elsewhere: the log hears only of a cleanup that failed. */
const endedForSuspension = (live: LiveRun, attempt: Attempt, hasBegun: boolean, end: AttemptEnd): void => {
  const { answer, number, spec } = attempt
  const { id, index: node } = spec
  live.asleep.add(node)
  if (!hasBegun) live.note({ type: "notBegun", node })
  if (answer?.cleanup !== undefined) live.note({ type: "cleanupFailed", node, cleanup: answer.cleanup })
  live.member?.end(node, hasBegun ? charge(live, attempt, end) : {})
  live.recorder.writeNow(attemptEnded(id, number, end, { reason: suspension }))
  live.engine.hasChanged(live)
}

const endedLate = (live: LiveRun, attempt: Attempt): void => {
  const { answer: known, number, spec } = attempt
  const exit = known?.exit
  live.strays.delete(attempt)
  const hasAnswered = exit !== undefined && (Exit.isSuccess(exit) || !Cause.hasInterruptsOnly(exit.cause))
  const answer = !hasAnswered ? "noAnswer" : Exit.isSuccess(exit) ? "success" : "failure"
  live.note({ type: "late", node: spec.index, attempt: number, answer })
  if (live.isOver) undoLate(live, live.callOf(attempt))
}
