/**
 * Chats whose users have connected hosted MCP servers, with tokens of their own.
 */
import { readFileSync } from "node:fs"
import { assert, it, onTestFinished } from "vitest"
import { serve } from "../../../mcp/conformance/loopback.ts"
import { type Hosted, hosted } from "../../../mcp/test/fixtures/hosted.ts"
import { fileOfLog, open, until } from "./chats.ts"

const site = async () => {
  const made = await hosted()
  onTestFinished(made.close)
  return made
}

const entryAt = ({ grant, url }: Hosted) => {
  const { access_token } = grant()
  return { url, authProvider: { token: async () => access_token } }
}

it("renews each user's token within a reply, and shows it to no model, page or log", async () => {
  const tracker = await site()
  tracker.rules.onCall = tracker.expire
  const tokens: Record<string, Array<string>> = { ada: [], bob: [] }
  const log = fileOfLog()
  const reply = [[{ call: "tracker__echo" }], [{ call: "tracker__echo", input: { fails: true } }], ["Done."]]
  const app = await open([...reply, ...reply], {
    log,
    mcp: ({ userId }) => {
      const own = tokens[userId]!
      const onUnauthorized = async () => void own.push(tracker.grant().access_token)
      const authProvider = { token: async () => own.at(-1), onUnauthorized }
      return { mcpServers: { tracker: { url: tracker.url, authProvider } } }
    }
  })
  const pages = []
  for (const user of ["ada", "bob"]) {
    const chat = app.useChat({ id: user }, user)
    await chat.sendMessage({ text: "Who am I?" })
    pages.push(chat.messages)
  }
  await app.chats.close()
  const owners = tracker.seen.calls.map(({ token }) => (tokens.ada!.includes(token) ? "ada" : "bob"))
  assert.deepStrictEqual(owners, ["ada", "ada", "bob", "bob"])
  for (const shown of [JSON.stringify(pages), JSON.stringify(app.model.doStreamCalls), readFileSync(log, "latin1")]) {
    assert.include(shown, "you sent [redacted token]")
    for (const token of tracker.seen.tokens) assert.notInclude(shown, token)
  }
})

it("keeps the other servers if one is revoked and one hangs, also for a call that waits for its approval", async () => {
  const [tracker, wiki] = [await site(), await site()]
  const silent = await serve(() => new Promise(() => {}))
  onTestFinished(silent.close)
  const mcpServers = { tracker: { ...entryAt(tracker), approval: "always" }, wiki: entryAt(wiki) }
  wiki.revoke()
  const mcp = () => ({ mcpServers: { ...mcpServers, silent: { url: silent.url } } })
  const chat = (await open([[{ call: "tracker__file" }]], { mcp, setupTimeout: "3 seconds" })).useChat()
  await chat.sendMessage({ text: "File the bug" })
  const [waiting] = chat.messages.at(-1)!.parts.filter((part) => "approval" in part) as Array<any>
  await chat.addToolApprovalResponse({ id: waiting.approval.id, approved: true })
  await until(() => tracker.seen.calls.length === 1)
})

it("keeps an approved call until its own server accepts the token again", async () => {
  const tracker = await site()
  const mcp = () => ({ mcpServers: { tracker: { ...entryAt(tracker), approval: "always" } } })
  const chat = (await open([[{ call: "tracker__file" }]], { mcp })).useChat()
  await chat.sendMessage({ text: "File the bug" })
  tracker.rules.refusesAll = true
  const [waiting] = chat.messages.at(-1)!.parts.filter((part) => "approval" in part) as Array<any>
  await chat.addToolApprovalResponse({ id: waiting.approval.id, approved: true })
  await until(() => chat.error !== undefined)
  tracker.rules.refusesAll = false
  await until(() => tracker.seen.calls.length === 1)
})
