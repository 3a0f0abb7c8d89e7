/**
 * A retry makes an undone keyed change again under a new key. The service here remembers keys, as payment services do.
 */
import { assert, it } from "@effect/vitest"
import { Attempt, Commit, Contract, Fanout, Plan, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { sample } from "../../../../scripts/vitest/effort.ts"
import { atEveryCrash, sessionOf, type Shop } from "./shop.ts"

/** The keys of the bookings that stand. A key books only the first time that the service sees it. */
const standing = (ledger: ReadonlyArray<string>) => {
  const keysOf = (verb: string) => ledger.flatMap((line) => (line.startsWith(verb) ? [line.split(" ")[1]!] : []))
  return [...new Set(keysOf("book"))].filter((key) => !keysOf("cancel").includes(key))
}
const ends = (keys: ReadonlyArray<string>) => keys.map((key) => key.slice(key.lastIndexOf("#")))

const bookOf = ({ act }: Shop, commit: "atStart" | "marked") => {
  const book = (key: string) => Effect.andThen(act(`book ${key}`), Effect.sleep(2))
  return Tool.make("book", {
    contract: Contract.make({
      effect: "additive",
      commit,
      repeat: "keyed",
      compensate: ({ key }) => act(`cancel ${key}`)
    }),
    handler: () =>
      commit === "marked"
        ? Commit.run(book)
        : Effect.flatMap(Attempt.current, ({ idempotencyKey }) => book(idempotencyKey))
  })
}

/** Finds a car only after two bookings were cancelled. */
const carOf = ({ ledger }: Shop) => {
  const isFull = () => new Set(ledger.filter((line) => line.startsWith("cancel"))).size < 2
  const find = Effect.suspend(() => (isFull() ? Effect.fail("no car") : Effect.void))
  return Plan.effect(Effect.delay(find, 5), Contract.readOnly)
}

type Book = ReturnType<typeof bookOf>
type Steps = Effect.Effect<unknown, any>

const undos: Record<string, (Book: Book, car: Plan.Plan<unknown, unknown>) => Steps> = {
  "Plan.atomic": (Book, car) => Fanout.run(Plan.atomic(Plan.all([Plan.call(Book), car]))),
  "Fanout.atomic": (Book, car) => Fanout.atomic(Effect.andThen(Fanout.call(Book), Fanout.run(car)))
}

const retried = (handler: Steps) => Plan.effect(handler, Contract.idempotent, { retry: 3 })

const callers: Record<string, (steps: Steps, Book: Book) => Plan.Plan<unknown, unknown>> = {
  "a handler": retried,
  "a tool made of tools": (steps, Book) =>
    Plan.call(Tool.composite("trip", { tools: [Book], retry: 3, handler: () => steps })),
  "a handler two levels up": (steps) => retried(Fanout.run(Plan.effect(steps, Contract.idempotent)))
}

const cases = Object.keys(undos).flatMap((undo) =>
  Object.keys(callers).flatMap((caller) => (["atStart", "marked"] as const).map((commit) => ({ caller, commit, undo })))
)

it.each(sample(cases, 5))(
  "the retry of $caller books again after $undo (commit: $commit), and no crash makes its status false",
  async ({ caller, commit, undo }) => {
    const program = (shop: Shop) => {
      const Book = bookOf(shop, commit)
      return Effect.as(Fanout.run(callers[caller]!(undos[undo]!(Book, carOf(shop)), Book)), "booked")
    }
    assert.strictEqual(await sessionOf(program).run(), "booked")
    await atEveryCrash(program, async (session, when) => {
      const end = await session.run()
      // no retry follows an undo that an earlier process may still run
      if (end !== "booked") assert.strictEqual(end._tag, "FanoutError", when)
      assert.deepStrictEqual(ends(standing(session.ledger)), end === "booked" ? ["#0.3"] : [], when)
      assert.deepStrictEqual(session.violations(), [], when)
    })
  }
)

it("a renewed change that remains keeps its key in the retry of a caller above", async () => {
  const session = sessionOf((shop) => {
    const inner = Fanout.run(retried(undos["Plan.atomic"]!(bookOf(shop, "atStart"), carOf(shop))))
    const flaky = Effect.flatMap(Attempt.current, ({ attempt }) => (attempt === 1 ? Effect.fail("flaky") : Effect.void))
    return Effect.as(Fanout.run(retried(Effect.andThen(inner, flaky))), "booked")
  })
  assert.strictEqual(await session.run(), "booked")
  assert.deepStrictEqual(ends(session.ledger), ["#0", "#0", "#0.2", "#0.2", "#0.3", "#0.3"])
  assert.deepStrictEqual(ends(standing(session.ledger)), ["#0.3"])
})
