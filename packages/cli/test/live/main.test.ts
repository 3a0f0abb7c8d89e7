/**
 * The command as a function, its parts, and the file that is installed as `toolscope`.
 */
import { assert, describe, it } from "@effect/vitest"
import type { Journal } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { execFile } from "node:child_process"
import { cpSync, mkdirSync, readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { JournalFile } from "../../src/internal/journal/journalFile.ts"
import { call, fixture, folder, inProcess } from "../command.ts"

/** The function that receives everything that is written to standard output. */
const writer = (): unknown => Reflect.get(process.stdout, "write")

describe("main", () => {
  it("resolves with the exit code, prints the result of onReport before the table, and restores all listeners", async () => {
    using files = folder()
    const plan = files.write("plan.json", { toolscope: 1, plan: call("act") })
    const before = [process.listenerCount("SIGINT"), process.listenerCount("uncaughtException"), writer()]
    const args = ["run", plan, "--tools", fixture("tools.ts")]
    const seen: Array<string> = []
    const onReport = (report: { readonly status: string }) => {
      seen.push(report.status)
      return "the answer\u001b[2J"
    }
    const human = await inProcess(args, { onReport })
    assert.strictEqual(human.code, 0, human.stderr)
    assert.match(human.stdout, /^the answer\\u001b\[2J\n\ncall +tool/)
    const json = await inProcess([...args, "--json"], { onReport })
    assert.strictEqual((JSON.parse(json.stdout) as { status: string }).status, "succeeded")
    assert.deepStrictEqual(seen, ["succeeded"])
    assert.deepStrictEqual(
      [process.listenerCount("SIGINT"), process.listenerCount("uncaughtException"), writer()],
      before
    )
  })
})

describe("toolscope.mjs", () => {
  const bin = fileURLToPath(new URL("../../bin/toolscope.mjs", import.meta.url))
  const node = (args: ReadonlyArray<string>) =>
    new Promise<{ readonly code: unknown; readonly stderr: string }>((resolve) => {
      execFile(process.execPath, args, (error, _, stderr) => {
        resolve({ code: error?.code ?? 0, stderr })
      })
    })

  it("says in one line that Node is too old, or that the command was not built", async () => {
    using files = folder()
    mkdirSync(files.path("bin"))
    cpSync(bin, files.path("bin/toolscope.mjs"))
    const old = files.write(
      "old.cjs",
      "Object.defineProperty(process, 'versions', { value: { ...process.versions, node: '24.1.0' } })"
    )
    const [tooOld, notBuilt] = await Promise.all([
      node(["--require", old, bin, "--version"]),
      node([files.path("bin/toolscope.mjs")])
    ])
    assert.strictEqual(tooOld.code, 70)
    assert.match(tooOld.stderr, /^toolscope needs Node >= 26, this is 24.1.0: [^\n]+\n$/)
    assert.strictEqual(notBuilt.code, 70)
    assert.strictEqual(notBuilt.stderr, "toolscope is not built: run `npm run build`.\n")
  })
})

describe("a journal in a file", () => {
  const event = (seq: number) => ({ seq }) as Journal.Event

  it.live("contains after a flush everything that was written before, in order", () =>
    Effect.gen(function* () {
      const files = yield* Effect.acquireRelease(Effect.sync(folder), (f) =>
        Effect.sync(() => {
          f[Symbol.dispose]()
        })
      )
      const path = files.path("journal")
      const journal = yield* Effect.promise(() => JournalFile.open(path))
      const seqs = () =>
        readFileSync(path, "utf8")
          .split("\n")
          .slice(0, -1)
          .map((line) => (JSON.parse(line) as { seq: number }).seq)
      for (let seq = 0; seq < 500; seq += 5) {
        for (let i = 0; i < 5; i++) journal.write(event(seq + i))
        // several wait at the same time
        yield* Effect.all([journal.flush, journal.flush], { concurrency: "unbounded" })
        assert.strictEqual(seqs().length, seq + 5)
      }
      assert.deepStrictEqual(
        seqs(),
        Array.from({ length: 500 }, (_, i) => i)
      )
      yield* Effect.promise(() => journal.close())
    })
  )

  it.live("refuses everything after its first error", () =>
    Effect.gen(function* () {
      const journal = yield* Effect.promise(() => JournalFile.open("/dev/full"))
      yield* journal.flush
      journal.write(event(0))
      assert.isTrue(Exit.isFailure(yield* Effect.exit(journal.flush)))
      assert.isTrue(Exit.isFailure(yield* Effect.exit(journal.flush)))
      yield* Effect.promise(() => journal.close())
      assert.include(journal.failure, "ENOSPC")
    })
  )
})
