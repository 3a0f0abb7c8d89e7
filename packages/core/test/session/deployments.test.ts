/**
 * A deployment changes a tool's contract while its calls wait for approvals, permits or undos.
 */
import { assert, describe, it } from "@effect/vitest"
import { Laws } from "@toolscope/testing"
import { type Deployment, play, type Scenario, type Version } from "./deployments.ts"

const plain: Version = { commit: "atStart", repeat: "never" }

/** Also checks the laws. */
const after = async (scenario: Scenario) => {
  const { bank, journal, report } = await play(scenario)
  assert.deepStrictEqual(Laws.check(journal).map(Laws.show), [])
  return {
    entries: bank.entries.map(({ to, what }) => `${what} ${to}`),
    outcomes: report!.calls.map(({ outcome }) => outcome._tag),
    states: report!.calls.flatMap(({ effects }) => effects.map(({ state }) => state))
  }
}

describe("a call that a handover kept from starting", () => {
  const handOver: Deployment = { version: plain, end: { handOverAt: 5, drain: 100 } }
  const replied = (bob: "answer" | "deny") =>
    after({
      shape: "both",
      limit: "concurrency",
      deployments: [handOver, { version: { ...plain, approval: "always" }, replies: { bob } }]
    })

  it("waits for an approval that the deployment has added", async () => {
    const { entries } = await replied("answer")
    assert.deepStrictEqual(entries.slice(3), ["answer bob", "began bob", "paid bob", "ended bob"])
  })

  it("never starts if that approval is denied", async () => {
    const { entries, outcomes } = await replied("deny")
    assert.deepStrictEqual([entries.slice(3), outcomes], [["deny bob"], ["Succeeded", "Denied"]])
  })
})
