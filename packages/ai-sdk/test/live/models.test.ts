import { Agent, AiSdkModel } from "@toolscope/agent"
import { createChats } from "@toolscope/ai-sdk/chat"
import * as Effect from "effect/Effect"
import { assert, expect, it } from "vitest"
import { clientsOf, linesOf, payInto, scripted } from "./chats.ts"

const rest = { log: ":memory:", user: () => ({ id: "ada" }) }
const down = [new Error("overloaded")]

it("lets the next model of a list take over one call of a chat, with its own settings and price", async () => {
  const [paid, charged]: [Array<number>, Array<string>] = [[], []]
  const chargeAs = (name: string) => () => (charged.push(name), { [name]: 1 })
  const [first, second] = [scripted([[{ call: "pay", input: { euros: 5 } }], down]), scripted([["It is paid."]])]
  await using chats = await createChats({
    ...rest,
    model: [first, { model: second, temperature: 0, charge: chargeAs("spare") }],
    modelSettings: { temperature: 1 },
    tools: { pay: payInto(paid, false) }
  })
  const chat = clientsOf(chats.fetch).useChat()
  await chat.sendMessage({ text: "Pay" })
  assert.include(linesOf(chat.messages).at(-1), "It is paid.")
  const temperatures = [...first.doStreamCalls, ...second.doStreamCalls].map(({ temperature }) => temperature)
  assert.deepStrictEqual([paid, charged, temperatures], [[5], ["spare"], [1, 1, 0]])
})

it("makes one layer of a list", async () => {
  const models = AiSdkModel.layer([scripted([down]), scripted([["Hello"]])])
  assert.strictEqual(await Effect.runPromise(Effect.provide(Agent.make("a").run("Hi"), models)), "Hello")
})

it("refuses an empty list", async () => {
  await expect(createChats({ ...rest, model: [] })).rejects.toThrow(/model must be/)
  assert.throws(() => AiSdkModel.layer([]), /empty/)
})
