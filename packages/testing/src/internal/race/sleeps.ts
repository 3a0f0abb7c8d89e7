/**
 * The clock of a run. A sleep becomes a point only when it is due, so a timeout that is cut short costs no run.
 */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { Cancel } from "./agenda.ts"
import { CallOwner } from "./calls.ts"
import type { Owner } from "./owner.ts"
import type { AnyFiber, Stage } from "./stage.ts"

const beginSleep = (owner: Owner, fiber: AnyFiber): (() => void) => {
  if (!(owner instanceof CallOwner) || owner.fiber === fiber) return owner.beginWait()
  owner.otherFiberSleeps++
  return () => {
    owner.otherFiberSleeps--
  }
}

const sleep = (stage: Stage, fiber: AnyFiber, sleepMillis: number): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const location = stage.locate(fiber)
    const name = location.owner.nameNext("sleep")
    const endSleep = beginSleep(location.owner, fiber)
    stage.recordClockUse(location.owner)
    let isCancelled = false
    let cancelDelay: Cancel | undefined
    const cancelAlarm = stage.world.setAlarm(
      { dueAtMillis: stage.world.now + sleepMillis, requestedMillis: sleepMillis },
      () => {
        if (isCancelled) return
        cancelDelay = stage.endWaitOrDelay(
          name,
          `a sleep of ${sleepMillis} ms in ${location.owner.label}`,
          location,
          () => {
            endSleep()
            stage.recordClockUse(location.owner)
            resume(Effect.void)
          }
        )
      }
    )
    return Effect.sync(() => {
      isCancelled = true
      endSleep()
      cancelAlarm()
      cancelDelay?.()
    })
  })

export const makeRaceClock = (stage: Stage): Clock.Clock => ({
  ...stage.world.clock,
  sleep: (duration) => {
    const sleepMillis = Duration.toMillis(duration)
    const hasAlarm = sleepMillis > 0 && sleepMillis < Infinity
    return hasAlarm ? Effect.withFiber((fiber) => sleep(stage, fiber, sleepMillis)) : stage.world.clock.sleep(duration)
  }
})
