/**
 * `golden/0.2.0.json` is a suspended session with a tool made of tools, and with a kept, a discarded and an open scope.
 * Never rewrite it: users have such logs.
 */
import { assert, it } from "@effect/vitest"
import { Fanout, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { readFileSync } from "node:fs"
import { linesOf, sessionOf, type Shop } from "./shop.ts"

const program = ({ Approved, approved, Book, book }: Shop) => {
  const steps = Effect.all([
    Fanout.atomic(book("train")),
    Session.step("choose", Effect.void, { success: Schema.Void }),
    Effect.ignore(Fanout.atomic(Effect.andThen(book("bus"), Effect.fail("no seat")))),
    Fanout.atomic(Effect.andThen(book("flight"), approved("hotel")))
  ])
  const trip = Fanout.run(Plan.call(Tool.composite("trip", { tools: [Book, Approved], handler: () => steps })))
  return Fanout.atomic(Effect.andThen(book("visa"), trip))
}

it("continues the scopes and the tool made of tools that 0.2.0 has stored", async () => {
  const session = sessionOf(program)
  const opened = Effect.runSync(session.log.open("s"))
  for (const tick of JSON.parse(readFileSync(new URL("golden/0.2.0.json", import.meta.url), "utf8")))
    opened.append(tick)
  Effect.runSync(opened.flush)
  session.answer(false)
  assert.strictEqual((await session.run()).undone.length, 4)
  assert.deepStrictEqual(session.ledger, ["cancel flight", "cancel train", "cancel visa"])
  const undone = Array.from({ length: 3 }, () => "book Succeeded compensated")
  assert.deepStrictEqual(linesOf(session.runs()[1]!.report.calls[0]!), [...undone, "approved Denied"])
  assert.deepStrictEqual(session.violations(), [])
})
