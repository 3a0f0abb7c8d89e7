/**
 * Hostile isolated functions, parents that die, and a machine without free processes, memory or files.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Plan } from "@toolscope/core"
import { IsolatedError } from "@toolscope/node"
import * as Effect from "effect/Effect"
import { type ChildProcess, execFileSync, spawn } from "node:child_process"
import { writeFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { processHost } from "../../src/internal/isolated/processHost.ts"
import {
  acts,
  cache,
  callOf,
  errorOf,
  eventually,
  fixture,
  isAlive,
  isolated,
  newFile,
  noAnswer,
  pidsOf,
  places,
  reportOf,
  valueOf,
  written
} from "../support.ts"

const call = (name: string, place: (typeof places)[number], params: unknown = {}, options = {}) =>
  callOf(Plan.call(isolated(name, place, { contract: acts, ...options }), params))

describe.each(places)("a function that ends without an answer in a %s", (place) => {
  it.live("is Unknown if it may have acted, and the error contains its exit code and its last words", () =>
    Effect.gen(function* () {
      const there = yield* call("exits", place, { code: 3 })
      assert.strictEqual(there.outcome._tag, "Unknown")
      const reason = noAnswer(errorOf(there))
      assert.instanceOf(reason, IsolatedError.Crashed)
      assert.strictEqual(reason.exitCode, 3)
      assert.deepStrictEqual(reason.stderr, ["the last words"])
      assert.include(errorOf(there).message, "exit code 3")
      assert.include(errorOf(there).message, "the last words")
      const reading = yield* call("exits", place, { code: 0 }, { contract: Contract.readOnly })
      assert.strictEqual(reading.outcome._tag, "Failed")
    })
  )

  it.live("is Unknown even if its contract says that errors rule out an effect", () =>
    Effect.gen(function* () {
      const contract = Contract.make({ effect: "additive", failure: "nothing" })
      const there = yield* call("exits", place, { code: 3 }, { contract })
      assert.strictEqual(there.outcome._tag, "Unknown")
    })
  )

  it.live("does not reveal any value of its env", () =>
    Effect.gen(function* () {
      const there = yield* call("tells", place, { name: "TOKEN" }, { env: { TOKEN: "s3cr3t-value" } })
      const text = JSON.stringify(errorOf(there)) + errorOf(there).message
      assert.include(text, "[redacted]")
      assert.notInclude(text, "s3cr3t-value")
    })
  )

  it.live("because of an unhandled rejection names what was rejected", () =>
    Effect.gen(function* () {
      const there = yield* call("rejectsAside", place)
      assert.strictEqual(there.outcome._tag, "Unknown")
      assert.include(errorOf(there).message, "nobody listens")
    })
  )

  it.live("because it ran out of memory says so, and harms nobody else", () =>
    Effect.gen(function* () {
      const there = yield* call("eatsMemory", place, {}, { memory: 32 })
      assert.strictEqual(there.outcome._tag, "Unknown")
      assert.include(errorOf(there).message, "out of memory")
    })
  )
})

describe("a process", () => {
  it.live("that dies of a signal names that signal", () =>
    Effect.gen(function* () {
      const there = yield* call("killsItself", "process")
      assert.strictEqual(noAnswer(errorOf(there)).signal, "SIGTERM")
    })
  )

  it.live("whose answer is too large is killed, and its outcome is unknown", () =>
    Effect.gen(function* () {
      const there = yield* call("large", "process", { bytes: 65 * 1024 * 1024 })
      assert.strictEqual(there.outcome._tag, "Unknown")
      assert.instanceOf(noAnswer(errorOf(there)), IsolatedError.AnswerTooLarge)
    })
  )

  it.live("that writes nonsense to our pipe after its answer has answered once", () =>
    Effect.gen(function* () {
      assert.strictEqual(valueOf(yield* call("babbles", "process")), "first")
    })
  )

  it.live("that answers and exits while our event loop is blocked has still answered", () =>
    Effect.callback<void>((resume) => {
      const hold = (millis: number) => {
        const end = performance.now() + millis
        while (performance.now() < end);
      }
      // makes Node look for ended processes in every turn of the loop, as if others had ended
      const others = setInterval(() => {
        process.kill(process.pid, "SIGCHLD")
        hold(20)
      }, 1)
      const heard: Array<string> = []
      const setup = {
        module: fixture("functions.ts").href,
        name: "double",
        env: cache,
        memory: undefined,
        mark: "held"
      }
      const host = processHost(setup, {
        onMessage: (message) => {
          heard.push(message.type)
          if (message.type !== "ready") return
          const identity = { runId: "r", epoch: 1, call: "/", attempt: 1, idempotencyKey: "k", requestId: "u" }
          host.send({ type: "call", params: { n: 1 }, identity })
          // the answer arrives now, but the exit is noticed in this turn and the answer only in the next
          hold(600)
          setImmediate(hold, 400)
        },
        onTooLong: () => {},
        onEnd: () => {
          clearInterval(others)
          assert.deepStrictEqual(heard, ["ready", "value"])
          resume(Effect.void)
        }
      })
    })
  )

  it.live("that cannot be started has done nothing", () =>
    Effect.gen(function* () {
      const path = process.execPath
      process.execPath = "/no/such/node"
      const there = yield* Effect.ensuring(
        call("double", "process", { n: 1 }),
        Effect.sync(() => {
          process.execPath = path
        })
      )
      assert.strictEqual(there.outcome._tag, "Failed")
      assert.deepStrictEqual(there.effects, [])
      assert.strictEqual(errorOf(there).reason._tag, "CannotSpawn")
    })
  )

  it.live("that cannot be started for lack of file descriptors has done nothing, and no error escapes", () =>
    Effect.gen(function* () {
      const { out } = yield* parentEnds("process", "double", { n: 4 }, "ulimit -n 30; ")
      assert.deepStrictEqual(JSON.parse(out), { outcome: "Failed" })
    })
  )
})

const programOf = (place: string, name: string, params: unknown, module: string) => [
  "--conditions=@toolscope/source",
  fileURLToPath(fixture("parent.ts")),
  place,
  name,
  JSON.stringify(params),
  module
]
const quote = (text: string) => `'${text.replaceAll("'", `'\\''`)}'`

/** Starts another program that makes the call. */
const startParent = (
  place: string,
  name: string,
  params: unknown,
  prelude = "",
  module = "functions.ts"
): { child: ChildProcess; out: () => string } => {
  const command = [process.execPath, ...programOf(place, name, params, module)].map(quote).join(" ")
  const child = spawn("/bin/sh", ["-c", `${prelude}exec ${command}`], {
    stdio: ["ignore", "pipe", "inherit"]
  })
  let out = ""
  child.stdout.on("data", (chunk: Buffer) => (out += chunk.toString()))
  return { child, out: () => out }
}
const parentEnds = (place: string, name: string, params: unknown, prelude?: string) =>
  Effect.callback<{ readonly out: string; readonly code: number | null }>((resume) => {
    const { child, out } = startParent(place, name, params, prelude)
    child.on("close", (code) => {
      resume(Effect.succeed({ out: out(), code }))
    })
  })

describe.each(places)("the program that calls a function in a %s", (place) => {
  it("does not pass on the variables of its --env-file", () => {
    const file = newFile()
    writeFileSync(file, "SECRET=hunter2\n")
    const program = programOf(place, "environment", {}, "functions.ts")
    const out = execFileSync(process.execPath, [`--env-file=${file}`, ...program], { encoding: "utf8" })
    assert.include(out, '"PATH"')
    assert.notInclude(out, "hunter2")
  })

  it.live("prints only its own output, and exits when it is done", () =>
    Effect.gen(function* () {
      const { code, out } = yield* parentEnds(place, "prints", {})
      assert.strictEqual(out, `{"outcome":"Succeeded","value":"printed"}\n`)
      assert.strictEqual(code, 0)
    })
  )

  it.live("takes functions with it when a signal kills it, even if they loop forever or ignore their stop", () =>
    Effect.forEach(
      [
        ["SIGKILL", "loop"],
        ["SIGTERM", "deaf"]
      ] as const,
      ([signal, name]) =>
        Effect.gen(function* () {
          const file = newFile()
          const { child } = startParent(place, name, { file })
          yield* written(file, "pid")
          child.kill(signal)
          yield* eventually(() => !pidsOf(file).some(isAlive))
        }),
      { concurrency: "unbounded" }
    )
  )
})

describe("the program that calls a function in a process", () => {
  it.live("prints nothing that the function writes past the streams", () =>
    Effect.gen(function* () {
      const { out } = yield* parentEnds("process", "printsRaw", {})
      assert.strictEqual(out, `{"outcome":"Succeeded","value":"printed"}\n`)
    })
  )

  it.live("takes everything that the function has started with it when SIGKILL ends it", () =>
    Effect.forEach(
      ["loop", "wait"],
      (then) =>
        Effect.gen(function* () {
          const file = newFile()
          const { child } = startParent("process", "family", { file, then })
          yield* written(file, "family complete")
          assert.strictEqual(pidsOf(file).length, 4)
          child.kill("SIGKILL")
          yield* eventually(() => !pidsOf(file).some(isAlive))
        }),
      { concurrency: "unbounded" }
    )
  )

  it.live("takes everything with it when SIGUSR2 reaches the function too, as nodemon sends it", () =>
    Effect.gen(function* () {
      const file = newFile()
      const { child } = startParent("process", "family", { file, then: "wait" })
      yield* written(file, "family complete")
      process.kill(pidsOf(file)[0]!, "SIGUSR2")
      child.kill("SIGUSR2")
      yield* eventually(() => !pidsOf(file).some(isAlive))
    })
  )

  it.live("takes a module with it that loops forever while it is loaded", () =>
    Effect.gen(function* () {
      const file = newFile()
      const { child } = startParent("process", "it", {}, `export NOTES=${file}; `, "loops.ts")
      yield* written(file, "pid")
      assert.isTrue(pidsOf(file).every(isAlive))
      child.kill("SIGKILL")
      yield* eventually(() => !pidsOf(file).some(isAlive))
    })
  )
})

describe("an isolated function inside an isolated function", () => {
  it.live("ends with it", () =>
    Effect.gen(function* () {
      const file = newFile()
      const nested = isolated("nests", "process", { module: fixture("nested.ts"), contract: acts })
      const enough = Plan.effect(Effect.andThen(written(file, "pid"), Effect.fail("enough")), Contract.readOnly)
      const { calls } = yield* reportOf(Plan.all({ enough, it: Plan.call(nested, { file }) }), { drain: "4 seconds" })
      assert.strictEqual(calls[1]!.outcome._tag, "Unknown")
      assert.isFalse(calls[1]!.leftBehind)
      yield* eventually(() => !pidsOf(file).some(isAlive))
    })
  )
})
