/**
 * `Shell` in chats, with real processes. The process table, the files and the inbox judge.
 */
import { assert, describe, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Inbox } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Shell } from "@toolscope/node"
import { Effect, Layer, ManagedRuntime } from "effect"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Table, until } from "../../../node/test/processTable.ts"

/** The model runs each line of a message as a command. */
const open = async (options: Shell.Options = {}) => {
  const cwd = mkdtempSync(join(tmpdir(), "shell-chats-"))
  const shell = Shell.open("shell", { cwd, ...options })
  let read = ""
  const model = ScriptedModel.layer(({ content }) => {
    read = JSON.stringify(content)
    const last = content.at(-1)!
    const text = last.role === "user" && last.content[0]?.type === "text" ? last.content[0].text : ""
    const lines = text.startsWith("$") ? text.slice(1).split("\n") : []
    return lines.length === 0 ? "Done." : lines.map((command) => ({ call: "shell", params: { command } }))
  })
  const log = SqliteLog.make(join(cwd, "log.db"))
  const chats = Chat.layer({ host: Chat.local(log), tools: [shell] })
  const runtime = ManagedRuntime.make(Layer.provide(chats, model))
  const chat = await runtime.runPromise(Effect.service(Chat.Chat))
  const run = Effect.runPromise
  const countEnds = async (id: string) => (await run(chat.history(id))).filter(({ _tag }) => _tag === "Ended").length
  return {
    chat,
    read: () => read,
    has: (file: string) => existsSync(join(cwd, file)),
    inbox: async () => (await run(Effect.scoped(Effect.flatMap(log, (opened) => Inbox.list(opened))))).items,
    ask: async (id: string, text: string) => {
      const before = await countEnds(id)
      await run(chat.send(id, text))
      await until(async () => (await countEnds(id)) > before)
    },
    [Symbol.asyncDispose]: async () => {
      await runtime.dispose()
      await shell.close()
      rmSync(cwd, { recursive: true })
    }
  }
}

describe.runIf(process.platform !== "win32")("a chat with a shell", () => {
  it("keeps its server through a Stop, which alerts nobody and starts no queued command", async () => {
    await using app = await open()
    const table = new Table()
    await app.ask("a", `$${table.sleep("server")} &`)
    await Effect.runPromise(app.chat.send("a", `$echo half; ${table.sleep("backup")}\ntouch removed`))
    await until(() => table.list().length === 2)
    await Effect.runPromise(app.chat.stop("a"))
    assert.deepStrictEqual([table.list(), app.has("removed"), await app.inbox()], [["server"], false, []])
    await app.ask("a", "And now?")
    assert.include(app.read(), '"output":"half\\n"')
  })

  it("alerts after a timeout, and starts no command behind it", async () => {
    await using app = await open({ totalTimeout: "500 millis" })
    await app.ask("a", `$${new Table().sleep("backup")}\ntouch removed`)
    assert.isFalse(app.has("removed"))
    assert.lengthOf(await app.inbox(), 1)
  })

  it("goes on after an exit code, and alerts nobody", async () => {
    await using app = await open()
    await app.ask("a", "$exit 1\ntouch next")
    assert.deepStrictEqual([app.has("next"), await app.inbox()], [true, []])
  })

  it("loses its leftovers when it is deleted, and another chat does not", async () => {
    const table = new Table()
    {
      await using app = await open()
      for (const id of ["a", "b"]) await app.ask(id, `$${table.sleep(id)} &`)
      await Effect.runPromise(app.chat.delete("a"))
      assert.deepStrictEqual(table.list(), ["b"])
    }
    assert.isEmpty(table.list())
  })

  it("loses them when it is idle, and its model no longer reads how to kill them", async () => {
    await using app = await open({ idle: "2 seconds" })
    const table = new Table()
    await app.ask("a", `$${table.sleep("server")} &`)
    assert.match(app.read(), /kill \d+/)
    await until(() => table.list().length === 0)
    await app.ask("a", "Stop the server")
    assert.notMatch(app.read(), /kill \d+/)
    assert.include(app.read(), "have ended")
  })
})
