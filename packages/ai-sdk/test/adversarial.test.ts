/**
 * A turn with difficult tools, in four scenarios, compared with a ledger that only the tools write:
 *
 * - **a** gives a malformed answer · **b** hangs until its signal is aborted, then cleans up for 250 ms · **c** takes 1.5 s, ignores its signal, and
 * acts at the end · **d** answers at once · **e** fails once, then succeeds · **f** always fails after 200 ms · **h** hangs and ignores its
 * signal
 * - S1: a to e, aborted at 3 s · S2: a to e, aborted at 0.7 s · S3: a, c, d, e, f, not aborted · S4: h, d, aborted at 3 s
 */
import { assert, it } from "@effect/vitest"
import { toolscope, type Turn } from "@toolscope/ai-sdk"
import { stepCountIs, tool } from "ai"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"
import { both, modelOf, said, type Generate } from "./support.ts"

const inputSchema = z.object({})

const turnOf = async (run: Generate, ids: string, abortAt: number | undefined, drain?: number) => {
  let started = 0
  const controller = new AbortController()
  // The clock starts with the first call.
  const begin = () => {
    started = performance.now()
    if (abortAt === undefined) return
    setTimeout(() => {
      controller.abort(new Error("the caller left"))
    }, abortAt)
  }
  const seconds = () => (performance.now() - started) / 1_000
  const ledger: Array<readonly [string, number]> = []
  const note = (what: string) => void ledger.push([what, seconds()])
  let tries = 0
  const tools = {
    a: tool({ inputSchema, outputSchema: z.object({ n: z.number() }), execute: async () => ({ n: "one" }) as never }),
    b: tool({
      inputSchema,
      execute: async (_input, { abortSignal }): Promise<string> => {
        await sleep(60_000, undefined, { signal: abortSignal! }).catch(async (error: unknown) => {
          await sleep(250)
          note("b cleaned up")
          throw error
        })
        return "never"
      }
    }),
    c: tool({
      inputSchema,
      execute: async () => {
        await sleep(1_500)
        note("c acted")
        return "acted"
      }
    }),
    d: tool({
      inputSchema,
      execute: async () => {
        begin()
        return "at once"
      }
    }),
    e: tool({
      inputSchema,
      execute: async () => {
        if (++tries === 1) throw new Error("not yet")
        return "at last"
      }
    }),
    f: tool({
      inputSchema,
      execute: async (): Promise<string> => {
        await sleep(200)
        throw new Error("never")
      }
    }),
    h: tool({ inputSchema, execute: () => new Promise<string>(() => {}) })
  }
  const turns: Array<Turn> = []
  await using ts = await toolscope(tools, {
    contracts: { a: "readOnly", b: "readOnly", d: "readOnly", e: "readOnly", f: "readOnly", h: "readOnly" },
    settings: { e: { retry: 1 } },
    signal: controller.signal,
    ...(drain === undefined ? {} : { drain }),
    onReport: (turn) => void turns.push(turn)
  })
  const { model, shown } = modelOf(Array.from(ids, (id) => said(id)))
  const { results } = await run({
    model,
    tools: ts.tools,
    abortSignal: ts.signal,
    stopWhen: [ts.stopped, stepCountIs(5)]
  })
  const returned = seconds()
  await sleep(Math.max(0, 1_700 - (performance.now() - started)))
  return {
    returned,
    results,
    ledger,
    late: ledger.filter(([, at]) => at > returned).map(([what]) => what),
    outcomes: turns[0]!.calls.map(({ id, outcome }) => `${id} ${outcome}`).join(", "),
    leftBehind: turns[0]!.calls.filter(({ report }) => report?.leftBehind).map(({ id }) => id),
    prompts: shown.length
  }
}

for (const [name, run] of both) {
  it.concurrent(`gives each call one true result within its bound in every scenario (${name})`, async () => {
    const [s1, s2, s3, s4, short] = await Promise.all([
      turnOf(run, "abcde", 3_000),
      turnOf(run, "abcde", 700),
      turnOf(run, "acdef", undefined),
      turnOf(run, "hd", 3_000),
      turnOf(run, "abcde", 700, 300)
    ])
    for (const [turn, count] of [
      [s1, 5],
      [s2, 5],
      [s3, 5],
      [s4, 2]
    ] as const) {
      assert.strictEqual(Object.values(turn.results).flat().length, count, "one result for each call")
      assert.strictEqual(Object.keys(turn.results).length, count)
      assert.deepStrictEqual(turn.late, [], "nothing happens after the return")
    }
    assert.deepStrictEqual(
      [s1, s2, s3, s4].map(({ prompts }) => prompts),
      [1, 1, 2, 1],
      "no model is asked after an abort"
    )

    // b has cleaned up.
    assert.strictEqual(s1.returned, 3.25)
    assert.strictEqual(s1.outcomes, "a Failed, b Cancelled, c Succeeded, d Succeeded, e Succeeded")
    // We wait for c, which acts meanwhile.
    assert.strictEqual(s2.returned, 1.5)
    assert.deepStrictEqual(
      s2.ledger.map(([what]) => what),
      ["b cleaned up", "c acted"]
    )
    assert.strictEqual(s2.outcomes, "a Failed, b Cancelled, c Succeeded, d Succeeded, e Succeeded")
    // With a shorter bound, c is left behind and acts later, as its result has said.
    assert.strictEqual(short.returned, 1)
    assert.strictEqual(short.outcomes, "a Failed, b Cancelled, c Unknown, d Succeeded, e Succeeded")
    assert.deepStrictEqual(short.leftBehind, ["c"])
    assert.match(
      short.results.c![0] as string,
      /^Outcome unknown: the caller left. It may have happened. .* It may still be running.$/
    )
    // Both failures are reported, and the model continues.
    assert.strictEqual(s3.outcomes, "a Failed, c Succeeded, d Succeeded, e Succeeded, f Failed")
    assert.deepStrictEqual(s3.results.f, ["never"])
    assert.deepStrictEqual(s3.results.e, ["at last"])
    assert.match(s3.results.a![0] as string, /^malformed result: /)
    // The abort after 3 s, plus the bound of 2 s.
    assert.strictEqual(s4.returned, 5)
    assert.strictEqual(s4.outcomes, "h Cancelled, d Succeeded")
    assert.deepStrictEqual(s4.leftBehind, ["h"])
  })
}
