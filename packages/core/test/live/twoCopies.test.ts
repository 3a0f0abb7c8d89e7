/**
 * A tool may come from another copy of this package than the one that runs it. An installed command, for example, loads modules with their own
 * copy.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Core from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"
import { layout } from "../../src/internal/data/layout.ts"

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url))

/** Installs a second copy of the package beside the same Effect. With another layout, that copy stands for another version. */
const install = (itsLayout: string) =>
  Effect.acquireRelease(
    Effect.promise(async () => {
      const folder = mkdtempSync(join(tmpdir(), "toolscope-core-"))
      cpSync(here("../../src"), join(folder, "src"), { recursive: true })
      const file = join(folder, "src/internal/data/layout.ts")
      writeFileSync(file, readFileSync(file, "utf8").replace(`"${layout}"`, `"${itsLayout}"`))
      symlinkSync(here("../../../../node_modules"), join(folder, "node_modules"))
      const other = (await import(pathToFileURL(join(folder, "src/index.ts")).href)) as typeof Core
      return { folder, other }
    }),
    ({ folder }) =>
      Effect.sync(() => {
        rmSync(folder, { recursive: true, force: true })
      })
  )

const otherCopy = install(layout)

describe("a tool from another copy of the package", () => {
  it.live("runs and fails like a tool from this copy", () =>
    Effect.gen(function* () {
      const { other } = yield* otherCopy
      assert.notStrictEqual(other.CallError.CallError, Core.CallError.CallError)
      const tool = (name: string, execute: () => Promise<unknown>): Core.Tool.Any =>
        other.Tool.fromPromise(name, { contract: Core.Contract.irreversible, execute })
      const answers = tool("answers", () => Promise.resolve(1))
      const rejects = tool("rejects", () => Promise.reject(new Error("no")))
      const throws = tool("throws", () => {
        throw new Error("at once")
      })
      const tools = [answers, rejects, throws]
      const document = {
        toolscope: 1,
        plan: { all: tools.map(({ name }) => ({ id: name, settled: { call: name } })) }
      }
      const { plan } = yield* Core.PlanDocument.decode(document, tools)
      const handle = yield* Core.Fanout.start(plan)
      const { calls } = Core.Report.toJson(yield* handle.report)
      assert.deepStrictEqual(
        calls.map(({ error, outcome }) => [outcome, error?._tag]),
        [
          ["Succeeded", undefined],
          ["Failed", "Rejected"],
          ["Failed", "Rejected"]
        ]
      )
    })
  )

  it.live("starts no inner call whose report or approval would be lost, and says what to do", () =>
    Effect.gen(function* () {
      const { other } = yield* otherCopy
      let paid = 0
      const pay = other.Tool.make("pay", {
        contract: Core.Contract.irreversible,
        handler: () => Effect.sync(() => ++paid)
      })
      const handler = () => Effect.orDie(other.Fanout.run(other.Plan.call(pay, {})))
      const composite = other.Tool.composite("order", { tools: [pay], handler })
      const plain = other.Tool.make("order", { contract: Core.Contract.readOnly, handler })
      const stored = <A, E>(program: Effect.Effect<A, E>) =>
        Core.Session.run(program, { id: "s", log: Core.Log.memory() })
      const refused: ReadonlyArray<Effect.Effect<unknown, Error>> = [
        Core.Fanout.run(Core.Plan.call(composite, {})),
        stored(Core.Fanout.run(Core.Plan.call(plain, {}))),
        stored(other.Fanout.run(other.Plan.call(plain, {})))
      ]
      for (const program of refused)
        assert.include((yield* Effect.flip(program)).message, "two copies of @toolscope/core: install one version")
      assert.strictEqual(paid, 0)
      // nothing is lost without a log, or without a list of inner calls
      assert.strictEqual(yield* Core.Fanout.run(Core.Plan.call(plain, {})), 1)
    })
  )
})

type Version = typeof Core
type Program = Effect.Effect<unknown, unknown>

const twoCopies = "two copies of @toolscope/core: install one version"

const assertRefused = (program: Program, name: string) =>
  Effect.map(Effect.exit(program), (exit) =>
    assert.include(exit._tag === "Failure" ? Cause.pretty(exit.cause) : "no failure", twoCopies, name)
  )

const inHandler = ({ Contract, Fanout, Plan }: Version, code: Program): Program =>
  Fanout.run(Plan.effect(code, Contract.readOnly))

const inJob = ({ Log, Session }: Version, code: Program): Program => Session.run(code, { id: "s", log: Log.memory() })

/** Each kind of private state that may surround a fiber. */
const surroundings: Record<string, (version: Version, code: Program) => Program> = {
  "a handler": inHandler,
  "a commit": ({ Commit, Contract, Fanout, Plan }, code) =>
    Fanout.run(Plan.effect(Commit.run(code), Contract.make({ effect: "additive", commit: "marked" }))),
  "a job": inJob,
  "a handler of a job": (version, code) => inJob(version, inHandler(version, code)),
  "an atomic scope": ({ Fanout }, code) => Fanout.atomic(code)
}

/** Each way to begin work. */
const entries: Record<string, (version: Version, code: Program) => Program> = {
  "a fan-out": inHandler,
  "a session": ({ Session }, code) => Effect.scoped(Effect.andThen(Session.make(), code)),
  "a job": inJob,
  "an atomic scope": ({ Fanout }, code) => Fanout.atomic(code)
}

describe("another version of the package", () => {
  it("has another layout, because the layout is named after the minor release", () => {
    const { version } = JSON.parse(readFileSync(here("../../package.json"), "utf8")) as { version: string }
    assert.strictEqual(layout, version.split(".", 2).join("."))
  })

  it.live("begins nothing inside this one, and lends it no tool, but runs beside it", () =>
    Effect.gen(function* () {
      const { other } = yield* install("another")
      let acts = 0
      const act = Effect.sync(() => ++acts)
      for (const [outer, surround] of Object.entries(surroundings))
        for (const [inner, begin] of Object.entries(entries))
          yield* assertRefused(surround(Core, begin(other, act)), `${inner} in ${outer}`)
      yield* assertRefused(inJob(Core, other.Session.step("s", act, { success: Schema.Number })), "a step")
      yield* assertRefused(inJob(Core, inHandler(Core, other.Session.pause(1))), "a pause")
      assert.strictEqual(acts, 0)

      const sideBySide = [Core, other].map((version) => inJob(version, inHandler(version, act)))
      yield* Effect.all(sideBySide, { concurrency: 2 })
      assert.strictEqual(acts, 2)

      const contract = other.Contract.make({ effect: "additive", commit: "marked" })
      const pay = other.Tool.make("pay", { contract, handler: () => other.Commit.run(act) })
      yield* assertRefused(Core.Fanout.run(Core.Plan.call(pay, {})), "its tool")
      assert.strictEqual(acts, 2)
    })
  )
})

describe("a release that checks no layout, as all up to 0.11", () => {
  const keyOf = (name: string) => Context.Reference<any>(`@toolscope/core/${name}`, { defaultValue: () => undefined })

  it.live("is refused when it looks for the engine around its fan-out", () =>
    Effect.gen(function* () {
      const findEngine = Effect.withFiber((fiber) =>
        Effect.succeed(fiber.getRef(keyOf("Attempt"))?.live.engine ?? fiber.getRef(keyOf("Program"))?.places.hasEnded)
      )
      for (const [outer, surround] of Object.entries(surroundings))
        yield* assertRefused(surround(Core, findEngine), outer)
    })
  )

  it.live("gets nothing of ours inside its handlers, jobs, atomic scopes and limits", () =>
    Effect.gen(function* () {
      const states = { Attempt: { live: {} }, Program: {}, "internal/Atomic": {}, Enclosures: [{}] }
      for (const [name, state] of Object.entries(states))
        for (const [inner, begin] of Object.entries(entries))
          yield* assertRefused(
            Effect.provideService(begin(Core, Effect.void), keyOf(name), state),
            `${inner} in ${name}`
          )
    })
  )

  it.live("cannot pass the watcher of its agent to our fan-out", () => {
    const options = { runId: "turn", [Symbol.for("@toolscope/core/guard")]: {} }
    return assertRefused(Core.Fanout.run(Core.Plan.effect(Effect.void, Core.Contract.readOnly), options), "a turn")
  })
})
