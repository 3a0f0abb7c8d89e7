/**
 * Plays every cell of the table "A double click, a kill or a Stop" in docs/batches.md. A model sends one mail, and then answers.
 */
import { assert, it } from "@effect/vitest"
import { Agent, AiTools, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Sweep } from "@toolscope/testing"
import { Effect, Exit, Fiber, Logger, type Scope, Stream } from "effect"
import { readFileSync } from "node:fs"
import { root } from "./programs.ts"

interface Mailer {
  /** Each test has its own, because a process remembers its conversations. */
  readonly chatId: string
  sent: number
  responses: number
}
interface Route {
  readonly request: Effect.Effect<unknown, unknown, Log.Current>
  /** The Stop button runs this, besides interrupting the request. */
  readonly stop?: Effect.Effect<void, unknown>
}

const model = ScriptedModel.byPlace([[{ call: "mail" }], "Done."])
const quiet = Logger.layer([])
const newMailer = (): Mailer => ({ chatId: crypto.randomUUID(), sent: 0, responses: 0 })
const toolsOf = (mailer: Mailer) => [
  Tool.make("mail", {
    contract: Contract.request(),
    handler: Effect.fn(function* () {
      mailer.sent++
      yield* Effect.sleep("1 second")
      mailer.responses++
    })
  })
]
const reply = (mailer: Mailer) => Effect.provide(Agent.make("clerk", { tools: toolsOf(mailer) }).run("Mail"), model)
const makeChat = (mailer: Mailer, log: Chat.Store) =>
  Effect.provide(Chat.make({ host: Chat.local(Effect.succeed(log)), tools: toolsOf(mailer) }), model)

const requests: Record<string, (mailer: Mailer) => Route["request"]> = {
  "`Session.run`, with a random id": (mailer) =>
    Effect.suspend(() => Session.run({ id: crypto.randomUUID() })(reply(mailer))),
  "`Session.run`, with the message's id": (mailer) => Session.run({ id: "message-1" })(reply(mailer)),
  "`Session.resumable`, with the message's id": (mailer) => Session.resumable(reply(mailer), "message-1"),
  "`AiTools.conversation`, with the chat's id": (mailer) =>
    AiTools.conversation(mailer.chatId, { messageId: "message-1" })(reply(mailer))
}
const inChat = "`Chat`, with the message's id as `key`"

const routeOf = Effect.fn(function* (row: string, mailer: Mailer): Effect.fn.Return<Route, unknown, Scope.Scope> {
  if (row !== inChat) return { request: requests[row]!(mailer) }
  const chat = yield* makeChat(mailer, yield* SqliteLog.make(":memory:"))
  const end = Stream.runHead(Stream.filter(chat.events("7"), ({ _tag }) => _tag === "Ended"))
  return { request: Effect.andThen(chat.send("7", "Mail", { key: "message-1" }), end), stop: chat.stop("7") }
})

/** Starts a request, and returns while its mail awaits the response. */
const begin = Effect.fn(function* (row: string) {
  const mailer = newMailer()
  const route = yield* routeOf(row, mailer)
  const first = yield* Effect.forkChild(route.request)
  while (mailer.sent === 0) yield* Effect.sleep("10 millis")
  return { ...route, first, mailer }
})

const count = (sent: number): string => (sent === 1 ? "one mail" : `**${sent} mails**`)

const doubleClick = Effect.fn(function* (row: string) {
  const { first, mailer, request } = yield* begin(row)
  const exits = [yield* Effect.exit(request), yield* Fiber.await(first)]
  return `${count(mailer.sent)}${exits.some(Exit.isFailure) ? ", but a request fails" : ""}`
})

const stopAndRepeat = Effect.fn(function* (row: string) {
  const { first, mailer, request, stop = Effect.void } = yield* begin(row)
  yield* Effect.andThen(Fiber.interrupt(first), stop)
  const ofStop = mailer.responses === 0 ? "interrupts the call" : "lets the call finish"
  const again = yield* Fiber.await(yield* Effect.forkChild(request))
  return [ofStop, `${count(mailer.sent)}${Exit.isFailure(again) ? ", but the request fails" : ""}`]
})

/** The most mails after a crash at any write of the log. */
const crash = Effect.fn(function* (row: string) {
  const counts: Array<number> = []
  yield* Sweep.everyFault(
    {
      setup: Effect.sync(newMailer),
      start: (mailer, log): Sweep.Started<unknown, unknown, Log.Current | Scope.Scope> =>
        row === inChat ? { chat: makeChat(mailer, log) } : { reply: requests[row]!(mailer) },
      ...(row === inChat && { messages: ["Mail"] }),
      invariant: ({ sent }, _, { faults }) => {
        if (faults[0]?.startsWith("crash")) counts.push(sent)
      }
    },
    { traces: false }
  )
  return count(Math.max(...counts))
})

const lines = readFileSync(`${root}docs/batches.md`, "utf8").split("\n")
const alone = <A, E, R>(story: Effect.Effect<A, E, R>) => Effect.provide(Effect.scoped(story), Log.layerMemory)

it.live.each([...Object.keys(requests), inChat])("the manual says what happens under %s", (row) =>
  Effect.gen(function* () {
    const cells = [row, yield* alone(doubleClick(row)), yield* alone(crash(row)), ...(yield* alone(stopAndRepeat(row)))]
    assert.strictEqual(
      lines.find((line) => line.startsWith(`| ${row} |`)),
      `| ${cells.join(" | ")} |`
    )
  }).pipe(Effect.provide(quiet))
)
