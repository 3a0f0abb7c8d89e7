/**
 * A background call of one message ends around the next one: what a script and a page get.
 */
import { DefaultChatTransport } from "ai"
import { describe, expect, it } from "vitest"
import { gate, linesOf, open, type Piece, until } from "./chats.ts"
import { plain } from "./claude.ts"

const withBuild = async (answers: ReadonlyArray<ReadonlyArray<Piece>>) => {
  const built = gate()
  const app = await open([[{ call: "build" }], ["Started."], ...answers], {
    tools: { build: plain(() => built.then(() => "3 tests failed")) },
    settings: { build: { background: true } }
  })
  return { ...app, built }
}

describe("chats.send", () => {
  it("returns the answer to its own message, also when it is repeated", async () => {
    const written = gate()
    const { built, chats, history, model } = await withBuild([[written, "At nine."], ["The build is red."]])
    await chats.send("7", "Build it", { owner: "ada", id: "m1" })
    const ask = () => chats.send("7", "When do you open?", { owner: "ada", id: "m2" })
    const asked = ask()
    await until(() => model.doStreamCalls.length === 3)
    built.open()
    written.open()
    await until(async () => linesOf(await history()).includes("assistant: The build is red."))
    expect([(await asked).text, (await ask()).text]).toEqual(["At nine.", "At nine."])
  })

  it("returns the news about its own call once that has ended", async () => {
    const { built, chats, history } = await withBuild([["The build is red."]])
    const ask = () => chats.send("7", "Build it", { owner: "ada", id: "m1" })
    await ask()
    built.open()
    await until(async () => linesOf(await history()).includes("assistant: The build is red."))
    expect((await ask()).text).toBe("The build is red.")
  })
})

describe.each(["its history", "its last message"])("a page that posts %s", (what) => {
  const afterBuild = async (polls: boolean) => {
    const app = await withBuild([["The build is red."], ["Fine."]])
    const transport = new DefaultChatTransport({
      api: "http://localhost/api/chat",
      headers: { user: "ada" },
      fetch: (url, init) => app.chats.fetch(new Request(url, init)),
      prepareSendMessagesRequest: ({ id, messages }) => ({
        body: what === "its history" ? { id, messages } : { id, message: messages.at(-1) }
      })
    })
    const page = app.useChat({ transport })
    await page.sendMessage({ text: "Build it" })
    app.built.open()
    // unlike a request for the history, this tells the server nothing about the page
    await until(async () => linesOf(await app.chats.messages("7")).includes("assistant: The build is red."))
    if (polls) await page.resumeStream()
    await page.sendMessage({ text: "Thanks" })
    await page.resumeStream()
    return page.messages.flatMap(({ parts }) => parts).flatMap((part: any) => part.data ?? [])
  }

  it("gets a result that it has not polled for with the next reply", async () =>
    expect(await afterBuild(false)).toMatchObject([{ output: "3 tests failed", reply: "The build is red." }]))

  it("does not get a result again that it has", async () => expect(await afterBuild(true)).toHaveLength(1))
})

it("the stop route spares background calls on request, and refuses a value that it cannot read", async () => {
  const { history, post, useChat } = await withBuild([])
  await useChat().sendMessage({ text: "Build it" })
  const after = async (query: string) => [
    (await post(`/7/stop${query}`, {})).status,
    Object((await history()).at(-1)!.metadata).background
  ]
  expect(await after("?keepBackground=yes")).toEqual([400, 1])
  expect(await after("?keepBackground=true")).toEqual([204, 1])
  expect(await after("")).toEqual([204, 0])
})
