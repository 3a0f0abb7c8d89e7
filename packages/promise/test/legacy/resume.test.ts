import * as Earlier from "@toolscope/core/promise"
import { all, call, contract, openSession, QuestionError, resume, run, SnapshotError, tool } from "@toolscope/promise"
import { assert, describe, expect, it } from "vitest"

const trip = () => {
  const ledger: Array<string> = []
  const acts = (name: string, approval: "always" | "never") =>
    tool({ name, approval, contract: contract.irreversible, execute: async () => (ledger.push(name), name) })
  const tools = [acts("book", "never"), acts("pay", "always")] as const
  return { ledger, tools, plan: all({ book: call(tools[0]), pay: call(tools[1]) }) }
}
const answers = { "r/pay?approval": true }

describe("snapshots with promises", () => {
  it("continue a suspended run once", async () => {
    const { ledger, plan, tools } = trip()
    const first = await run(plan, { tools, runId: "r" })
    assert(first.status === "suspended")
    expect(JSON.stringify(first)).not.toContain("snapshot")
    const snapshot = JSON.parse(JSON.stringify(first.snapshot))
    await expect(resume(plan, snapshot, { tools, deny: ["other"] })).rejects.toBeInstanceOf(QuestionError)
    expect((await resume(plan, snapshot, { tools: [] })).status).toBe("refused")
    expect((await resume(plan, snapshot, { tools, answers })).value).toEqual({ book: "book", pay: "pay" })
    await expect(resume(plan, snapshot, { tools, answers })).rejects.toBeInstanceOf(SnapshotError)
    expect(ledger).toEqual(["book", "pay"])
  })

  it("are signed with the key, and claimed by the application", async () => {
    const { ledger, plan, tools } = trip()
    const first = await run(plan, { tools, runId: "r", key: "secret" })
    assert(first.status === "suspended")
    const tagOf = (options: object) =>
      resume(plan, first.snapshot, { tools, answers, ...options }).then(
        ({ status }) => status,
        (error: unknown) => Object(error).reason._tag
      )
    expect(await tagOf({ key: "other" })).toBe("BadSignature")
    expect(await tagOf({ key: "secret", claim: async () => false })).toBe("AlreadyClaimed")
    expect([await tagOf({ key: "secret", claim: async () => true }), ledger]).toEqual(["succeeded", ["book", "pay"]])
  })

  it("continue in a session, which reports the answers that it did not accept", async () => {
    const { ledger, plan, tools } = trip()
    await using session = await openSession({ tools, key: "secret" })
    const first = await session.fanout(plan)
    assert(first.status === "suspended")
    const { id } = first.questions[0]!
    const second = await session.resume(plan, first.snapshot, { answers: { [id]: "maybe" } })
    assert(second.status === "suspended")
    expect(second.refused).toMatchObject([{ _tag: "MalformedAnswer", id }])
    await expect(session.resume(plan, first.snapshot)).rejects.toBeInstanceOf(SnapshotError)
    const third = await session.resume(plan, second.snapshot, { answers: { [id]: true } })
    expect([third.status, third.runId, ledger]).toEqual(["succeeded", first.runId, ["book", "pay"]])
  })

  it("are also exported by @toolscope/core/promise", () => {
    expect(Earlier.resume).toBe(resume)
  })
})
