/**
 * The published clients of both protocols, in front of a chat whose calls outlive their turn.
 */
import { HttpAgent } from "@ag-ui/client"
import { Chat as Client } from "@ai-sdk/react"
import { Chat, ChatRoutes, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { DefaultChatTransport } from "ai"
import * as Effect from "effect/Effect"
import { HttpRouter } from "effect/http"
import * as Layer from "effect/Layer"
import { expect, it, onTestFinished, vi } from "vitest"
import { gate } from "./chats.ts"

const serve = (routes: typeof ChatRoutes.useChat) => {
  const built = gate()
  const Build = Tool.make("build", {
    contract: Contract.readOnly,
    handler: () => Effect.promise(() => built.then(() => "green"))
  })
  const model = ScriptedModel.byPlace(({ content }) => {
    if (content.length === 1) return [{ call: "build", id: "b" }]
    return JSON.stringify(content).includes("toolscope_ended") ? "Finished." : "It still runs."
  })
  const chats = Chat.layer({ host: Chat.local(SqliteLog.make(":memory:")), tools: [Build], asyncAfter: 0 })
  const app = routes({ path: "/chat", user: () => Effect.succeed({ id: "ada" }) }).pipe(
    Layer.provide(Layer.provide(chats, model))
  )
  const { dispose, handler } = HttpRouter.toWebHandler(app as Layer.Layer<never>, { disableLogger: true })
  onTestFinished(dispose)
  const fetch = (url: any, init?: RequestInit) => handler(new Request(url, init))
  return { built, fetch, url: "http://localhost/chat" }
}

const until = (check: () => void) => vi.waitFor(check, { timeout: 10_000 })

const openPage = () => {
  const { built, fetch, url } = serve(ChatRoutes.useChat)
  const page = new Client({ id: "7", transport: new DefaultChatTransport({ api: url, fetch }) })
  const parts = (): Array<any> => page.messages.flatMap(({ parts }) => parts)
  const shown = () =>
    parts().flatMap(({ data, state, text, toolCallId }) => text ?? data?.output ?? (toolCallId && state) ?? [])
  return { built, fetch, page, shown, url }
}

it("useChat shows a late call as running, and can stop it", async () => {
  const { fetch, page, shown, url } = openPage()
  const sent = page.sendMessage({ text: "Go" })
  await until(() => expect(shown()).toEqual(["Go", "input-available", "It still runs."]))
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: '{"call":"b"}' }
  expect(await (await fetch(`${url}/7/stop-call`, request)).json()).toEqual({ stopped: true })
  await sent
  expect(shown()).toEqual(["Go", "output-error", "It still runs.", "Finished."])
})

it("useChat gets a result that follows a second message, although it cannot change the first answer", async () => {
  const { built, page, shown } = openPage()
  void page.sendMessage({ text: "Go" })
  await until(() => expect(shown()).toContain("It still runs."))
  await page.stop()
  const sent = page.sendMessage({ text: "And?" })
  await until(() => expect(shown().slice(-2)).toEqual(["And?", "It still runs."]))
  built.open()
  await sent
  expect(shown().slice(-3)).toEqual(["It still runs.", "green", "Finished."])
})

it.each([false, true])("AG-UI gets one result for a late call (after a second message: %s)", async (writesAgain) => {
  const { built, fetch, url } = serve(ChatRoutes.agUi)
  const open = (initialMessages: Array<any>) => new HttpAgent({ url, fetch, threadId: "7", initialMessages })
  const texts = ({ messages }: HttpAgent) => messages.flatMap(({ content }) => content || [])
  let agent = open([{ id: "m1", role: "user", content: "Go" }])
  let running = agent.runAgent()
  await until(() => expect(texts(agent)).toEqual(["Go", "It still runs."]))
  if (writesAgain) {
    agent = open([...agent.messages, { id: "m2", role: "user", content: "And?" }])
    running = Promise.all([agent.runAgent(), running]).then(([last]) => last)
    await until(() => expect(texts(agent).slice(-2)).toEqual(["And?", "It still runs."]))
  }
  built.open()
  await running
  expect(agent.messages.filter(({ role }) => role === "tool")).toMatchObject([{ toolCallId: "b", content: "green" }])
  expect(texts(agent).at(-1)).toBe("Finished.")
})

it("AG-UI can stop a late call", async () => {
  const { fetch, url } = serve(ChatRoutes.agUi)
  const agent = new HttpAgent({
    url,
    fetch,
    threadId: "7",
    initialMessages: [{ id: "m1", role: "user", content: "Go" }]
  })
  const running = agent.runAgent()
  await until(() => expect(agent.messages.at(-1)?.content).toBe("It still runs."))
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: '{"call":"b"}' }
  expect(await (await fetch(`${url}/7/stop-call`, request)).json()).toEqual({ stopped: true })
  await running
  const results = agent.messages.filter(({ role }) => role === "tool")
  expect(results).toMatchObject([{ toolCallId: "b", metadata: { outcome: "Cancelled" } }])
  expect(agent.messages.at(-1)?.content).toBe("Finished.")
})
