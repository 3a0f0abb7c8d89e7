/**
 * A process of `ownLoop.test.ts`. Each line of its input is an order, which a user asks it to pay.
 */
import { toolscope } from "@toolscope/ai-sdk"
import { createChats } from "@toolscope/ai-sdk/chat"
import { isPlainRefusal, openLog } from "@toolscope/promise"
import { tool } from "ai"
import { writeSync } from "node:fs"
import { createInterface } from "node:readline"
import * as z from "zod"
import { modelOf, said, stream } from "../../../ai-sdk/test/support.ts"

const [entry, url, bank] = process.argv.slice(2) as [string, string, string]
const pay = tool({
  inputSchema: z.object({ order: z.string() }),
  execute: async ({ order }) => (await fetch(`${bank}/${order}`, { method: "POST" })).text()
})
const contracts = { pay: { effect: "destructive", identity: ["order"], isAnswer: isPlainRefusal } } as const
const log = entry === "route" ? await openLog(url) : undefined

/** Warnings may go to standard output at any moment. */
const report = (result: unknown) => writeSync(3, `${JSON.stringify(result)}\n`)

for await (const order of createInterface(process.stdin)) {
  const { model } = modelOf([said(crypto.randomUUID(), "pay", { order })])
  if (log === undefined) {
    await using chats = await createChats({ model, log: url, tools: { pay }, contracts })
    report(await chats.send("7", `Pay ${order}`, { owner: "ada", id: order }))
  } else {
    const { tools } = await toolscope({ pay }, { conversation: "chat-7", log, contracts })
    report((await stream({ model, tools })).results)
  }
}
