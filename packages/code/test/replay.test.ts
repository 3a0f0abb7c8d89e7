/**
 * A program continues in another run as if nothing had happened.
 */
import { Log, Session } from "@toolscope/core"
import { Laws } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import { describe, expect, it } from "vitest"
import { scaled } from "../../../scripts/vitest/effort.ts"
import { survivesCrashes } from "./crashes.ts"
import { endOf, inThisThread, programOf, world } from "./world.ts"

/** Runs a program until it is suspended. `approve` continues it with the timings reversed. */
const suspended = async (code: string) => {
  const [log, lines] = [Log.memory(), [] as Array<string>]
  const run = (delay?: (ms: number) => number) =>
    Session.run(programOf(code, world(lines, delay).tools), { id: "s", log }).pipe(inThisThread(() => 5))
  const { questions } = (await Effect.runPromise(Effect.flip(run()))) as any
  const approve = async (answer: unknown = true) => {
    for (const { id } of questions) await Effect.runPromise(Session.answer(log, "s", id, answer as never))
    const end = endOf(await Effect.runPromise(run((ms) => 300 - ms)))
    Laws.expectLaws(await Effect.runPromise(Session.journal(log, "s")))
    return end
  }
  return { approve, lines, questions }
}

describe("an approval", () => {
  it("continues with the same winner, order, times and random numbers", async () => {
    const { approve, lines, questions } = await suspended(`
      const order = [], began = Date.now()
      const winner = await Promise.race([tools.get({ id: "fast", ms: 10 }), tools.get({ id: "slow", ms: 290 })])
      await Promise.all([200, 100, 10].map(async (ms) => { await tools.get({ ms }); order.push(ms + "@" + Date.now()) }))
      await sleep(20)
      const seen = [winner, order, began, Date.now(), Math.random()].join()
      await tools.put({ id: seen })
      await Promise.all([tools.pay({ id: "a" }), tools.pay({ id: "b" })])
      return seen`)
    expect(questions.map(({ params }: any) => params.id)).toEqual(["a", "b"])
    const { value } = await approve()
    expect(lines.toSorted()).toEqual(["pay a", "pay b", `put ${value}`])
  })

  it("waits until the other branches have got as far as they can", async () => {
    const { lines, questions } = await suspended(`
      await Promise.all([tools.pay({ id: "a" }), (async () => { for (const id of "123") await tools.put({ id }); await tools.pay({ id: "b" }) })()])`)
    expect([questions.length, lines]).toEqual([2, ["put 1", "put 2", "put 3"]])
  })

  it("suspends a program that also sleeps", async () => {
    const { approve } = await suspended(`return timeout(86_400_000, tools.pay({ id: "a" }))`)
    expect(await approve()).toMatchObject({ value: "a" })
  })

  it("keeps the assignments of finished blocks, and undoes an open one later", async () => {
    const { approve, lines } = await suspended(`
      const ids = []
      await atomic(async () => { ids.push(await tools.hold({ id: "a" })) })
      try { await atomic(async () => { ids.push(await tools.hold({ id: "b" })); await tools.fail() }) } catch (e) { ids.push(e.undone) }
      await atomic(async () => { await tools.hold({ id: "c" }); await tools.rent({ id: "d" }); await tools.fail() }).catch(() => {})
      return ids`)
    expect(await approve()).toMatchObject({ value: ["a", "b", true] })
    expect(lines).toEqual(["hold a", "hold b", "undo b", "hold c", "rent d", "undo d", "undo c"])
  })

  it("throws a person's no, which retry does not ask again", async () => {
    const { approve, lines } = await suspended(`await retry(3, () => tools.pay())`)
    expect(await approve({ approved: false, reason: "too much" })).toMatchObject({
      error: "line 1: Denied: pay: too much",
      outcomes: ["pay Denied"]
    })
    expect(lines).toEqual([])
  })

  it("tells the model of an edit", async () => {
    const { approve } = await suspended(`return tools.pay({ id: "800" })`)
    const { calls, value } = await approve({ approved: true, params: { id: "80" } })
    expect([value, calls[0].message]).toEqual(["80", 'A person changed its parameters to {"id":"80"}'])
  })
})

it("random programs obey the laws and list every change, also after a crash", async () => {
  for (let seed = 1; seed <= scaled(12); seed++) await survivesCrashes(seed, 3)
})
