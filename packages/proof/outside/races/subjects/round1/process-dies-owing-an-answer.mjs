// A helper process is killed while it owes an answer. The caller waits for ever.
import { Effect } from "effect"
import assert from "node:assert/strict"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { createInterface } from "node:readline"

export const make = Effect.fnUntraced(function* (fixed, io) {
  const waiting = []
  const start = Effect.sync(() => {
    const child = spawn("sh", ["-c", 'while read name; do sleep 0.02; echo "$name"; done'], { stdio: ["pipe", "pipe", "ignore"] })
    child.stdin.on("error", () => {})
    createInterface(child.stdout).on("line", (line) => waiting.shift()(Effect.succeed(line)))
    if (fixed) child.once("close", () => waiting.splice(0).forEach((resume) => resume(Effect.succeed("gone")))) // here
    const closed = once(child, "close")
    const kill = Effect.promise(() => {
      child.kill()
      return closed
    })
    return { child, kill }
  })
  const { child, kill } = yield* Effect.acquireRelease(start, (helper) => helper.kill)
  return {
    kill,
    inspect: Effect.fnUntraced(function* (name) {
      yield* io
      return yield* Effect.callback((resume) => { // here
        if (child.killed) return resume(Effect.succeed("gone"))
        waiting.push(resume)
        child.stdin.write(`${name}\n`)
      })
    })
  }
})

export const test = (helper) => ({
  actors: { first: helper.inspect("first"), second: helper.inspect("second"), kill: helper.kill },
  check: function* (done) {
    for (const name of ["first", "second"]) if (name in done) assert.ok([name, "gone"].includes(done[name]))
  }
})
