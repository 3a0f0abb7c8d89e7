/** A handler finds the stored answers of its agents by their order. */
import { assert, describe } from "@effect/vitest"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { Effect, Schema } from "effect"
import { readFileSync } from "node:fs"
import { composite, each, Echo, errorOf, test, type Work } from "./desk.ts"

/** Notes each answer that reaches another item. */
const batchOf = (items: string, misdelivered: Array<string> = []): Work => {
  const deliver = (item: string) =>
    Effect.tap(Echo.run(item), (answer) => Effect.sync(() => answer === item || misdelivered.push(item)))
  return Session.resumable(Fanout.call(composite(() => each(deliver, 1, items.split("")))), "golden", { drain: 10 })
}

const loadGolden = (name: string): Work =>
  Effect.gen(function* () {
    const ticks: Array<Schema.Json> = JSON.parse(
      readFileSync(new URL(`../golden/${name}.json`, import.meta.url), "utf8")
    )
    ticks.forEach((yield* (yield* Log.Current).open("golden")).append)
  })

/** Each has the answers to a and b, and was cut off while it asked about c. */
const beginnings = { "this version": Effect.timeoutOption(batchOf("abcd"), 250), "0.9.0": loadGolden("0.9.0/inputs") }

for (const [version, begin] of Object.entries(beginnings))
  describe(`a composite that ${version} has begun`, () => {
    for (const items of ["bacd", "acd", "cd"])
      test(`diverges before any delivery for the list ${items}, and continues with the old one`, function* () {
        const misdelivered: Array<string> = []
        yield* begin
        const error = yield* errorOf(batchOf(items, misdelivered))
        assert.deepStrictEqual([error._tag, misdelivered], ["Diverged", []])
        assert.include(error.message, "make each item a job")
        assert.deepStrictEqual(yield* batchOf("abcd"), ["a", "b", "c", "d"])
      })

    test("diverges as soon as a new first item proves to have shifted the others", function* () {
      yield* begin
      assert.strictEqual((yield* errorOf(batchOf("zabcd")))._tag, "Diverged")
    })

    test("accepts a list that has changed behind the last answer", function* ({ warnings }) {
      yield* begin
      assert.deepStrictEqual([yield* batchOf("abdc"), warnings], [["a", "b", "d", "c"], []])
    })

    test("only warns of reworded inputs", function* ({ warnings }) {
      yield* begin
      assert.deepStrictEqual(yield* batchOf("ABCD"), ["a", "b", "C", "D"])
      assert.include(warnings.join(), "belongs to another input")
    })
  })

test("a composite of 0.8.0, which stored no digests, continues", function* ({ asked, warnings }) {
  yield* loadGolden("0.8.0/inputs")
  assert.deepStrictEqual([yield* batchOf("abcd"), asked, warnings], [["a", "b", "c", "d"], ["c", "d"], []])
})

for (const fixedBy of ["a tool", "a step"])
  test(`a composite that has files reviewed before and after ${fixedBy} fixes them continues`, function* () {
    let files = ["draft a", "draft b"]
    const change = Effect.sync(() => void (files = ["fixed a", "fixed b"]))
    const Fix = Tool.make("fix", { contract: Contract.irreversible, handler: () => change })
    const fix: Work = fixedBy === "a tool" ? Fanout.call(Fix) : Session.step("fix", change, { success: Schema.Void })
    const review = Effect.suspend(() => each((text) => Echo.run(text), 1, files))
    const polish = Effect.map(Effect.all([review, fix, review, Effect.sleep(1_000)]), ([a, , b]) => [...a, ...b])
    const Polish = Tool.composite("polish", { tools: [Echo, Fix], handler: () => Effect.orDie(polish) })
    const job = Session.resumable(Fanout.call(Polish), "change", { drain: 10 })
    yield* Effect.timeoutOption(job, 600)
    assert.deepStrictEqual(yield* job, ["draft a", "draft b", "fixed a", "fixed b"])
  })

test("a composite that writes after each answer still diverges if its list has shrunk", function* () {
  const Note = Tool.make("note", { contract: Contract.idempotent, handler: () => Effect.void })
  const jobOf = (items: string) => {
    const all = each((item) => Effect.tap(Echo.run(item), Fanout.call(Note)), 1, items.split(""))
    const All = Tool.composite("all", { tools: [Echo, Note], handler: () => Effect.orDie(all) })
    return Session.resumable(Fanout.call(All), "notes", { drain: 10 })
  }
  yield* Effect.timeoutOption(jobOf("abcd"), 350)
  assert.strictEqual((yield* errorOf(jobOf("bcd")))._tag, "Diverged")
})

test("a composite diverges if two copies of an item have left its list", function* () {
  yield* Effect.timeoutOption(batchOf("aabcd"), 450)
  assert.strictEqual((yield* errorOf(batchOf("bcd")))._tag, "Diverged")
})

describe("a composite that saves each answer in a step, and was cut off during the second request", () => {
  const save = Session.step("save", Effect.void, { success: Schema.Void })
  const jobOf = (items: string): Work => {
    const all = each((item) => Effect.tap(Echo.run(item), save), 1, items.split(""))
    return Session.resumable(Fanout.call(composite(() => all)), "pending", { drain: 10 })
  }

  for (const items of ["bc", "b"])
    test(`diverges for the list ${items} without a request, and continues with the old one`, function* ({ asked }) {
      yield* Effect.timeoutOption(jobOf("ab"), 150)
      assert.deepStrictEqual([(yield* errorOf(jobOf(items)))._tag, asked], ["Diverged", ["a", "b"]])
      assert.deepStrictEqual(yield* jobOf("ab"), ["a", "b"])
    })

  test("continues if that step has turned the first input into the second", function* () {
    yield* Effect.timeoutOption(jobOf("ab"), 150)
    assert.deepStrictEqual(yield* jobOf("bbc"), ["a", "b", "c"])
  })
})

test("a composite continues if a date has changed between its samples of two prompts", function* () {
  yield* Effect.timeoutOption(batchOf("ababABc"), 650)
  assert.deepStrictEqual(yield* batchOf("ABABABc"), "ababABc".split(""))
})
