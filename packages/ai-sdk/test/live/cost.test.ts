/**
 * The statements and rows of a message. Polls depend on the time that it takes, so no limit counts them.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { assert, it } from "vitest"
import { approve, openShop, say, type Sent, statementsOf } from "../bench/shop.ts"

const rowsOf = (sent: ReadonlyArray<Sent>) => sent.flatMap(({ rows }) => rows)
const isOfChat = ({ params, sql }: Sent) =>
  String(params[0]).includes("shop") && !sql.includes("session, question FROM")

it("a message reads a few rows, however long its chat and its answer are", async () => {
  await using app = await openShop({ log: ":memory:" })
  const calls = ["read", "read", "read"] as const
  for (let i = 0; i < 20; i++) await say(app, "shop", { calls })
  const began = performance.now()
  const sent = (await statementsOf(() => say(app, "shop", { calls, times: 40, gap: 20 }))).filter(isOfChat)
  const seconds = (performance.now() - began) / 1_000
  const texts = sent.filter(({ params }) => String(params[3]).includes('"_tag":"Text"'))
  assert.isAtMost(texts.length, 2 + 13 * seconds)
  assert.isAtMost(sent.length - texts.length, 50 + seconds)
  assert.isAtMost(rowsOf(sent).length, 50)
})

it("an approval and its index read no earlier answer", async () => {
  await using app = await openShop({ log: ":memory:" })
  await say(app, "shop")
  await approve(app, "shop", await say(app, "shop", { calls: ["pay"] }))
  for (const word of ["marzipan", "one", "two", "three", "four"]) await say(app, "shop", { word })
  const sent = await statementsOf(async (sent) => {
    const asked = await say(app, "shop", { calls: ["pay"] })
    // the rows of the index have both approvals
    const isIndexed = ({ params, sql }: Sent) =>
      sql.includes("INTO toolscope_inbox ") && params.includes("open") && params.includes("closed")
    while (!sent.some(isIndexed)) await sleep(50)
    assert.strictEqual((await approve(app, "shop", asked)).text, "Done.")
  })
  assert.notInclude(JSON.stringify(rowsOf(sent)), "marzipan")
})
