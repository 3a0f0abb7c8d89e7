/**
 * A run that was stored under rules 1 continues under them, and one that begins today follows rules 2.
 */
import { assert, describe, it } from "@effect/vitest"
import { Log, Questions, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import { readFileSync } from "node:fs"
import { programs } from "../../golden/rules.ts"
import { runProcess } from "../process.ts"

type Name = keyof ReturnType<typeof programs>

const stored = (name: Name): ReadonlyArray<Json> =>
  JSON.parse(readFileSync(new URL(`../../golden/0e67a7d4/${name}.json`, import.meta.url), "utf8"))

/** Continues the log, and approves everything. Returns what the tools did, and how the calls before the last one ended. */
const continued = async (name: Name, ticks: ReadonlyArray<Json>) => {
  const log = Log.memory()
  ticks.forEach(Effect.runSync(log.open("golden")).append)
  const acts: Array<string> = []
  const approves = Questions.answering(({ id }, { answer }) => Effect.delay(answer(id, true), 1))
  const program = Effect.provide(programs((what) => acts.push(what))[name], approves)
  const { exit } = await runProcess(Session.run(program, { id: "golden", log }))
  const calls = Effect.runSync(exit!).calls.slice(0, -1)
  return {
    acts,
    calls: calls.map(({ attempts, outcome, stoppedBy }) => stoppedBy?.reason ?? `${outcome._tag} ${attempts}`)
  }
}

describe("a log of 0e67a7d4", () => {
  const timeout = "no answer within 10 ms"
  const expected: Record<Name, object> = {
    resourceOrder: { acts: ["set 400"], calls: ["Succeeded 1", "Succeeded 1"] },
    lateValue: { acts: [], calls: [timeout] },
    nestedDeadlines: { acts: [], calls: ["the deadline of 10 ms at /0/0 elapsed", "an essential call in /0 failed"] },
    retriedChild: { acts: [], calls: ["Succeeded 2"] },
    writeAfterLeftBehind: { acts: [], calls: ["Succeeded 1"] }
  }

  it.each(Object.keys(expected) as Array<Name>)("continues as it began: %s", async (name) => {
    assert.deepStrictEqual<object>(await continued(name, stored(name)), expected[name])
  })

  it("differs from a run that begins today", async () => {
    assert.deepStrictEqual((await continued("resourceOrder", [])).acts, ["set 400", "set 40"])
    assert.deepStrictEqual((await continued("lateValue", [])).acts, ["attempt 1", "attempt 2"])
    assert.deepStrictEqual(await continued("retriedChild", []), { acts: ["mail"], calls: ["Failed 1"] })
    assert.deepStrictEqual(await continued("writeAfterLeftBehind", []), { acts: [], calls: ["Failed 1"] })
    const outer = "the deadline of 10 ms at /0 elapsed"
    assert.deepStrictEqual((await continued("nestedDeadlines", [])).calls, [outer, outer])
  })
})
