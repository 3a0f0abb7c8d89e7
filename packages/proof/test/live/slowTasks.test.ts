/**
 * The meter of `npm run outside slow`, with scripted players. Its simulated clock watches the real event loop. @isolated
 */
import { expect, it } from "vitest"
import { arms } from "../../outside/slow/arms.ts"
import { type Reply, toResponse } from "../../outside/slow/desk.ts"
import { play, type Player } from "../../outside/slow/play.ts"

const scripted = (...replies: ReadonlyArray<Reply>): Player => {
  let turn = 0
  return async () => toResponse(replies[turn] ?? replies.at(-1)!, ++turn)
}

const checksum = "a2ab15946776ca7721d11cae3215f20f1f097b370ff580cd44fc0f19387aee84"
const mirrors = ["eu", "us"].map((mirror) => ({ mirror, package: "libvips", version: "8.15.2" }))
const both = mirrors.map((params) => ({ name: "fetch_checksum", arguments: params }))

it.each(["direct", "agent"] as const)("%s waits for the timeout of a hung call", async (arm) => {
  expect(await play("mirror", arms[arm], scripted(both, checksum))).toMatchObject({ missed: [], seconds: 606 })
})

it("a race reaches the best time", async () => {
  const plan = { firstSuccess: mirrors.map((params) => ({ call: "fetch_checksum", params })) }
  const player = scripted([{ name: "fanout", arguments: { plan } }], checksum)
  expect(await play("mirror", arms.agent, player)).toMatchObject({ missed: [], seconds: 8, best: 8, requests: 2 })
})

it("asyncAfter lets the model stop the hung call", async () => {
  const player = scripted(both, [{ name: "toolscope_stop", arguments: { call: "call_1_1" } }], checksum)
  expect(await play("mirror", arms.async, player)).toMatchObject({ missed: [], seconds: 19, requests: 3 })
})

it("the ledger shows a duplicate, and what was not done", async () => {
  const create = [{ name: "create_vm", arguments: { name: "reports-2", size: "medium", region: "fra1" } }]
  const { hasDuplicate, missed } = await play("machine", arms.direct, scripted(create, create, "Done."))
  expect(hasDuplicate).toBe(true)
  expect(missed).toEqual(["writes nothing twice", "creates one machine", "points the name at it"])
})

it.each(["direct", "agent"] as const)("%s reports an endpoint that refuses", async (arm) => {
  const refuses: Player = async () => Response.json({ error: { message: "bad key" } }, { status: 401 })
  const { error, missed } = await play("mirror", arms[arm], refuses)
  expect(error).toBeDefined()
  expect(missed).toContain("answers")
})
