/**
 * The sessions of `npm run proof chaos`, in this process and in virtual time: their process ends at each boundary of the log, and another one continues.
 */
import { Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { assert, describe, it } from "vitest"
import { judge } from "../chaos/judge.ts"
import { programOf, type Request } from "../chaos/plans.ts"
import type { Entry } from "../chaos/vendor.ts"
import { useVirtualTime } from "../../../../scripts/vitest/virtualClock.ts"

useVirtualTime()

interface Crash {
  /** The tick at which the process ends. */
  readonly at: number
  readonly isStored: boolean
}

/** Runs a session to its end, over the crash. Returns what is wrong, or `undefined` if it had fewer ticks. */
const play = async (seed: number, crash: Crash): Promise<ReadonlyArray<string> | undefined> => {
  const ledger: Array<Entry> = []
  const memory = Log.memory()
  let processes = 0
  let ticks = 0

  const request =
    (process: number): Request =>
    (op, key, { detail = "", millis = "0" } = {}) =>
      Effect.suspend(() => {
        if (process !== processes) return Effect.never
        if (op === "probe") return Effect.succeed(ledger.some((entry) => entry.op === "act" && entry.key === key))
        ledger.push({ op: op as Entry["op"], key, detail })
        return Effect.as(Effect.sleep(Number(millis)), true)
      })

  /** Ends with `undefined` if the process does. */
  const run = async () => {
    const process = processes
    let die = () => {}
    const died = new Promise<undefined>((resolve) => {
      die = () => {
        processes++
        resolve(undefined)
      }
    })
    const log: Log.Log = {
      ...memory,
      open: (id) =>
        Effect.map(memory.open(id), (opened) => ({
          ...opened,
          append: (tick) => {
            if (process !== processes) return
            const isLast = ticks++ === crash.at
            if (!isLast || crash.isStored) opened.append(tick)
            if (isLast) die()
          },
          flush: Effect.suspend(() => (process === processes ? opened.flush : Effect.never))
        }))
    }
    const fiber = Effect.runFork(Session.run(programOf(request(process), seed), { id: "s", log }))
    return Promise.race([Effect.runPromise(Fiber.await(fiber)), died])
  }
  /** People answer within a second. */
  const answers = Effect.forever(
    Effect.gen(function* () {
      yield* Effect.sleep("1 second")
      for (const { id, state } of yield* Session.questions(memory, "s"))
        if (state === "open") yield* Effect.ignore(Session.answer(memory, "s", id, 204))
    })
  )
  const people = Effect.runFork(answers)
  const exit = (await run()) ?? (await run())
  people.interruptUnsafe()
  if (ticks <= crash.at) return undefined
  const runs = await Effect.runPromise(Session.runs(memory, "s"))
  return [...(exit?._tag === "Success" ? [] : [`it ended with ${String(exit?.cause)}`]), ...judge(runs, ledger)]
}

/** In them, a stop comes for a handler that has asked a question, and for one with child runs. */
const seeds = [23, 191]

describe("a process that ends at any boundary of the log", () => {
  for (const isStored of [false, true])
    it.each(seeds)(
      `leaves no effect without a report, ${isStored ? "after" : "before"} its tick is stored: session %i`,
      async (seed) => {
        const wrong: Array<string> = []
        for (let at = 0; ; at++) {
          const found = await play(seed, { at, isStored }).catch((error: unknown) => [String(error)])
          if (found === undefined) break
          wrong.push(...found.map((what) => `tick ${at}: ${what}`))
        }
        assert.deepEqual(wrong, [])
      }
    )
})
