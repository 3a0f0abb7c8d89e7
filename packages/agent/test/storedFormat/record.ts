/**
 * The programs that wrote the fixtures in `golden/RELEASE`, each into an SQLite file. `written.test.ts` runs them, and records a missing fixture.
 * To store a new name, add a program under the new release, and its replay to `replay.test.ts`. Never record an existing fixture again.
 */
import { Agent, type Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Log, Plan, Session, Tool } from "@toolscope/core"
import { asShellCommand } from "@toolscope/core/internal/shared/tools"
import { SqliteLog } from "@toolscope/durable"
import { Shell } from "@toolscope/node"
import { Chat as AiChat, type Prompt } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { DatabaseSync } from "node:sqlite"
import { makeMailroom, refusal } from "../runCalls/mailroom.ts"
import { forms } from "../runCalls/shop.ts"
import { endings, makeShop, owner } from "./shop.ts"

export type Recorder = (file: string) => Effect.Effect<unknown, unknown, any>

const call = (name: string, params: object = {}, id = name) => ({ call: name, id, params })
const pause = (seconds: number) => Effect.sleep(seconds * 1_000)

const lastQuestion = (chat: Chat.Service) =>
  Effect.map(chat.history("c"), (events) => events.findLast((event) => event._tag === "Asked")!.question)

const say = (chat: Chat.Service, text: Tool.ModelOutput, options: Parameters<Chat.Service["send"]>[2] = {}) =>
  Effect.andThen(chat.send("c", text, { owner, context: "gold", ...options }), pause(10))

const questions: Recorder = Effect.fnUntraced(function* (file) {
  const { chat } = yield* makeShop().openChats(file, [
    [call("pay", { euros: 5 })],
    [call("room")],
    [call("locate")],
    [call("locate", {}, "locate2")],
    [call("refund")],
    [call("room", {}, "room2")],
    "Paid."
  ])
  const answer = Effect.fnUntraced(function* (value: Schema.Json) {
    yield* chat.answer("c", yield* lastQuestion(chat), value, { owner, context: "silver" })
    yield* pause(10)
  })
  const bill = { type: "file", mediaType: "image/png", fileName: "bill.png", data: new URL("https://example.com/b") }
  yield* say(chat, [{ type: "text", text: "Pay this" }, bill as never], { key: "m1", shown: { metadata: "draft" } })
  yield* answer({ approved: true, always: true })
  yield* chat.deny("c", yield* lastQuestion(chat), { owner, reason: "no room" })
  yield* pause(10)
  yield* answer({ output: "Lille" })
  yield* answer({ error: "no signal" })
  // the approval of the refund expires, and the next message withdraws the last question
  yield* pause(120)
  yield* say(chat, "Never mind", { key: "m2" })
  yield* chat.rename("c", "The bill", { owner })
  yield* chat.send("gone", "Hi", { owner })
  yield* pause(10)
  yield* chat.delete("gone", { owner })
})

const turns: Recorder = Effect.fnUntraced(function* (file) {
  const all = [call("secret"), call("cashier"), call("ship"), call("manual"), call("more"), call("clerk")]
  const tooLong = call("pay", { euros: 2 ** 70 })
  const { chat } = yield* makeShop().openChats(
    file,
    [[...all, tooLong], "First.", [call("mail")], "Sent.", [call("mail", {}, "mail2")], "Again.", "Edited."],
    { maxEqualTurns: 9 }
  )
  yield* say(chat, "Do it all")
  yield* say(chat, "Mail it")
  yield* chat.regenerate("c", { owner })
  yield* pause(10)
  yield* chat.deny("c", yield* lastQuestion(chat), { owner })
  yield* pause(10)
})

const edits: Recorder = Effect.fnUntraced(function* (file) {
  const shorten = Agent.summarize({ above: 1, keep: 0, languageModel: ScriptedModel.layer(["A summary."]) })
  const script = [[call("build"), call("lint")], "Building.", "To Lille.", "At noon."]
  const { chat } = yield* makeShop().openChats(file, script, { shorten, asyncAfter: "2 seconds" })
  yield* say(chat, "To Lyon")
  yield* say(chat, "To Lille", { replaces: 1 })
  yield* pause(30)
  yield* say(chat, "When?")
})

const background: Recorder = Effect.fnUntraced(function* (file) {
  const script: Array<ScriptedModel.Turn> = []
  const options = { asyncAfter: "2 seconds", session: { budget: { costs: { usd: 100 } } } }
  const { chat } = yield* makeShop().openChats(file, () => script.shift() ?? "Noted.", options)
  const ask = (text: string, ...turns: ReadonlyArray<ScriptedModel.Turn>) => {
    script.push(...turns)
    return Effect.andThen(say(chat, text), pause(30))
  }
  yield* ask("Report", [call("report"), call("export"), call("print")])
  yield* ask(
    "Serve",
    [call("serve")],
    [call("toolscope_wait", { seconds: 1 })],
    [call("toolscope_stop", { call: "4" })]
  )
  yield* ask("Erase", [call("erase"), call("purge")])
  yield* say(chat, "Keep it", {
    replaces: (yield* chat.history("c")).findLast((one) => one._tag === "Message")!.number
  })
  yield* ask("Serve again", [call("serve", {}, "serve2")])
  yield* chat.stop("c", { owner })
  yield* ask("Thanks")
})

const ends: Recorder = Effect.fnUntraced(function* (file) {
  for (const [id, [options, script]] of Object.entries(endings))
    yield* Effect.scoped(
      Effect.flatMap(makeShop().openChats(file, script, options), ({ chat }) =>
        Effect.andThen(chat.send(id, "Count"), pause(200))
      )
    )
})

/** The provider refuses the first requests of each turn. Each refusal makes the agent add a remedy. */
const remedies: Recorder = Effect.fnUntraced(function* (file) {
  const ofForm = [
    "invalid signature in thinking block",
    "reasoning_content is missing",
    "Item with id 'rs_1' not found",
    "a call without a corresponding web_tool_result",
    "description too long",
    "call id must have a length of 9",
    "system role is not supported",
    "only one system message",
    "roles must alternate",
    "invalid regex",
    "strict is unknown"
  ]
  const script = [
    ...ofForm.map(refusal),
    refusal("image is not supported"),
    [call("manual")],
    ...Array.from({ length: 3 }, () => refusal("the prompt is too long")),
    "Read.",
    refusal("flagged"),
    refusal("flagged"),
    "Skipped."
  ]
  const { chat } = yield* makeShop().openChats(file, script, { resultLimits: {} })
  yield* say(chat, [
    { type: "text", text: "Read" },
    { type: "file", mediaType: "image/png", data: "AAAA" }
  ])
  yield* say(chat, "Something rude")
  yield* say(chat, "And?")
})

/** `beforeTurn` of an agent stops its job. */
export const stoppedJob = (log: Log.Log, beforeTurn?: () => { stop: string }) => {
  const agent = Agent.make("planner", { input: Schema.String, tools: [], ...(beforeTurn && { beforeTurn }) })
  return Effect.provide(Session.run(agent.run("Go"), { id: "job", log }), ScriptedModel.layer(["Asked."]))
}

const beforeTurn: Recorder = (file) =>
  Effect.flatMap(SqliteLog.make(file), (log) => Effect.exit(stoppedJob(log, () => ({ stop: "closed today" }))))

/** The first reply is stopped before it has read the history, and the second one settles that stop. */
const blindStop: Recorder = Effect.fnUntraced(function* (file) {
  const log = yield* SqliteLog.make(file)
  const room = makeMailroom({ name: "golden", turns: [] })
  const reply = forms[0][1](yield* AiChat.empty, { prompt: "Go on", toolkit: room.toolkit }, room.around, 5)
  const replies = Effect.andThen(Effect.timeoutOption(room.around(Effect.never), 10), reply)
  yield* replies.pipe(Effect.provide(room.layer), Effect.provideService(Log.Current, log))
})

const List = Tool.make("list", { contract: Contract.readOnly, handler: () => Effect.succeed("invoice ".repeat(300)) })
const tooLong = refusal("the prompt is too long")

export const countingJob = (log: Log.Log, options: object, script: ScriptedModel.Script) => {
  const agent = Agent.run({ prompt: "Count", tools: [List], ...options })
  return Effect.provide(Session.run(agent, { id: "job", log }), ScriptedModel.layer(script))
}

/** A job cuts a result after an overflow, and reads on in it. Release 0.11 needed no option for that. */
const cutInJob: Recorder = Effect.fnUntraced(function* (file) {
  const readMore = call("toolscope_read_more", { id: "list-cut", from: 2_000 }, "rest")
  const script = [[call("list")], tooLong, [readMore], "300."]
  yield* countingJob(yield* SqliteLog.make(file), { resultLimits: { onOverflow: "cut" } }, script)
})

const cutInChat: Recorder = Effect.fnUntraced(function* (file) {
  const { chat } = yield* makeShop().openChats(file, [[call("list")], tooLong, "100."], {
    tools: [List],
    resultLimits: { onOverflow: "cut" }
  })
  yield* say(chat, "Count")
})

class CommandFailed extends Schema.TaggedError<CommandFailed>()("CommandFailed", {
  exitCode: Schema.Int,
  output: Schema.String,
  stderr: Schema.String,
  truncated: Schema.Boolean
}) {}

/** Passes what the model has read of the application's own `CommandFailed` to a stored call. */
export const quotingJob = (log: Log.Log, script: ScriptedModel.Script) => {
  const error = new CommandFailed({ exitCode: 2, output: "", stderr: "no such file", truncated: false })
  const Run = Tool.make("run", {
    contract: Contract.command(),
    failure: CommandFailed,
    handler: () => Effect.fail(error)
  })
  const Save = Tool.make("save", {
    parameters: Schema.Struct({ text: Schema.String }),
    contract: Contract.request(),
    handler: ({ text }) => Effect.succeed(text)
  })
  const job = Effect.flatMap(Agent.run({ prompt: "Run it", tools: [Run] }), ({ history }) => {
    const [{ result }] = history.content[2]!.content as [Prompt.ToolResultPart]
    return Fanout.call(Save, { text: JSON.stringify(result) })
  })
  return Effect.provide(Session.run(job, { id: "job", log }), ScriptedModel.layer(script))
}

const ownCommandFailed: Recorder = (file) =>
  Effect.flatMap(SqliteLog.make(file), (log) => quotingJob(log, [[call("run")], "It failed."]))

/** Returns what the model has read of a failed command inside a composite tool. */
export const wrapperJob = (log: Log.Log, script: ScriptedModel.Script) => {
  const shell = Tool.make("shell", {
    contract: asShellCommand(Contract.command(), { update: (text) => text }),
    failure: Shell.CommandFailed,
    handler: () => Effect.fail(new Shell.CommandFailed({ exitCode: 1, output: "2 tests failed", truncated: false }))
  })
  const test = Tool.composite("test", { tools: [shell], handler: () => Effect.asVoid(Fanout.run(Plan.call(shell))) })
  return Agent.run({ tools: [test], prompt: "Test" }).pipe(
    Effect.map(({ history }) => JSON.stringify(history.content.filter(({ role }) => role === "tool"))),
    Session.run({ id: "job", log }),
    Effect.provide(ScriptedModel.layer(script))
  )
}

const wrappedCommand: Recorder = (file) =>
  Effect.flatMap(SqliteLog.make(file), (log) => wrapperJob(log, [[call("test")], "It failed."]))

const Update = Tool.make("update", {
  parameters: Schema.Struct({ name: Schema.String, email: Schema.optional(Schema.String) }),
  success: Schema.Array(Schema.String),
  contract: Contract.idempotent,
  handler: (changes) => Effect.succeed(Object.keys(changes))
})

/** The model writes `null` for a key of `Schema.optional`. Returns the keys that the handler has got. */
export const updatingJob = (log: Log.Log, options: object = {}) =>
  Agent.run({ prompt: "Rename", tools: [Update], ...options }).pipe(
    Session.run({ id: "job", log }),
    Effect.map(({ history }) => history.content.at(-2)!.content),
    Effect.provide(ScriptedModel.layer([[call("update", { name: "New", email: null })], "Done."]))
  )

const placeholders: Recorder = (file) => Effect.flatMap(SqliteLog.make(file), updatingJob)

const setCrashes = (file: string, crashes: number): void => {
  using database = new DatabaseSync(file)
  database.prepare("UPDATE toolscope_work SET crashes = ?").run(crashes)
}

/** One process hands the answer over. Its row then counts three crashes, so the next process gives the answer up. */
const givenUp: Recorder = Effect.fnUntraced(function* (file) {
  const serve = (use: (chat: Chat.Service) => Effect.Effect<unknown, unknown>) =>
    Effect.scoped(Effect.flatMap(makeShop().openChats(file, [{ after: "1 hour" }]), ({ chat }) => use(chat)))
  yield* serve((chat) => say(chat, "Hi"))
  setCrashes(file, 3)
  yield* serve((chat) => Effect.andThen(chat.work(), pause(10)))
})

/** Each process hands four answers over while the model writes. Their rows count two crashes before the last, which makes them suspects. */
const handovers: Recorder = Effect.fnUntraced(function* (file) {
  const serve = (text: string, use: (chat: Chat.Service) => Effect.Effect<unknown, unknown>) => {
    const opened = makeShop().openChats(file, [{ text, calls: [{ call: "price", after: "1 hour" }] }])
    return Effect.scoped(Effect.flatMap(opened, ({ chat }) => Effect.andThen(use(chat), pause(10))))
  }
  yield* serve("One", (chat) => Effect.forEach(["c", "d", "e", "f"], (id) => chat.send(id, "Hi")))
  yield* serve("Two", () => Effect.void)
  setCrashes(file, 2)
  yield* serve("Three", () => Effect.void)
})

/** Fills a page of events, which the service then packs. */
const packed: Recorder = Effect.fnUntraced(function* (file) {
  const calls = Array.from({ length: 22 }, (_, i) => call("price", {}, `p${i}`))
  const { chat } = yield* makeShop().openChats(file, [{ text: "Asking.", calls }, "Five."])
  yield* say(chat, "Prices?")
})

/** Many values make a message large in the heap, and keep its fixture small. */
const largeMessage: Recorder = Effect.fnUntraced(function* (file) {
  const { chat } = yield* makeShop().openChats(file, ["Hello."])
  yield* say(chat, "Hi", { context: Array<number>(3_200).fill(0) })
})

/** By the release that wrote their fixtures. */
export const recorders: Record<string, Record<string, Recorder>> = {
  "0.11.0": {
    questions,
    turns,
    edits,
    background,
    ends,
    remedies,
    beforeTurn,
    blindStop,
    givenUp,
    handovers,
    packed,
    cutInJob,
    ownCommandFailed
  },
  "0.12.0": { cutInChat, wrappedCommand },
  "0.13.0": { largeMessage, placeholders }
}
