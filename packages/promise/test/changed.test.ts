/**
 * A stored session that continues after a deployment has changed its tools.
 */
import { assert, describe, it } from "@effect/vitest"
import { call, contract, openLog, run, runSession, type SessionContext, type Tool, tool } from "@toolscope/promise"
import * as z from "zod"
import { noUnhandled, reasonOf } from "./asking.ts"

noUnhandled()

const start = async () => {
  const booked: Array<number> = []
  const bookUpTo = (most: number) =>
    tool({
      name: "book",
      parameters: z.object({ nights: z.number().max(most, "too many nights") }),
      contract: contract.irreversible,
      execute: ({ nights }) => booked.push(nights)
    })
  return { booked, lax: bookUpTo(9), strict: bookUpTo(3), session: { id: "s", log: await openLog() } }
}
type Started = Awaited<ReturnType<typeof start>>

const plan = { call: "book", params: { nights: 5 } }
const succeed = ({ status }: { readonly status: string }) => {
  if (status !== "succeeded") throw new Error(`the booking was ${status}`)
}
const ways = {
  run: ({ session }: Started, tools: ReadonlyArray<Tool>) => run(plan, { session, tools }).then(succeed),
  runSession: ({ session }: Started, tools: ReadonlyArray<Tool>) =>
    runSession(({ run }) => run(plan).then(succeed), { ...session, tools })
}

for (const [name, book] of Object.entries(ways))
  describe(name, () => {
    it("does not report a plan as refused if the plan has already run", async () => {
      const started = await start()
      await book(started, [started.lax])
      for (const [tools, fault] of [
        [[started.strict], "too many nights"],
        [[], '"book"']
      ] as const) {
        const reason = await reasonOf(book(started, tools))
        assert(reason._tag === "Diverged")
        assert.include(reason.why, fault)
      }
      await book(started, [started.lax])
      assert.deepStrictEqual(started.booked, [5])
    })

    it("runs a refused plan once its tool accepts it", async () => {
      const started = await start()
      assert.include(await book(started, [started.strict]).catch(String), "the booking was refused")
      await book(started, [started.lax])
      assert.deepStrictEqual(started.booked, [5])
    })
  })

it("a program that continued after a refusal diverges if its tool now accepts the refused plan", async () => {
  const { booked, lax, session, strict } = await start()
  const program = async ({ run }: SessionContext) =>
    (await run(plan)).status === "refused" && (await run(call(strict, { nights: 3 }))).status
  const runWith = (book: Tool) => runSession(program, { ...session, tools: [book] })
  assert.strictEqual(await runWith(strict), "succeeded")
  assert.strictEqual((await reasonOf(runWith(lax)))._tag, "Diverged")
  assert.deepStrictEqual([await runWith(strict), booked], ["succeeded", [3]])
})
