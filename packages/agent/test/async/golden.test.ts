/**
 * The shapes that 0.11 has added to stored chats and jobs. Delete a golden file only to record a shape that no release has stored.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat } from "@toolscope/agent"
import { Contract, Session } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { onTestFinished } from "vitest"
import { dump, restore } from "../live/goldenRows.ts"
import { lastRequest, on, say } from "./chatting.ts"
import { call, mailTo, planOf, stop, wait, World } from "./world.ts"

type Use = (file: string) => Effect.Effect<unknown, unknown, any>

const run = (use: Use, file: string) => Effect.runPromise(Effect.scoped(use(file)) as Effect.Effect<unknown>)

/** Returns an SQLite file with the rows of the golden file, which has these fields. */
const openGolden = async (name: string, fields: ReadonlyArray<string>, record: Use): Promise<string> => {
  const folder = mkdtempSync(join(tmpdir(), "golden-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const golden = join(import.meta.dirname, `../golden/0.11.0/${name}.json`)
  if (!existsSync(golden)) {
    await run(record, join(folder, "new.db"))
    dump(join(folder, "new.db"), golden)
  }
  for (const field of fields) assert.include(readFileSync(golden, "utf8"), `"${field}\\":`)
  await Effect.runPromise(restore(join(folder, "log.db"), golden))
  return join(folder, "log.db")
}

it("a stored chat keeps its wait, its stop and its edit", async () => {
  const chatting = (w: World, use: (chat: Chat.Service) => Effect.Effect<unknown, unknown>) => (file: string) =>
    Effect.flatMap(
      Chat.make({
        host: Chat.local(SqliteLog.make(file)),
        tools: [w.mail(20), w.read("tests", 600)],
        background: [w.read("serve", 3_000)],
        asyncAfter: "2 seconds"
      }),
      use
    ).pipe(
      Effect.provide(
        w.model(
          [call("serve"), mailTo("mail")],
          on(w, "Quit", [wait("look", { seconds: 1 })]),
          on(w, "Quit", [stop("1"), call("tests")])
        )
      )
    )
  const record = chatting(new World(), (chat) =>
    Effect.all([say(chat, "Go", 10), say(chat, "Any news?", 60), say(chat, "Quit", 30, { replaces: 2 })])
  )
  const file = await openGolden("backgroundCalls", ["asyncRules", "background", "turn"], record)
  const w = new World()
  await run(
    chatting(w, (chat) => say(chat, "Thanks", 700)),
    file
  )
  assert.deepStrictEqual([w.ledger, w.told("mail"), w.told("tests")], [["tests reads"], '"sent"', '"tests: fine"'])
  assert.deepStrictEqual(w.known.results.get("look").runningInBackground, ["serve"])
  assert.match(lastRequest(w), /held back.*Quit.*you stopped this call/)
  assert.notInclude(lastRequest(w), "Any news?")
})

it("a stored job keeps the place of its message, and the words of its plan", async () => {
  const plan = planOf({
    all: [
      { id: "a", call: "price" },
      { id: "b", advisory: { call: "ping" } }
    ]
  })
  const job = (w: World, isNew: boolean) => (file: string) =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(file)
      const tools = [w.read("price", 1), w.tool("ping", Contract.request(), Effect.never)]
      const agent = w.agent(tools, [[plan], () => ({ text: "Done.", after: 10_000 })], {
        steerable: true,
        asyncAfter: undefined
      })
      if (isNew) yield* Effect.forkScoped(Effect.delay(Agent.send(log, "job", "To Lille"), "8 seconds"))
      return JSON.stringify((yield* Session.run(agent, { id: "job", log })).history)
    })
  const file = await openGolden("steerable", ["isSteerable", "hasMessage", "planWords"], job(new World(), true))
  const w = new World()
  const history = (await run(job(w, false), file)) as string
  assert.match(history, /price: fine.*Done\..*To Lille.*Done\./)
  assert.deepStrictEqual([history.includes("calls failed"), w.requests, w.ledger], [false, [], []])
})
