/**
 * Simulates processes that share one log, in the virtual time of the test.
 *
 * - **A stopped process does nothing.** Its timers, its requests to the log and the responses of the bank all wait. After a
 *   crash they wait for ever.
 * - **Silence shows death.** As in a SQL log, a running write is silent once nobody has shown its life for 20 seconds.
 */
import { Log } from "@toolscope/core"
import { extendStore, storeOf } from "@toolscope/core/internal/shared/store"
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { marksIn, type WriteRow } from "../../../core/src/internal/log/duplicates/writeIndex.ts"
import type { Fate } from "./scenario.ts"

const silenceMillis = 20_000

export interface Process {
  readonly log: Log.Log
  readonly clock: Clock.Clock
  /** Waits while the process is stopped. */
  readonly awake: Effect.Effect<void>
  readonly crashed: Effect.Effect<void>
  readonly hasCrashed: () => boolean
}

export interface Machine {
  readonly start: (fate?: Fate) => Process
}

/** `latency` is the time in milliseconds that a response of the log takes. */
export const makeMachine = (clock: Clock.Clock, latency: number): Machine => {
  const shared = Log.memory()
  const index = storeOf(shared).writes!
  const running = new Map<string, WriteRow>()
  const lastSigns = new Map<string, number>()
  const shown = new Set<{ readonly session: string; readonly isAwake: Latch.Latch }>()
  const showLife = (session: string): void => void lastSigns.set(session, clock.currentTimeMillisUnsafe())

  const noteMarks = (session: string, tick: unknown): void => {
    for (const mark of marksIn(tick)) {
      if (mark.op === "undo") continue
      if (mark.op === "start") running.set(mark.call, { session, call: mark.call, state: "running", seq: 0 })
      else running.delete(mark.call)
      showLife(session)
    }
  }

  const isSilent = ({ session }: WriteRow): boolean =>
    ![...shown].some((sign) => sign.session === session && sign.isAwake.isOpen()) &&
    clock.currentTimeMillisUnsafe() - lastSigns.get(session)! > silenceMillis

  const start = (fate?: Fate): Process => {
    const isAwake = Latch.makeUnsafe(true)
    const crash = Latch.makeUnsafe()
    const awake = isAwake.await
    const travel = latency === 0 ? awake : Effect.andThen(clock.sleep(Duration.millis(latency)), awake)
    const request = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
      Effect.tap(Effect.andThen(awake, effect), () => travel)
    const unsent: Array<() => void> = []
    let writes = 0

    const countWrite = (): void => {
      if (writes++ !== fate?.atWrite) return
      for (const sign of shown) if (sign.isAwake === isAwake) showLife(sign.session)
      isAwake.closeUnsafe()
      if (fate.kind === "crashes") return void crash.openUnsafe()
      setTimeout(() => {
        for (const send of unsent.splice(0)) send()
        isAwake.openUnsafe()
      }, fate.pause)
    }

    const open = (session: string): Effect.Effect<Log.Opened, Log.LogError> =>
      Effect.map(request(shared.open(session)), (opened) => ({
        ...opened,
        flush: request(opened.flush),
        mail: request(opened.mail),
        drop: (mail, isUsed) => request(opened.drop(mail, isUsed)),
        append: (tick) => {
          const send = (): void => {
            opened.append(tick)
            noteMarks(session, tick)
          }
          countWrite()
          if (isAwake.isOpen()) send()
          else unsent.push(send)
        }
      }))

    const life: NonNullable<typeof index.life> = {
      // a simulated process takes a job over at once, which is the harder case for once
      hasOtherWriter: () => Effect.succeed(false),
      leave: () => Effect.void,
      silent: request(Effect.sync(() => [...running.values()].filter(isSilent))),
      show: (session) => {
        const sign = { session, isAwake }
        shown.add(sign)
        return () => {
          if (isAwake.isOpen()) showLife(session)
          shown.delete(sign)
        }
      }
    }

    const log: Log.Log = {
      ...shared,
      open,
      read: (session) => request(shared.read(session)),
      mail: (session) => request(shared.mail!(session)),
      post: (session, mail) => Effect.andThen(Effect.sync(countWrite), request(shared.post(session, mail)))
    }
    extendStore(log, { writes: { ...index, life } })
    const sleep: Clock.Clock["sleep"] = (duration) => Effect.andThen(clock.sleep(duration), awake)
    const ownClock = Object.create(clock, { sleep: { value: sleep } }) as Clock.Clock
    return { log, awake, clock: ownClock, crashed: crash.await, hasCrashed: () => crash.isOpen() }
  }

  return { start }
}
