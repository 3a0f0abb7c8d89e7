/**
 * The live tree and the trace show the calls inside a tool made of tools.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Journal, Plan, Tool } from "@toolscope/core"
import { Trace } from "@toolscope/trace"
import * as Effect from "effect/Effect"
import { Live } from "../src/internal/terminal/runTree.ts"

const undoable = Contract.compensable({ compensate: () => Effect.void })
const Book = Tool.make("book", { contract: undoable, handler: () => Effect.void })
const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.void })
const Trip = Tool.composite("trip", {
  tools: [Book, Look],
  handler: () =>
    Effect.andThen(
      Fanout.run(Plan.call(Look)),
      Fanout.run(Plan.all({ flight: Plan.call(Book), hotel: Plan.call(Book) }))
    )
})
const late = Plan.effect(Effect.delay(Effect.fail("no"), 100), Contract.readOnly)

const recorded = Effect.suspend(() => {
  const journal = Journal.memory()
  const run = Fanout.run(Plan.atomic(Plan.all({ trip: Plan.call(Trip), late })))
  return Effect.as(Effect.provideService(Effect.ignore(run), Journal.Current, journal), journal)
})

describe("the calls inside a tool made of tools", () => {
  it.live("stand below it in the tree, which shows that they were undone", () =>
    Effect.gen(function* () {
      const tree = new Live((_, text) => text)
      for (const event of (yield* recorded).events) tree.note(event)
      assert.deepStrictEqual(
        tree.picture(100, 22).map((line) => line.replace(/ +\d+\.\d s/, "")),
        [
          "✗ atomic all of 2",
          "✓   trip  succeeded, undone",
          "✓     look  succeeded",
          "✓     all of 2",
          "✓       book (flight)  undone",
          "✓       book (hotel)  undone",
          "✗   late  failed"
        ]
      )
    })
  )

  it.live("show that an undo scope in its handler has undone them", () =>
    Effect.gen(function* () {
      const booking = Effect.andThen(Fanout.run(Plan.call(Book)), Fanout.run(late))
      const Undoing = Tool.composite("undoing", { tools: [Book], handler: () => Fanout.atomic(booking) })
      const journal = Journal.memory()
      yield* Effect.provideService(Effect.ignore(Fanout.run(Plan.call(Undoing))), Journal.Current, journal)
      const tree = new Live((_, text) => text)
      for (const event of journal.events) tree.note(event)
      assert.match(tree.picture(100, 22)[1]!, /book .* undone$/)
      const [, book] = Trace.make(journal.events)[0]!.fanouts[0]!.rows
      assert.deepStrictEqual(book?.kind === "call" && book.marks.map(({ kind }) => kind), ["committed", "compensated"])
    })
  )

  it.live("have lanes below it in the trace", () =>
    Effect.gen(function* () {
      const [trace] = Trace.make((yield* recorded).events)
      const lanes = trace!.fanouts[0]!.rows.flatMap((row) =>
        row.kind === "call" ? [`${row.depth} ${row.tool} ${row.marks.at(-1)?.kind ?? ""}`.trim()] : []
      )
      assert.deepStrictEqual(lanes, [
        "0 trip compensated",
        "1 look",
        "2 book compensated",
        "2 book compensated",
        "0 custom"
      ])
    })
  )
})
