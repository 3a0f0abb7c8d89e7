/**
 * A tool may come from another copy of this package than the one that runs it. An installed command, for example, loads modules with their own
 * copy.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Core from "@toolscope/core"
import * as Effect from "effect/Effect"
import { cpSync, mkdtempSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath, pathToFileURL } from "node:url"

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url))

/** Installs a second copy of the package beside the same Effect. */
const otherCopy = Effect.acquireRelease(
  Effect.promise(async () => {
    const folder = mkdtempSync(join(tmpdir(), "toolscope-core-"))
    cpSync(here("../../src"), join(folder, "src"), { recursive: true })
    symlinkSync(here("../../../../node_modules"), join(folder, "node_modules"))
    const other = (await import(pathToFileURL(join(folder, "src/index.ts")).href)) as typeof Core
    return { folder, other }
  }),
  ({ folder }) =>
    Effect.sync(() => {
      rmSync(folder, { recursive: true, force: true })
    })
)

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
