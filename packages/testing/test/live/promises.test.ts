/**
 * Sweeps of async functions, which outlive their interruption. @isolated, because one test fakes the timers.
 */
import { assert, expect, it, vi } from "@effect/vitest"
import { Contract, Fanout, Plan } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Effect } from "effect"
import { spawnSync } from "node:child_process"
import { warningsOf } from "../race/support.ts"

const sleep = (millis: number) => new Promise((resolve) => setTimeout(resolve, millis))

const sweep = (pay: (bank: { wrong: number }, signal: AbortSignal) => Promise<unknown>, options?: Sweep.RaceOptions) =>
  Sweep.everyRace(
    {
      setup: Effect.sync(() => ({ wrong: 0 })),
      actors: (bank) => ({ pay: Effect.tryPromise((signal) => pay(bank, signal)) }),
      invariant: ({ wrong }) => wrong === 0
    },
    { steps: "own", ...options }
  )

it.effect("finds a retry after an abort and a long pause, and names the line that calls sleep", () =>
  Effect.gen(function* () {
    const retry = (isFixed: boolean) =>
      sweep(async (bank, signal) => {
        await sleep(1_000)
        if (isFixed) signal.throwIfAborted()
        if (signal.aborted) bank.wrong++
      })
    assert.include((yield* Effect.flip(retry(false))).message, "await sleep(1_000)")
    yield* retry(true)
  })
)

it.effect("warns of work after the judgement, with options that fail", () =>
  Effect.gen(function* () {
    const pay: Parameters<typeof sweep>[0] = async (bank, signal) => {
      await sleep(5)
      if (signal.aborted) await sleep(200).then(() => bank.wrong++)
    }
    assert.include((yield* warningsOf(sweep(pay))).join(), '{ only: ["interrupt pay at wait #1"], slowBy: 1000 }')
    yield* Effect.flip(sweep(pay, { only: ["interrupt pay at wait #1"], slowBy: 1000 }))
  })
)

it.effect("reaches a long timer only with both slowBy and patience, and otherwise warns of it", () =>
  Effect.gen(function* () {
    const pay: Parameters<typeof sweep>[0] = async (bank) => {
      const limit = setTimeout(() => bank.wrong++, 2_000)
      await sleep(5)
      clearTimeout(limit)
    }
    assert.isEmpty(yield* warningsOf(sweep(pay, { slowBy: 50 })))
    const halves = Effect.forEach([{}, { slowBy: 2_500 }, { patience: 2_500 }], (options) => sweep(pay, options))
    expect(yield* warningsOf(halves)).toEqual([expect.stringMatching(/timer of 2000 ms at .*promises.test.ts/)])
    assert.deepStrictEqual((yield* Effect.flip(sweep(pay, { slowBy: 2_500, patience: 2_500 }))).only, [
      "slow timer #1 of pay"
    ])
  })
)

it("names the run of an unhandled rejection, which still ends the process", () => {
  const code = `
    import * as Sweep from "@toolscope/testing/Sweep"
    import * as Effect from "effect/Effect"
    import { setTimeout as sleep } from "node:timers/promises"
    const load = Effect.promise((signal) => (sleep(300, 0, { signal }), sleep(300)))
    await Effect.runPromise(Sweep.everyRace({ setup: Effect.void, actors: () => ({ load }), invariant: () => true }))`
  const { status, stderr } = spawnSync(
    process.execPath,
    ["--conditions=@toolscope/source", "--input-type=module", "-e", code],
    { encoding: "utf8" }
  )
  assert.match(stderr, /in the run \{ only: \["interrupt load at .*nobody handled/)
  assert.strictEqual(status, 1)
})

it.effect("everyStep says that it is for pure Effects when it blames a promise", () =>
  Sweep.everyStep(
    {
      setup: Effect.sync(() => ({ open: 0 })),
      program: (pool) => Effect.promise(() => sleep(100 * ++pool.open).then(() => pool.open--)),
      invariant: ({ open }) => open === 0
    },
    { patience: 10_000 }
  ).pipe(
    Effect.flip,
    Effect.map(({ message }) => assert.include(message, "everyStep is for pure Effects"))
  )
)

it("every sweep ends under fake timers", async ({ onTestFinished }) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const nap = Effect.sleep("1 second")
  const test = { setup: Effect.void, invariant: () => true }
  const raced = await Effect.runPromise(Sweep.everyRace({ ...test, actors: () => ({ nap }) }))
  const hung = await Effect.runPromise(Effect.flip(Sweep.everyStep(Effect.never, () => true)))
  const crashed = await Effect.runPromise(
    Sweep.everyFault({ ...test, start: () => Fanout.run(Plan.effect(nap, Contract.idempotent)) })
  )
  assert.deepStrictEqual([raced.runs > 1, hung.reason._tag, crashed.faults > 1], [true, "Hung", true])
})
