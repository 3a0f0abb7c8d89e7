/**
 * No view of a log prints a secret, and a deleted chat leaves nothing behind.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Runner, Server } from "@toolscope/cluster"
import { Contract, Inbox, Journal, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { HttpServer } from "effect/http/HttpServer"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { readFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { makeConsole } from "toolscope/ui"
import * as z from "zod"
import { folder, inProcess } from "../../../cli/test/command.ts"

const secret = "plum-4711-tree"
const params = { door: "front", pin: secret }
/** The server shows its client `me` the sessions with this prefix. */
const id = "me.7"
const owner = "user-1"

const Redacting = Schema.Struct({ door: Schema.String, pin: Schema.RedactedFromValue(Schema.String) })
const schemas = {
  Redacted: Redacting,
  writeOnly: z.object({ door: z.string(), pin: z.string().meta({ writeOnly: true }) })
}

/** Holds a chat whose model passes the secret on every path, and which ends at an approval. */
const holdChat = Effect.fnUntraced(function* (file: string, parameters: (typeof schemas)[keyof typeof schemas]) {
  const tool = (name: string, result: Effect.Effect<string>, approval: "always" | "never" = "never") =>
    Tool.make(name, { parameters, approval, contract: Contract.irreversible, handler: () => result })
  const done = Effect.succeed("done")
  const Set = tool("set", done)
  const Clerk = Agent.asTool("clerk", { tools: [Set] })
  const turns = [
    [{ call: "set", params }],
    [{ call: "set", params: { pin: secret } }],
    [{ call: "lose", params }],
    [{ call: "clerk", params: { task: "Set it" } }],
    [{ call: "set", params: { ...params, door: "back" } }],
    "It is set.",
    [{ call: "later", params }],
    "Started.",
    [{ call: "ask", params }]
  ]
  const log = yield* SqliteLog.make(file)
  const chat = yield* Chat.make({
    serviceName: "Doors",
    host: Chat.local(Effect.succeed(log)),
    tools: [Set, tool("lose", Effect.die("lost")), tool("ask", done, "always"), Clerk],
    background: [tool("later", Effect.repeat(Effect.delay(done, 10), { until: () => turns.length < 2 }))]
  }).pipe(Effect.provide(ScriptedModel.layer(() => turns.shift() ?? "Hello.")))
  const until = (end: string) =>
    Stream.runCollect(Stream.takeUntil(chat.events(id), (event) => event._tag === "Ended" && event.end === end))
  yield* chat.send(id, "Give the door a new PIN", { owner })
  yield* until("Suspended")
  return { chat, log, until }
})

const command = (...args: ReadonlyArray<string>) =>
  Effect.map(
    Effect.promise(() => inProcess(args)),
    ({ code, stderr, stdout }) => (assert.strictEqual(code, 0, stderr), stdout + stderr)
  )

const bodyOf = (request: () => Promise<Response>) =>
  Effect.promise(async () => {
    const response = await request()
    assert.strictEqual(response.status, 200, response.url)
    return response.text()
  })

for (const [name, parameters] of Object.entries(schemas))
  it.live(`no command, route or export prints a parameter that is ${name}`, () =>
    Effect.gen(function* () {
      const { path } = yield* Effect.acquireDisposable(Effect.sync(folder))
      const file = path("log.db")
      const journal = Journal.memory()
      yield* Effect.provideService(Effect.scoped(holdChat(file, parameters)), Journal.Current, journal)
      assert.include(readFileSync(file, "latin1"), secret)
      const log = yield* SqliteLog.make(file)
      const sessions = (yield* log.sessions).map(({ id }) => id)
      const { items: entries } = yield* Inbox.list(log)
      assert.deepStrictEqual([sessions.length, ...entries.map(({ kind }) => kind)], [2, "doubt", "approval"])

      const views = new Map([["the live journal", JSON.stringify(journal.events)]])
      const run = Effect.fnUntraced(function* (...args: ReadonlyArray<string>) {
        views.set(args.join(" "), yield* command(...args))
      })
      for (const flags of [
        ["--log", file],
        ["--json", "--log", file]
      ]) {
        yield* run("sessions", "list", ...flags)
        yield* run("inbox", ...flags)
        for (const session of sessions) yield* run("sessions", "show", session, ...flags)
        for (const entry of entries) yield* run("inbox", "show", entry.id, ...flags)
      }
      for (const session of sessions) {
        for (const format of ["--svg", "--html", "--chrome"])
          yield* run("trace", file, "--session", session, format, "-")
        const read = [Session.runs(log, session), Session.journal(log, session), Session.questions(log, session)]
        views.set(`Session of ${session}`, JSON.stringify(yield* Effect.all(read)))
      }

      const ui = makeConsole({ log, user: () => "operator" })
      const pages = new Set(["?", "?view=sessions"])
      for (const query of pages) {
        const request = new Request(`http://localhost/${query}`, { headers: { "x-toolscope-console": "1" } })
        const html = yield* bodyOf(() => ui.fetch(request))
        views.set(`console ${query}`, html)
        for (const [, link] of html.matchAll(/href="[#?](.*?)"/g))
          pages.add(`?${link!.replaceAll(/&(amp|#38);/g, "&")}`)
      }
      assert.isTrue([...pages].some((query) => query.includes("call=")))

      const token = "0123456789abcdef"
      const server = Server.layer({ tools: [], tokens: Server.readTokens(`me=${token}`).tokens, port: 0 })
      yield* Effect.gen(function* () {
        const { port } = (yield* HttpServer).address as { readonly port: number }
        const headers = { authorization: `Bearer ${token}` }
        for (const route of [
          "metrics",
          "v1/sessions",
          "v1/sessions/7",
          "v1/inbox",
          ...entries.map(({ id }) => `v1/inbox/${id}`)
        ])
          views.set(route, yield* bodyOf(() => fetch(`http://127.0.0.1:${port}/${route}`, { headers })))
      }).pipe(Effect.provide(Layer.provide(server, Runner.sqlite(file))))

      yield* run("sessions", "export", id, path("copy.db"), "--json", "--log", file)
      yield* run("sessions", "delete", id, "--json", "--log", path("copy.db"))
      yield* run("inbox", "close", entries[0]!.id, "--happened", "--json", "--log", file)
      yield* run("sessions", "answer", id, `${entries[1]!.question!.id}=n`, "--json", "--log", file)

      const leaks = [...views].flatMap(([view, text]) => {
        const at = text.lastIndexOf(secret)
        return at === -1 ? [] : [`${view}: ${text.slice(Math.max(0, at - 100), at)}`]
      })
      assert.deepStrictEqual(leaks, [])
      for (const view of ["the live journal", "v1/sessions/7", `sessions show ${id} --json --log ${file}`])
        assert.include(views.get(view), "front", view)
    })
  )

it.live("`sessions delete` removes a chat's messages, owner and background calls, and its id can be used again", () =>
  Effect.gen(function* () {
    const file = (yield* Effect.acquireDisposable(Effect.sync(folder))).path("log.db")
    const { chat, until } = yield* holdChat(file, Redacting)
    yield* chat.work()
    // the background call has ended, but its chat has not
    assert.include(yield* command("sessions", "delete", "--before", "2999-01-01", "--log", file), "deleted 0 sessions")
    assert.include(yield* command("sessions", "delete", id, "--log", file), "deleted 2 sessions")

    const database = yield* Effect.acquireDisposable(Effect.sync(() => new DatabaseSync(file, { readOnly: true })))
    for (const table of ["toolscope_ticks", "toolscope_mail"])
      assert.notMatch(JSON.stringify(database.prepare(`SELECT * FROM ${table}`).all()), /front|new PIN|user-1/)
    assert.isEmpty(yield* chat.list({ owner }))
    yield* chat.send(id, "Hello?", { owner })
    assert.deepInclude((yield* until("Answered"))[0], { _tag: "Message", cursor: 1 })
  })
)
