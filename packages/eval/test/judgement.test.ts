/**
 * One table for the judgement of a call, and for the words in which the agent, the AI SDK bridge and the gateway tell it to a model.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Judgement from "@toolscope/core/internal/shared/judgement"
import { call, type Contract, type ExecuteContext, run, tool } from "@toolscope/promise"
import { setTimeout as sleep } from "node:timers/promises"
import { entries, planOf, type Scene, toolsOf } from "./entries.ts"

interface Row extends Scene {
  readonly judged: Pick<Judgement.Judgement, "stands" | "changes"> & Partial<Judgement.Judgement>
  /** The messages of the agent, the AI SDK and the gateway. */
  readonly told: readonly [agent: string, aiSdk: string, gateway: string]
}

const undoable = { effect: "additive", compensate: () => {} } satisfies Contract
const marked = { effect: "additive", commit: "marked" } satisfies Contract
const fail = (message: string) => Promise.reject(new Error(message))
const hang = ({ signal }: ExecuteContext) => sleep(60_000, undefined, { signal })
const mail = tool({ name: "mail", contract: { effect: "additive" }, execute: () => fail("connection reset") })

const table: Record<string, Row> = {
  "a success": {
    contract: undoable,
    execute: () => "done",
    judged: { stands: true, changes: "remain" },
    told: ["done", "done", "succeeded"]
  },
  "a success with a change in doubt": {
    contract: marked,
    execute: async ({ fanout }) => (await fanout(call(mail), { tools: [mail] }), "done"),
    judged: { stands: true, changes: "inDoubt" },
    told: [
      "One of its changes is in doubt. Check what happened, and tell the person.",
      "One of its changes is in doubt. Check what happened, and tell the person.\ndone",
      "succeeded; one of its effects is in doubt: check what happened, and tell the person"
    ]
  },
  "the undone loser of a race that succeeded": {
    contract: undoable,
    execute: () => sleep(50, "done"),
    beside: "winner",
    judged: { stands: false, changes: "undone" },
    told: [
      "Succeeded, but was undone, because the rest of its plan failed or did not need it.",
      "Succeeded, but was undone, because the rest of its plan failed or did not need it.",
      "succeeded, but its value was not used; its effect was undone; not needed: other answered first"
    ]
  },
  "a success whose undo failed": {
    contract: { ...undoable, compensate: () => fail("closed") },
    execute: () => "done",
    beside: "failure in atomic",
    judged: { stands: false, changes: "undoFailed" },
    told: [
      "Succeeded, but should have been undone, and that failed. It may still be in effect. Check what happened, and tell the person.",
      "Succeeded, but should have been undone, and that failed. It may still be in effect. Check what happened, and tell the person.",
      'succeeded, but its value was not used; its effect could not be undone: "closed": check what happened, and tell the person'
    ]
  },
  "a success that was partly undone": {
    contract: { ...marked, compensate: "atCommit" },
    execute: async ({ commit, fanout }) => {
      const send = tool({ name: "send", contract: { effect: "additive" }, execute: () => "sent" })
      await commit(() => "room", { compensate: () => {} })
      return (await fanout(call(send), { tools: [send] }), "done")
    },
    beside: "failure in atomic",
    judged: { stands: false, changes: "partlyUndone" },
    told: [
      "Succeeded, but some of its changes were undone, and others remain. Check what happened, and tell the person.",
      "Succeeded, but some of its changes were undone, and others remain. Check what happened, and tell the person.",
      "succeeded, but its value was not used; some of its effects were undone, but not all"
    ]
  },
  "a failure that changed nothing": {
    contract: { effect: "additive", failure: "nothing" },
    execute: () => fail("sold out"),
    judged: { stands: false, changes: "none", error: "rejected: Error: sold out" },
    told: ["sold out. Nothing was changed.", "sold out", 'failed: "sold out"']
  },
  "a failure that may have acted": {
    contract: { effect: "additive" },
    execute: () => fail("connection reset"),
    judged: { stands: false, changes: "inDoubt", isFromEarlierAttempt: false },
    told: [
      "connection reset. It may have happened. A repeat needs the user's consent, so tell them.",
      "connection reset. It may have happened. A repeat needs the user's consent, so tell them.",
      'failed: "connection reset"; it may have acted anyway: a repeat needs the user\'s consent, and asks them for it'
    ]
  },
  "an ordinary error": {
    contract: { effect: "additive" },
    execute: () => fail("wrong fare"),
    judged: { stands: false, changes: "inDoubt" },
    told: [
      "wrong fare. The error does not say whether anything was changed.",
      "wrong fare. The error does not say whether anything was changed.",
      'failed: "wrong fare"; the error does not say whether anything was changed'
    ]
  },
  "a harmless failure after an attempt in doubt": {
    contract: { effect: "destructive", repeat: "natural", failure: "nothing" },
    execute: (context) => (context.attempt === 1 ? hang(context) : fail("not found")),
    settings: { timeout: 20, retry: 1 },
    judged: { stands: false, changes: "inDoubt", isFromEarlierAttempt: true },
    told: [
      "not found. An earlier attempt may have happened. Repeating it is safe.",
      "not found. An earlier attempt may have happened. Repeating it is safe.",
      'failed: "not found"; an earlier attempt may have acted anyway: repeating it is safe'
    ]
  },
  "a timeout without a probe": {
    contract: { effect: "additive" },
    execute: hang,
    settings: { timeout: 20 },
    judged: { stands: false, changes: "inDoubt" },
    told: [
      "Outcome unknown: no answer within 20 ms. It may have happened. A repeat needs the user's consent, so tell them.",
      "Outcome unknown: no answer within 20 ms. It may have happened. A repeat needs the user's consent, so tell them.",
      'OUTCOME UNKNOWN: "no answer within 20 ms"; it may have acted: a repeat needs the user\'s consent, and asks them for it; stopped: "no answer within 20 ms"'
    ]
  },
  "a timeout whose probe said yes": {
    contract: { effect: "additive", probe: () => true },
    execute: hang,
    settings: { timeout: 20 },
    judged: { stands: false, changes: "remain", check: [] },
    told: [
      "No result: no answer within 20 ms. It had already changed something, and that remains.",
      "No result: no answer within 20 ms. It had already changed something, and that remains.",
      'no result: "no answer within 20 ms"; it has acted; stopped: "no answer within 20 ms"'
    ]
  },
  "a failure after one commit, in the next": {
    contract: marked,
    execute: async ({ commit }) => (await commit(() => "paid"), commit(() => fail("connection reset"))),
    judged: { stands: false, changes: "inDoubt" },
    told: [
      "connection reset. It had already changed something, and that remains. Another of its changes is in doubt. Check what happened, and tell the person.",
      "connection reset. It had already changed something, and that remains. Another of its changes is in doubt. Check what happened, and tell the person.",
      'failed: "connection reset"; it has acted; one of its effects is in doubt: check what happened, and tell the person'
    ]
  },
  "a question that a person refused": {
    contract: marked,
    execute: ({ ask }) => ask({ prompt: "Sure?", schema: { type: "boolean" } }),
    judged: { stands: false, changes: "none", denial: "not today" },
    told: [
      "Not allowed: not today. Nothing was changed. Ask before you repeat it.",
      "Not allowed: not today. Nothing was changed. Ask before you repeat it.",
      'denied: "the user declined". Ask before you repeat it.'
    ]
  }
}

for (const [name, row] of Object.entries(table))
  describe(name, () => {
    it("is judged once", async () => {
      const { calls, questions } = await run(planOf(row), {
        tools: toolsOf(row),
        onQuestion: ({ id }, { deny }) => deny(id, { reason: "not today" })
      })
      assert.deepInclude(Judgement.of(calls[0]!, questions), row.judged)
    })

    entries.forEach(([entry, tell], i) => {
      it(`reads the same through ${entry}`, async () => {
        assert.strictEqual(await tell(row), row.told[i])
      })
    })
  })
