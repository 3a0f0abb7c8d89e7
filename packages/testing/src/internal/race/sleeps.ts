/**
 * The clock of a run. A sleep becomes a point only when it is due, so a timeout that is cut short costs no run.
 */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { Cancel } from "./agenda.ts"
import { Call } from "./calls.ts"
import type { Owner } from "./owner.ts"
import type { AnyFiber, Stage } from "./stage.ts"

const beginSleep = (owner: Owner, fiber: AnyFiber): (() => void) => {
  if (!(owner instanceof Call) || owner.fiber === fiber) return owner.beginWait()
  owner.sideSleeps++
  return () => {
    owner.sideSleeps--
  }
}

const sleep = (stage: Stage, fiber: AnyFiber, length: number): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const place = stage.locate(fiber)
    const name = place.owner.nameNext("sleep")
    const endSleep = beginSleep(place.owner, fiber)
    stage.noteClockUse(place.owner)
    let isCancelled = false
    let cancelDelay: Cancel | undefined
    const cancelAlarm = stage.world.setAlarm({ due: stage.world.now + length, length }, () => {
      if (isCancelled) return
      cancelDelay = stage.wake(name, `a sleep of ${length} ms in ${place.owner.words}`, place, () => {
        endSleep()
        stage.noteClockUse(place.owner)
        resume(Effect.void)
      })
    })
    return Effect.sync(() => {
      isCancelled = true
      endSleep()
      cancelAlarm()
      cancelDelay?.()
    })
  })

export const clockOf = (stage: Stage): Clock.Clock => ({
  ...stage.world.clock,
  sleep: (duration) => {
    const length = Duration.toMillis(duration)
    const hasAlarm = length > 0 && length < Infinity
    return hasAlarm ? Effect.withFiber((fiber) => sleep(stage, fiber, length)) : stage.world.clock.sleep(duration)
  }
})
