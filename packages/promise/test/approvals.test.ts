/**
 * Edits, expiry and `approveFirst`, through promises.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  all,
  answer,
  atomic,
  call,
  contract,
  openLog,
  openSession,
  type QuestionError,
  run,
  tool
} from "@toolscope/promise"
import * as z from "zod"

const shop = () => {
  const seen: Array<string> = []
  const refund = tool({
    name: "refund",
    parameters: z.object({ euros: z.number().transform((euros) => euros * 100) }),
    contract: { effect: "additive" },
    approval: "always",
    approvalExpires: "1 hour",
    execute: ({ euros }) => void seen.push(`refund ${euros}`),
    compensate: ({ params }) => seen.push(`undo ${params.euros.toFixed()}`)
  })
  const mail = tool({ name: "mail", contract: contract.irreversible, execute: () => void seen.push("mail") })
  return { seen, refund, mail }
}

describe("an approval", () => {
  it("takes an edit from onQuestion, which also reaches the typed undo", async () => {
    const { refund, seen } = shop()
    const fails = tool({
      name: "fails",
      contract: contract.readOnly,
      execute: () => new Promise((_, reject) => setTimeout(reject, 20, new Error("no")))
    })
    const report = await run(atomic(all([call(refund, { euros: 800 }), call(fails)])), {
      tools: [refund, fails],
      onQuestion: ({ id }, { answer }) => answer(id, { approved: true, params: { euros: 80 } })
    })
    assert.deepStrictEqual(seen, ["refund 8000", "undo 8000"])
    assert.deepStrictEqual(report.questions[0]?.effectiveParams, { euros: 80_000 })
    assert.deepStrictEqual(report.calls[0]?.editedParams, { euros: 80 })
  })

  it("holds the writes of a stored run with approveFirst, and refuses an edit in another field", async () => {
    const { mail, refund, seen } = shop()
    await using log = await openLog(":memory:")
    const plan = all([call(mail), call(refund, { euros: 800 })])
    const options = { tools: [refund, mail], approveFirst: true, session: { id: "s", log } }
    const { id } = (await run(plan, options)).questions[0]!
    const refused: unknown = await answer(log, "s", id, { approved: true, args: { euros: 80 } }).catch(
      (error: unknown) => (error as QuestionError).reason._tag
    )
    assert.deepStrictEqual([seen, refused], [[], "MalformedAnswer"])
    await answer(log, "s", id, true)
    await run(plan, options)
    assert.sameMembers(seen, ["mail", "refund 80000"])
  })

  it("expires in a session", async () => {
    const { mail, refund, seen } = shop()
    await using session = await openSession({ tools: [refund, mail], questions: "wait" })
    const plan = all([call(mail), call(refund, { euros: 800 })])
    const { calls } = await session.fanout(plan, { approvalExpires: 20, approveFirst: true })
    assert.deepStrictEqual([calls.map(({ outcome }) => outcome), seen], [["Skipped", "Denied"], []])
  })
})
