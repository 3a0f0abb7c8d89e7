/**
 * Serves the chats of a chaos run until it is killed. Its model repeats whatever has failed.
 *
 * Arguments: the log, the address of the service, and the number of chats. Prints `answered` once all chats are.
 */
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Fanout, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { logAt } from "./log.ts"

const [place, url, count] = process.argv.slice(2) as [string, string, string]

const ask = (path: string, query: Record<string, string>) =>
  Effect.tryPromise(async (signal) => {
    const response = await fetch(`${url}/${path}?${String(new URLSearchParams(query))}`, { signal })
    if (!response.ok) throw new Error(`HTTP ${response.status}`)
    return (await response.json()) as boolean
  })

const parameters = Schema.Struct({ order: Schema.String })
const probe: Contract.Probe = ({ key }) => ask("probe", { key })
const toolOf = (tool: string, contract: Contract.Contract) =>
  Tool.make(tool, {
    parameters,
    contract,
    handler: ({ order }) =>
      Effect.flatMap(Attempt.current, ({ idempotencyKey: key }) => Effect.orDie(ask("change", { tool, order, key })))
  })

const Pay = toolOf("pay", Contract.make({ effect: "additive", probe }))
const Refund = toolOf("refund", Contract.make({ effect: "additive", repeat: "keyed", probe }))
const Mail = toolOf("mail", Contract.irreversible)
const Book = toolOf("book", Contract.compensable({ compensate: ({ key }) => ask("undo", { key }), probe }))
/** Its second step always fails, so every booking should be undone. */
const Trip = Tool.composite("trip", {
  tools: [Book],
  parameters,
  handler: (params) => Effect.orDie(Fanout.atomic(Effect.andThen(Fanout.call(Book, params), Effect.fail("sold out"))))
})

/** Makes the calls that the task names, and each of them up to three times while it fails. */
const stubborn = ScriptedModel.layer(({ content }) => {
  const [first] = content.flatMap((message) => (message.role === "user" ? message.content : []))
  const [order = "", ...names] = first!.type === "text" ? first!.text.split(" ") : []
  const results = content.flatMap((message) => (message.role === "tool" ? message.content : []))
  const open = names.filter((name) => {
    const own = results.filter((part) => part.type === "tool-result" && part.name === name)
    return own.length < 3 && own.every((part) => "isFailure" in part && part.isFailure)
  })
  const paramsOf = (name: string) => (name === "clerk" ? { task: `${order} pay` } : { order })
  return open.length === 0 ? "Done." : open.map((call) => ({ call, params: paramsOf(call) }))
})

const tools = [Pay, Refund, Mail, Trip, Agent.asTool("clerk", { tools: [Pay] })]

await Effect.gen(function* () {
  const chats = yield* Chat.make({ host: Chat.local(logAt(place)), tools })
  console.log("ready")
  const answer = Effect.fn(function* (i: number) {
    const id = `chat-${i}`
    yield* chats.send(id, `${i} ${i % 2 === 0 ? "pay" : "clerk"} refund mail trip`, { key: "first" })
    yield* Stream.runDrain(Stream.takeUntil(chats.events(id), ({ _tag }) => _tag === "Ended"))
  })
  yield* Effect.forEach(Array(Number(count)).keys(), answer, { concurrency: 3 })
  console.log("answered")
  return yield* Effect.never
}).pipe(Effect.scoped, Effect.provide([stubborn, Logger.layer([])]), Effect.runPromise)
