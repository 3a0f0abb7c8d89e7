/**
 * After a lost write, Toolscope guesses at rewordings only for a model's later calls, and the model has the last word.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Tool } from "@toolscope/core"
import { Effect, Logger, Schema } from "effect"

const run = <A>(effect: Effect.Effect<A, unknown>) => Effect.runPromise(Effect.provide(effect, Logger.layer([])))

/** One ticket loses its answer. */
const makeTracker = (lostNumber = 1) => {
  const titles: Array<string> = []
  const Ticket = Tool.fromPromise("ticket", {
    parameters: Schema.Struct({
      project: Schema.String,
      title: Schema.String,
      requestId: Schema.optionalKey(Schema.String)
    }),
    contract: Contract.request(),
    execute: async ({ title }) => {
      if (titles.push(title) === lostNumber) throw Object.assign(new Error("lost"), { status: 502 })
    }
  })
  return { titles, Ticket }
}

const titleOf = (page: number) => `Broken link on page ${page}`
const ticket = (page: number, more: object = {}) => ({
  call: "ticket",
  params: { project: "SHOP", title: titleOf(page), ...more }
})
type Response = ReadonlyArray<ReturnType<typeof ticket>>

const cases: ReadonlyArray<readonly [string, ReadonlyArray<Response>, ReadonlyArray<number>]> = [
  ["one confirmation ends the guess about a lost write", [[ticket(2)], [ticket(2)], [ticket(3)]], [1, 2, 3]],
  ["a further rewording confirms nothing", [[ticket(2)], [ticket(3)], [ticket(4)]], [1]],
  ["two copies in one response confirm nothing", [[ticket(2), ticket(2)]], [1]],
  ["the lost call stays blocked after a confirmation", [[ticket(2)], [ticket(2)], [ticket(1)], [ticket(1)]], [1, 2]],
  ["a new key cannot be confirmed", [[ticket(1, { requestId: "b" })], [ticket(1, { requestId: "b" })]], [1]]
]

it.each(cases)("%s", async (_, laterResponses, pages) => {
  const { Ticket, titles } = makeTracker()
  const model = ScriptedModel.layer([[ticket(1)], ...laterResponses, "Done."])
  await run(Effect.provide(Agent.run({ prompt: "File them", tools: [Ticket] }), model))
  assert.deepStrictEqual(titles, pages.map(titleOf))
})

it("code that is retried may make a similar write, but not the lost one", async () => {
  const { Ticket, titles } = makeTracker()
  const pages = [1, 1, 2]
  const fileNext = Effect.suspend(() => Fanout.call(Ticket, ticket(pages.shift()!).params))
  await run(Effect.retry(fileNext, { times: 2 }))
  assert.deepStrictEqual(titles, [1, 2].map(titleOf))
})

it.each([
  ["a", [1, 2]],
  ["b", [1]]
])("a write inside a composite tool is confirmed only by an unchanged call of that tool (%s)", async (mode, pages) => {
  const { Ticket, titles } = makeTracker()
  const Check = Tool.composite("check", {
    tools: [Ticket],
    parameters: Schema.Struct({ mode: Schema.String }),
    handler: () => Fanout.call(Ticket, ticket(2).params)
  })
  const check = (mode: string) => [{ call: "check", params: { mode } }]
  const model = ScriptedModel.layer([[ticket(1)], check("a"), check(mode), "Done."])
  await run(Effect.provide(Agent.run({ prompt: "File them", tools: [Ticket, Check] }), model))
  assert.deepStrictEqual(titles, pages.map(titleOf))
})

it("a success from before the lost write confirms nothing", async () => {
  const { Ticket, titles } = makeTracker(2)
  const Edit = Tool.make("edit", { contract: Contract.idempotent, handler: () => Effect.void })
  const model = ScriptedModel.layer([[ticket(1)], [{ call: "edit" }], [ticket(2)], [ticket(1)], [ticket(3)], "Done."])
  await run(Effect.provide(Agent.run({ prompt: "File them", tools: [Ticket, Edit] }), model))
  assert.deepStrictEqual(titles, [1, 2].map(titleOf))
})
