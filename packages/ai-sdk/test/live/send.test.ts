import { assert, expect, it, vi } from "@effect/vitest"
import { createChats } from "../../src/chat.ts"
import { fileOfLog, payInto, scripted, until } from "./chats.ts"

const ada = { owner: "ada", id: "order-1" }

it("resolves with the open questions, and after a restart and a yes with the answer", async () => {
  const paid: Array<number> = []
  const model = scripted([["Paying.", { call: "pay", input: { euros: 5 } }], ["Paid."], ["Bye."]])
  const options = { model, log: fileOfLog(), tools: { pay: payInto(paid) } }
  const first = await createChats(options)
  const { end, questions } = await first.send("7", "Pay", ada).finally(first.close)
  assert.deepStrictEqual([end, questions.map(({ tool }) => tool), paid], ["Suspended", ["pay"], []])

  await using chats = await createChats(options)
  assert.deepStrictEqual((await chats.send("7", "Pay", ada)).questions, questions)
  await chats.answer("7", questions[0]!.id, true)
  const answer = { end: "Answered", text: "Paid.", questions: [] }
  assert.deepStrictEqual(await chats.send("7", "Pay", ada), answer)
  assert.strictEqual((await chats.send("7", "Thanks", { ...ada, id: "2" })).text, "Bye.")
  assert.deepStrictEqual([await chats.send("7", "Pay", ada), paid], [answer, [5]])
})

it("rejects if the model fails, and continues with the same id", async () => {
  const model = scripted([["Hello."]])
  const outage = vi.spyOn(model, "doStream").mockRejectedValue(new Error("down"))
  await using chats = await createChats({
    model,
    log: ":memory:",
    maxRetries: 0
  })
  await expect(chats.send("7", "Hi", ada)).rejects.toThrow("send it again with the same id")
  outage.mockRestore()
  const both = await Promise.all([chats.send("7", "Hi", ada), chats.send("7", "Hi", ada)])
  assert.deepStrictEqual(
    both.map(({ text }) => text),
    ["Hello.", "Hello."]
  )
})

it("advises no further try of a failed message that a later one has followed", async () => {
  const model = scripted([["Hello."]])
  const outage = vi.spyOn(model, "doStream").mockRejectedValue(new Error("down"))
  await using chats = await createChats({ model, log: ":memory:", maxRetries: 0 })
  await expect(chats.send("7", "Hi", ada)).rejects.toThrow("send it again")
  outage.mockRestore()
  await chats.send("7", "Ho", { ...ada, id: "2" })
  await expect(chats.send("7", "Hi", ada)).rejects.toThrow("cannot be continued")
})

it("refuses another text, another owner, a missing id, and a request without the option user", async () => {
  await using chats = await createChats({ model: scripted([["Hello."]]), log: ":memory:" })
  await chats.send("7", "Hi", ada)
  await expect(chats.send("7", "Ho", ada)).rejects.toThrow("pass a new id")
  await expect(chats.send("7", "Hi", { ...ada, owner: "bob" })).rejects.toMatchObject({ reason: { _tag: "InvalidId" } })
  await expect(chats.send("7", "Hi", { owner: "ada" } as never)).rejects.toThrow("pass id")
  await expect(chats.send(undefined as never, "Hi", ada)).rejects.toThrow("the id of the chat")
  await expect(chats.fetch(new Request("http://localhost/api/chat"))).rejects.toThrow("user is required")
})

it("rejects if the chats are closed before the answer", async () => {
  const model = scripted([[new Promise(() => {})]])
  const chats = await createChats({ model, log: ":memory:", drain: 1 })
  const refused = expect(chats.send("7", "Hi", ada)).rejects.toThrow("closed before the answer")
  await until(() => model.doStreamCalls.length > 0)
  await chats.close()
  await refused
})
