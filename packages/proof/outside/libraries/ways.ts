/**
 * The ways to look for a bug in a scene. Each rejects with its report.
 */
import { Sweep } from "@toolscope/testing"
import { Effect, Exit, Record } from "effect"
import assert from "node:assert"
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises"
import { type Io, loadPinned, type Scene } from "./subject.ts"

type Way = (open: (io: Io) => Promise<Scene>, seed: number) => Promise<unknown>

const hangsAfterMillis = 5_000

const swept =
  (options: Sweep.RaceOptions): Way =>
  (open, seed) =>
    Sweep.everyRace(
      {
        setup: Effect.promise(() => open((signal) => sleep(10, undefined, { signal }))),
        actors: ({ callers }) => Record.map(callers, (caller) => Effect.tryPromise((signal) => caller(signal))),
        invariant: ({ holds }, exits, { interrupted }) => {
          for (const [name, exit] of Object.entries(exits))
            assert(Exit.isSuccess(exit) || interrupted.includes(name), `${name} failed`)
          return holds?.()
        }
      },
      { ...options, seed }
    ).pipe(Effect.runPromise)

/** fast-check's scheduler orders the starts, the answers, and the abort of at most one caller. */
const playInOrder = async (open: Parameters<Way>[0], scheduler: any, victim: number): Promise<void> => {
  const turnOf = (label: string): Promise<void> => scheduler.schedule(Promise.resolve(), label)
  const { callers, holds } = await open(
    (signal) =>
      new Promise((resolve, reject) => {
        signal?.throwIfAborted()
        signal?.addEventListener("abort", () => reject(signal.reason))
        void turnOf("answer").then(resolve)
      })
  )
  const running = new Set(Object.keys(callers))
  const failed: Array<string> = []
  for (const [place, [name, caller]] of Object.entries(callers).entries()) {
    const controller = new AbortController()
    const { signal } = controller
    void turnOf(`start ${name}`)
      .then(() => (signal.aborted ? undefined : caller(signal)))
      .catch(() => signal.aborted || failed.push(name))
      .then(() => running.delete(name))
    if (place === victim) void turnOf(`abort ${name}`).then(() => running.has(name) && controller.abort())
  }
  const deadline = performance.now() + hangsAfterMillis
  while (running.size + Number(scheduler.count()) > 0) {
    assert(performance.now() < deadline, `${[...running].join(" and ")} never ended`)
    await (scheduler.count() > 0 ? scheduler.waitNext(1) : sleep(1))
    // a library may take some turns before its next request
    for (let turns = 0; turns < 5; turns++) await nextTurn()
  }
  assert.deepStrictEqual(failed, [])
  assert(holds?.() ?? true, "the invariant failed")
}

const scheduled: Way = async (open, seed) => {
  const fc = await loadPinned("fast-check")
  const play = (scheduler: unknown, victim: number) => playInOrder(open, scheduler, victim)
  await fc.assert(fc.asyncProperty(fc.scheduler(), fc.nat(3), play), {
    endOnFailure: true,
    includeErrorInReport: true,
    seed
  })
}

export const ways: Readonly<Record<string, Way>> = {
  plain: swept({ only: [] }),
  everyRace: swept({}),
  depth2: swept({ depth: 2 }),
  "fast-check": scheduled
}
