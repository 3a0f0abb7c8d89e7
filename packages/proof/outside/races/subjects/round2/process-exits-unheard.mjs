// A recorder process ends before anyone listens for its exit, so the wait for it never ends.
import { Effect } from "effect"
import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { once } from "node:events"

export const make = Effect.fnUntraced(function* (fixed) {
  const running = new Set()
  const start = Effect.sync(() => {
    const child = spawn("sleep", ["0.06"], { stdio: "ignore" })
    const recorder = { child, ended: once(child, "exit").finally(() => running.delete(recorder)) }
    running.add(recorder)
    return recorder
  })
  const stop = ({ child, ended }) => Effect.promise(() => {
    child.kill()
    return ended
  })
  yield* Effect.addFinalizer(() => Effect.forEach([...running], stop))
  return {
    record: (scene) => Effect.acquireUseRelease(start, Effect.fnUntraced(function* ({ child, ended }) {
      yield* scene // here
      const [code] = yield* Effect.promise(() => (fixed ? ended : once(child, "exit"))) // here
      return code
    }), stop),
    running: () => running.size
  }
})

export const test = (studio, io) => ({
  actors: { first: studio.record(io), second: studio.record(io) },
  check: function* (done) {
    for (const code of Object.values(done)) assert.equal(code, 0)
    assert.equal(studio.running(), 0)
  }
})
