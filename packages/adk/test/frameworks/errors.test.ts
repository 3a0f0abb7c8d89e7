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

it.each([
  [new Refusal("No funds"), /^No funds$/],
  [Object.assign(new Error("Try later"), { status: 503 }), /Try later; it may still have acted/],
  [new Error("Not saved", { cause: { code: "ECONNRESET" } }), /Not saved; it may still have acted/],
  [new Error("Bad date"), /^Error in tool 'pay': Bad date; the error does not say/]
])("judges the error of a function, although ADK keeps only its message: %s", async (error, words) => {
  assert.match((await pay(() => Promise.reject(error))).error, words)
})

it.each(["error", "problem"])("a client's error that is returned as %s loses its request", async (field) => {
  const response = await pay(() => ({ [field]: new ClientError("gone") }))
  assert.deepStrictEqual(response, { [field]: { name: "Error", message: "gone", status: 404 } })
})
