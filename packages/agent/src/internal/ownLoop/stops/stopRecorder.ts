/**
 * `StopRecorder` follows the generations of one reply under `rememberStops`, and leaves a memo if one of them, or the answer, does not
 * reach its end. This module also owns the list of the generations that run in this process.
 *
 * - **The memo comes first.** The next request may load a saved history while the calls of a stopped reply still drain. So a generation
 *   waits for those that own an open call of its history.
 * - **A blind stop counts once.** The next generation with tools decides which approvals it has cut off, and stores that.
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
import type { GenerationEnding, OnEnding } from "./ending.ts"
import { isOpen, listCalls } from "./history.ts"
import type { Recalled } from "./memo.ts"
import { Memos } from "./memos.ts"
import { describeCalls, describeOvertaken, type MadeCall } from "./stoppedCalls.ts"

/** Absent without `rememberStops`. */
export const CurrentStopRecorder: Context.Reference<StopRecorder | undefined> = Context.Reference<
  StopRecorder | undefined
>("@toolscope/agent/internal/CurrentReply", { defaultValue: () => undefined })

interface Followed {
  readonly prompt: Prompt.Prompt
  readonly hasTools: boolean
  /** Returns `undefined` until the generation has chosen the approved calls that it runs. */
  readonly listMade: () => ReadonlyArray<MadeCall> | undefined
}

interface Running extends Followed {
  readonly reply: StopRecorder
  readonly concluded: Latch.Latch
}

const runningIn = perProcess(() => new Set<Running>())

/** Outlasts the default drain, the undo and the storing of a memo. */
const maxMemoWaitMillis = 15_000

export class StopRecorder {
  private readonly answer: Reply
  private readonly memos = new Map<Watcher, Memos>()
  private hasSeenHistory = false

  constructor(answer: Reply) {
    this.answer = answer
  }

  /** Returns what earlier stops have left, or `undefined` where no stop is remembered. */
  follow(generation: Followed, onEnding: OnEnding): Effect.Effect<Recalled | undefined> {
    return Effect.gen({ self: this }, function* () {
      const memos = this.findMemos(yield* Effect.fiber)
      if (memos === undefined) return undefined
      const running = runningIn(yield* Harness)
      const own = { ...generation, reply: this, concluded: Latch.makeUnsafe() }
      const leave = Effect.suspend(() => (running.delete(own), own.concluded.open))
      yield* onEnding((ending) => Effect.ensuring(this.concludeGeneration(memos, generation, ending), leave))
      const awaitEarlier = this.awaitOwners(generation.prompt, running)
      running.add(own)
      const isInTime = yield* awaitEarlier
      const { blindStops: settles, hasGap } = yield* memos.recall()
      if (!isInTime || hasGap) return { ...(yield* memos.recall()), hasGap: true }
      if (generation.hasTools && settles.length > 0)
        yield* memos.leave({ calls: describeOvertaken(generation.prompt, yield* Clock.currentTimeMillis), settles })
      return yield* memos.recall()
    })
  }

  conclude(ending: GenerationEnding): Effect.Effect<void> {
    return Effect.withFiber((fiber) => {
      if (ending === "ended") return Effect.void
      const isBlind = ending === "stopped" && !this.hasSeenHistory
      const all = isBlind && this.memos.size === 0 ? [this.findMemos(fiber)] : this.memos.values()
      return Effect.forEach(all, (memos) => memos?.keep(isBlind) ?? Effect.void, { discard: true })
    })
  }

  /** A job replays its turns, so its model must read the same again. A call or an atomic scope may undo its writes after the stop. */
  private findMemos(fiber: Fiber.Fiber<unknown, unknown>): Memos | undefined {
    const isOwned = (enclosingJob(fiber) ?? enclosingScopeCallOrJob(fiber)) !== undefined
    const guard = isOwned ? undefined : this.answer.findWatcher(fiber)
    if (guard === undefined) return undefined
    const log = Context.getOrUndefined(fiber.context, Log.Current)
    if (!this.memos.has(guard)) this.memos.set(guard, new Memos(this.answer.name, guard, log))
    return this.memos.get(guard)
  }

  /** See "The memo comes first". Returns whether they have ended in time. */
  private awaitOwners(prompt: Prompt.Prompt, running: ReadonlySet<Running>): Effect.Effect<boolean> {
    const open = new Set(listCalls(prompt).flatMap((one) => (isOpen(one) ? one.call.id : [])))
    if (open.size === 0) return Effect.succeed(true)
    const owners = [...running]
      .filter(({ reply }) => reply !== this && reply.answer.name === this.answer.name)
      .filter(({ listMade }) => listMade()?.some(({ call }) => open.has(call.id)) ?? true)
    if (owners.length === 0) return Effect.succeed(true)
    const concluded = Effect.forEach(owners, ({ concluded }) => concluded.await)
    return Effect.map(Effect.timeoutOption(concluded, maxMemoWaitMillis), Option.isSome)
  }

  private concludeGeneration(
    memos: Memos,
    { hasTools, listMade, prompt }: Followed,
    ending: GenerationEnding
  ): Effect.Effect<void> {
    return Effect.flatMap(Clock.currentTimeMillis, (time) => {
      const made = listMade()
      this.hasSeenHistory ||= hasTools
      const kept = made?.filter(({ end }) => end !== undefined || ending !== "ended") ?? []
      memos.note(describeCalls(prompt, kept, time))
      return ending === "ended" ? Effect.void : memos.keep(hasTools && made === undefined)
    })
  }
}
