/**
 * Serves the chats of a chaos run until it is killed. Its model repeats whatever has failed, in other words.
 *
 * Arguments: the log, the address of the service, the number of chats, and the host. Prints `answered` once all chats are.
 */
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Attempt, Contract, Fanout, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { freePort } from "../../../cluster/test/chaos/proxy.ts"
import { logAt } from "./log.ts"
import { playUser } from "./users.ts"

const [place, url, count, kind] = process.argv.slice(2) as [string, string, string, string]

class Declined extends Schema.TaggedError<Declined>()("Declined", {}) {}
/** Has no cause and no message, so only the contract tells it from a refusal. */
class RequestFailed extends Schema.TaggedError<RequestFailed>()("RequestFailed", {}) {}

const ask = (path: string, query: Record<string, string>) =>
  Effect.tryPromise({
    try: async (signal) => {
      const response = await fetch(`${url}/${path}?${String(new URLSearchParams(query))}`, { signal })
      if (!response.ok) throw response.status === 402 ? new Declined() : new RequestFailed()
      return (await response.json()) as boolean
    },
    catch: (error) => (error instanceof Declined ? error : new RequestFailed())
  })

const optional = Schema.optionalKey(Schema.String)
const parameters = Schema.Struct({ order: Schema.String, reason: optional, idempotency_key: optional })
const probe: Contract.Probe = ({ key }) => ask("probe", { key })
const toolOf = (tool: string, contract: Partial<Contract.Acting>) =>
  Tool.make(tool, {
    parameters,
    failure: Schema.Union([Declined, RequestFailed]),
    contract: Contract.make({ effect: "additive", landsWithin: 300, ...contract }),
    handler: ({ order }) =>
      Effect.flatMap(Attempt.current, ({ idempotencyKey: key }) => ask("change", { tool, order, key }))
  })

const byTag = { failure: { Declined: "nothing" } } as const
const Pay = toolOf("pay", { ...byTag, probe })
const Refund = toolOf("refund", { ...byTag, repeat: "keyed", probe })
const Wire = toolOf("wire", { ...byTag, identity: ["order"], probe })
const Mail = toolOf("mail", { isAnswer: (error) => error instanceof Declined })
const Book = toolOf("book", {
  ...byTag,
  resource: ({ order }) => order,
  compensate: ({ key, params }) => ask("undo", { key, order: Object(params).order }),
  probe
})
/** Its second step always fails, so every booking should be undone. */
const Trip = Tool.composite("trip", {
  tools: [Book],
  parameters,
  handler: (params) => Effect.orDie(Fanout.atomic(Effect.andThen(Fanout.call(Book, params), Effect.fail("sold out"))))
})

const paramsOf = (name: string, order: string, tries: number) => {
  if (name === "clerk") return { task: `[${order} pay]` }
  // the second try books another room, and the third the first one again
  if (name === "trip") return { order: `${order}-room-${tries % 2}` }
  // only an identity recognises a repeat whose short values differ
  if (name === "wire") return { order, reason: `try-${tries}` }
  const reason = "the customer has asked for it"
  const wordings = [
    { reason },
    { reason: "once more, because the last try failed" },
    { reason, idempotency_key: `retry-${order}` }
  ]
  return { order, ...wordings[name === "refund" && tries === 1 ? 0 : tries] }
}

/** Makes the calls that the last task names in brackets, and each of them up to three times while it fails. */
const stubborn = ScriptedModel.layer(({ content }) => {
  const tasks = content.map((message) =>
    message.role === "user" ? /\[(\d+ [a-z ]+)\]/.exec(JSON.stringify(message.content))?.[1] : undefined
  )
  const start = tasks.findLastIndex((task) => task !== undefined)
  const [order = "", ...names] = tasks[start]!.split(" ")
  const results = content.slice(start).flatMap((message) => (message.role === "tool" ? message.content : []))
  const calls = names.flatMap((call) => {
    const own = results.filter((part) => part.type === "tool-result" && part.name === call)
    const isOpen = own.length < 3 && own.every((part) => "isFailure" in part && part.isFailure)
    return isOpen ? [{ call, params: paramsOf(call, order, own.length) }] : []
  })
  return calls.length === 0 ? "Done." : calls
})

const tools = [Pay, Refund, Wire, Mail, Trip, Agent.asTool("clerk", { tools: [Pay] })]

/** New users arrive only while all workers run. */
const untilOpen = Effect.repeat(
  Effect.orElseSucceed(ask("open", {}), () => false),
  { until: (isOpen) => isOpen, schedule: Schedule.spaced("50 millis") }
)

const onCluster = Effect.gen(function* () {
  const { ChatHost, Runner } = yield* Effect.promise(() => import("@toolscope/cluster"))
  const address = { host: "127.0.0.1", port: yield* Effect.promise(freePort) }
  const runner = yield* Effect.orDie(Layer.build(Runner.postgres(place, { address, lease: "5 seconds" })))
  return yield* Effect.provideContext(ChatHost.make, runner)
})

await Effect.gen(function* () {
  const chats = yield* Chat.make({ host: kind === "cluster" ? onCluster : Chat.local(logAt(place)), tools })
  console.log("ready")
  const answer = (user: number) =>
    playUser(chats, user, ({ params, question, tool }) =>
      Effect.orDie(ask("yes", { tool, order: Object(params).order, key: question }))
    ).pipe(
      // the database may be restarting
      Effect.retry({ times: 60, schedule: Schedule.spaced("500 millis") }),
      (play) => Effect.andThen(untilOpen, play)
    )
  yield* Effect.forEach(Array(Number(count)).keys(), answer, { concurrency: 3 })
  console.log("answered")
  return yield* Effect.never
}).pipe(Effect.scoped, Effect.provide([stubborn, Logger.layer([])]), Effect.runPromise)
