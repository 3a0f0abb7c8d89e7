/**
 * The clock and the log of a simulated process. A test kills the process by letting neither of them move again.
 */
import type { Log } from "@toolscope/core"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { setImmediate } from "node:timers/promises"

/** Time moves only in `advance`, so the timers of a dead process never fire. */
export const virtualTime = (now = 0) => {
  const sleeping = new Set<{ readonly at: number; readonly wake: () => void }>()
  const nanos = () => BigInt(Math.round(now * 1e6))
  const clock: Clock.Clock = {
    currentTimeMillisUnsafe: () => now,
    currentTimeMillis: Effect.sync(() => now),
    currentTimeNanosUnsafe: nanos,
    currentTimeNanos: Effect.sync(nanos),
    monotonicTimeNanosUnsafe: nanos,
    monotonicTimeNanos: Effect.sync(nanos),
    sleep: (duration) =>
      Effect.callback((resume) => {
        const sleeper = { at: now + Duration.toMillis(duration), wake: () => resume(Effect.void) }
        if (sleeper.at <= now) return sleeper.wake()
        sleeping.add(sleeper)
        return Effect.sync(() => sleeping.delete(sleeper))
      })
  }
  const advance = () => {
    now = Math.min(now + 1_000, ...[...sleeping].map(({ at }) => at))
    for (const sleeper of [...sleeping]) if (sleeper.at === now && sleeping.delete(sleeper)) sleeper.wake()
  }
  return { advance, clock, hasTimers: () => sleeping.size > 0 }
}

/** Replaces some members of each session that the log opens. */
export const wrapLog = (log: Log.Log, replace: (opened: Log.Opened) => Partial<Log.Opened>): Log.Log => ({
  ...log,
  open: (id) => Effect.map(log.open(id), (opened) => ({ ...opened, ...replace(opened) }))
})

/** The process dies when it tries to store more than `ticks` ticks in `memory`. */
export const dyingLog = (memory: Log.Log, ticks: number) => {
  const isAlive = () => ticks >= 0
  const log = wrapLog(memory, (opened) => ({
    append: (tick) => {
      if (--ticks >= 0) opened.append(tick)
    },
    flush: Effect.suspend(() => (isAlive() ? opened.flush : Effect.never))
  }))
  return { isAlive, log }
}

/** Runs an effect on a clock of its own, until it ends or its process dies. Returns its exit, and how long it took. */
export const runProcess = async <A, E>(
  effect: Effect.Effect<A, E>,
  isAlive = () => true,
  turnsPerStep = 14,
  start = 0
) => {
  const { advance, clock } = virtualTime(start)
  const fiber = Effect.runFork(Effect.provideService(effect, Clock.Clock, clock))
  for (; isAlive() && fiber.pollUnsafe() === undefined; advance())
    for (let turns = 0; turns < turnsPerStep; turns++) await setImmediate()
  return { exit: fiber.pollUnsafe(), millis: clock.currentTimeMillisUnsafe() - start }
}
