/**
 * Text on its way from the model to the page and to the log.
 */
import { DatabaseSync } from "node:sqlite"
import { assert, expect, it } from "vitest"
import { joinDeltas } from "../../src/internal/chat/steps/joinDeltas.ts"
import { fileOfLog, gate, linesOf, open, until } from "./chats.ts"

const delta = (delta: string, id = "t") => ({ type: "text-delta", id, delta }) as const

it("joins the tokens of one text after its first, and keeps those before an error", async () => {
  const signed = { ...delta("f", "u"), providerMetadata: { google: { signature: "x" } } }
  async function* parts() {
    yield* [delta("a"), delta("b"), delta("c"), delta("d", "u"), delta("e", "u"), signed, delta("g"), delta("h")]
    throw new Error("reset")
  }
  const seen: Array<unknown> = []
  const joined = joinDeltas(ReadableStream.from(parts()), (part) => part, 600_000)
  await expect(joined.pipeTo(new WritableStream({ write: (part) => void seen.push(part) }))).rejects.toThrow("reset")
  assert.deepStrictEqual(seen, [delta("a"), delta("bc"), delta("de", "u"), signed, delta("g"), delta("h")])
})

it("the text of a model that pauses reaches the page, and a tab on another instance", async () => {
  const [log, pause] = [fileOfLog(), gate()]
  const [one, other] = [await open([["a", "b", "c", pause]], { log }), await open([], { log })]
  const page = one.useChat()
  const sent = page.sendMessage({ text: "Hi" })
  await until(() => linesOf(page.messages).includes("assistant: abc"))
  await until(async () => linesOf(await other.history()).includes("assistant: abc"))
  pause.open()
  await sent
})

it("a takeover while text is ahead leaves the page with the answer of the new instance", async () => {
  const [log, pause] = [fileOfLog(), gate()]
  const old = await open([["Stored, ", pause, "and lost.", gate()]], { log, drain: 10 })
  const page = old.useChat()
  const sent = page.sendMessage({ text: "Hi" })
  await until(async () => linesOf(await old.history()).includes("assistant: Stored, "))
  const next = await open([["Anew."]], { log, pollEvery: "1 hour" })
  using database = new DatabaseSync(log, { timeout: 10_000 })
  // the old instance waits for a lock, as it would for a database that it has lost
  database.exec("BEGIN IMMEDIATE")
  pause.open()
  await until(() => linesOf(page.messages).includes("assistant: Stored, and lost."))
  database.exec(`UPDATE toolscope_work SET holder = NULL, due = 0, crashes = 1;
    CREATE TRIGGER lose BEFORE INSERT ON toolscope_mail WHEN NEW.body LIKE '%and lost%' BEGIN SELECT RAISE(ABORT, 'lost'); END;
    COMMIT`)
  await Promise.all([next.chats.work({ timeout: "1 second" }), sent])
  const expected = ["user: Hi", "assistant: Anew."]
  assert.deepStrictEqual(
    [page.error, linesOf(page.messages), linesOf(await next.history())],
    [undefined, expected, expected]
  )
})
