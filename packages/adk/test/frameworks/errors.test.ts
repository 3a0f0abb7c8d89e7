import { assert, it } from "@effect/vitest"
import { ToolscopePlugin } from "@toolscope/adk"
import { Refusal } from "@toolscope/promise"
import { agentOf, make, play } from "./support.ts"

class ClientError extends Error {
  readonly status = 404
  readonly config = { method: "GET", url: "/?key=hunter2" }
}

const pay = async (execute: () => unknown) =>
  (await play(agentOf([make("pay", execute)]), [new ToolscopePlugin({ contracts: { pay: "irreversible" } })]))["pay"]

it("sees a Refusal inside the error that ADK wraps around it", async () => {
  assert.strictEqual((await pay(() => Promise.reject(new Refusal("No funds")))).error, "No funds")
})

it("lets isAnswer accept an error by its text", async () => {
  const refuse = () => Promise.reject(new Error("No funds"))
  assert.match((await pay(refuse)).error, /No funds. The error does not say/)
  const isAnswer = (error: Error) => error.message.endsWith("No funds")
  const plugin = new ToolscopePlugin({ contracts: { pay: { effect: "destructive", isAnswer } } })
  assert.match((await play(agentOf([make("pay", refuse)]), [plugin]))["pay"].error, /No funds$/)
})

it.each(["error", "problem"])("a client's error that is returned as %s loses its request", async (field) => {
  const response = await pay(() => ({ [field]: new ClientError("gone") }))
  assert.deepStrictEqual(response, { [field]: { name: "Error", message: "gone", status: 404 } })
})
