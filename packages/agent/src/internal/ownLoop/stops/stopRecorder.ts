/**
 * `StopRecorder` follows the generations of one reply under `rememberStops`, and leaves a memo if one of them, or the reply, does not
 * reach its end. This module also owns the list of the generations that run in this process.
 *
 * Each watcher has memos of its own.
 *
 * - **The memo comes first.** The next request may load a saved history while the calls of a stopped reply still drain. So a generation
 *   waits for those that own an open call of its history.
 * - **A blind stop counts once.** The next generation with tools decides which approvals it has cut off, and stores that.
 *
 * A *blind stop* came before we saw the history, so its calls are unknown.
 */
import { Log } from "@toolscope/core"
import { enclosingScopeCallOrJob, enclosingJob } from "@toolscope/core/internal/shared/aroundFiber"
import type { Watcher } from "@toolscope/core/internal/shared/turnOptions"
import { Harness, perProcess } from "@toolscope/core/internal/shared/sweep"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import type { Prompt } from "../../effectAi.ts"
import type { Reply } from "../../tools/conversation.ts"
import type { GenerationEnding, AddEndingFinalizer } from "./ending.ts"
import { lacksResult, listHistoryCalls } from "./history.ts"
import type { MergedMemos } from "./memo.ts"
import { Memos } from "./memos.ts"
import { makeApprovalNote } from "./openApprovals.ts"
import { describeCalls, describeInterruptedApprovals, type MadeCall } from "./stoppedCalls.ts"

/** Absent without `rememberStops`. */
export const CurrentStopRecorder: Context.Reference<StopRecorder | undefined> = Context.Reference<
  StopRecorder | undefined
>("@toolscope/agent/internal/CurrentReply", { defaultValue: () => undefined })

interface TrackedGeneration {
  readonly prompt: Prompt.Prompt
  readonly hasTools: boolean
  /** Returns `undefined` until the generation has chosen the approved calls that it runs. */
  readonly listMadeCalls: () => ReadonlyArray<MadeCall> | undefined
  /** The ids of the approvals that its response asks for. */
  readonly listRequestedApprovals: () => ReadonlyArray<string>
}

interface RunningGeneration extends TrackedGeneration {
  readonly recorder: StopRecorder
  readonly concluded: Latch.Latch
}

const runningGenerationsOf = perProcess(() => new Set<RunningGeneration>())

/** Outlasts the default drain, the undo and the storing of a memo. */
const maxMemoWaitMillis = 15_000

export class StopRecorder {
  private readonly reply: Reply
  private readonly memosByWatcher = new Map<Watcher, Memos>()
  private hasSeenHistory = false

  constructor(reply: Reply) {
    this.reply = reply
  }

  /**
   * Registers a generation, and returns the memos of earlier stops. Returns `undefined` in a job, a call or an atomic
   * scope, where no stop is remembered.
   */
  trackGeneration(generation: TrackedGeneration, onEnding: AddEndingFinalizer): Effect.Effect<MergedMemos | undefined> {
    return Effect.gen({ self: this }, function* () {
      const memos = this.findMemos(yield* Effect.fiber)
      if (memos === undefined) return undefined
      const runningGenerations = runningGenerationsOf(yield* Harness)
      const entry = { ...generation, recorder: this, concluded: Latch.makeUnsafe() }
      const unregister = Effect.suspend(() => (runningGenerations.delete(entry), entry.concluded.open))
      yield* onEnding((ending) => Effect.ensuring(this.concludeGeneration(memos, generation, ending), unregister))
      const awaitEarlier = this.awaitGenerationsOfOpenCalls(generation.prompt, runningGenerations)
      runningGenerations.add(entry)
      const haveEarlierEnded = yield* awaitEarlier
      const { blindStops: blindStopIds, mayBeIncomplete } = yield* memos.loadMemos()
      if (!haveEarlierEnded || mayBeIncomplete) return { ...(yield* memos.loadMemos()), mayBeIncomplete: true }
      if (generation.hasTools && blindStopIds.length > 0)
        yield* memos.saveMemo({
          calls: describeInterruptedApprovals(
            generation.prompt,
            yield* memos.loadMemos(),
            yield* Clock.currentTimeMillis
          ),
          settles: blindStopIds
        })
      return yield* memos.loadMemos()
    })
  }

  concludeReply(ending: GenerationEnding): Effect.Effect<void> {
    return Effect.withFiber((fiber) => {
      if (ending === "ended") return Effect.void
      const isBlindStop = ending === "stopped" && !this.hasSeenHistory
      const allMemos =
        isBlindStop && this.memosByWatcher.size === 0 ? [this.findMemos(fiber)] : this.memosByWatcher.values()
      return Effect.forEach(allMemos, (memos) => memos?.flushCalls(isBlindStop) ?? Effect.void, { discard: true })
    })
  }

  /**
   * Returns `undefined` in a job, because its replay must show the model the same prompt again. The same goes for a call
   * or an atomic scope, which may undo its writes after the stop.
   */
  private findMemos(fiber: Fiber.Fiber<unknown, unknown>): Memos | undefined {
    const isInJobCallOrScope = (enclosingJob(fiber) ?? enclosingScopeCallOrJob(fiber)) !== undefined
    const watcher = isInJobCallOrScope ? undefined : this.reply.findWatcher(fiber)
    if (watcher === undefined) return undefined
    const log = Context.getOrUndefined(fiber.context, Log.Current)
    if (!this.memosByWatcher.has(watcher)) this.memosByWatcher.set(watcher, new Memos(this.reply.name, watcher, log))
    return this.memosByWatcher.get(watcher)
  }

  /**
   * Waits for the generations of other replies in this conversation that may have made a call without a result in this
   * prompt ("The memo comes first"). Returns whether they have ended in time.
   */
  private awaitGenerationsOfOpenCalls(
    prompt: Prompt.Prompt,
    runningGenerations: ReadonlySet<RunningGeneration>
  ): Effect.Effect<boolean> {
    const openCallIds = new Set(
      listHistoryCalls(prompt).flatMap((historyCall) => (lacksResult(historyCall) ? historyCall.call.id : []))
    )
    if (openCallIds.size === 0) return Effect.succeed(true)
    const earlierGenerations = [...runningGenerations]
      .filter(({ recorder }) => recorder !== this && recorder.reply.name === this.reply.name)
      .filter(({ listMadeCalls }) => listMadeCalls()?.some(({ call }) => openCallIds.has(call.id)) ?? true)
    if (earlierGenerations.length === 0) return Effect.succeed(true)
    const concluded = Effect.forEach(earlierGenerations, ({ concluded }) => concluded.await)
    return Effect.map(Effect.timeoutOption(concluded, maxMemoWaitMillis), Option.isSome)
  }

  private concludeGeneration(
    memos: Memos,
    { hasTools, listMadeCalls, listRequestedApprovals, prompt }: TrackedGeneration,
    ending: GenerationEnding
  ): Effect.Effect<void> {
    return Effect.flatMap(Clock.currentTimeMillis, (time) => {
      const madeCalls = listMadeCalls()
      this.hasSeenHistory ||= hasTools
      const callsToRemember = madeCalls?.filter(({ end }) => end !== undefined || ending !== "ended") ?? []
      const describedCalls = describeCalls(prompt, callsToRemember, time)
      memos.addCalls(describedCalls)
      if (ending !== "ended") return memos.flushCalls(hasTools && madeCalls === undefined)
      const notes = [
        ...listRequestedApprovals().map((id) => makeApprovalNote("requested", id, time)),
        ...describedCalls.flatMap(({ approval }) => (approval ? makeApprovalNote("used", approval.id, time) : []))
      ]
      return notes.length === 0 ? Effect.void : memos.saveMemo({ calls: notes })
    })
  }
}
