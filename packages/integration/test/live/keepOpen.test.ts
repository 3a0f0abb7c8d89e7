/**
 * Retention with `--keep-open` spares a chat that someone has yet to settle, whichever path its write took.
 */
import { assert, expect, it } from "@effect/vitest"
import { Chat } from "@toolscope/agent"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { folder, inProcess } from "../../../cli/test/command.ts"
import {
  background,
  composite,
  direct,
  modelOf,
  optionsOf,
  plan,
  program,
  requestOf,
  run,
  subAgent
} from "../paths/chats.ts"
import { call, type Setup, sleep } from "../paths/path.ts"
import { losing, makeWorld } from "../paths/rules.ts"

const { write } = makeWorld()
const fail = () => Promise.reject(new Error("out of order"))
const lost: Setup = { tools: [losing([])] }
const stuck: Setup = {
  isAtomic: true,
  tools: [
    write("book", { contract: { effect: "additive", compensate: fail } }),
    write("look", { contract: { effect: "none" }, execute: () => sleep(100).then(fail) })
  ]
}

it.each([
  ["a direct call", direct, lost],
  ["a plan", plan, lost],
  ["a composite tool", composite, lost],
  ["a program", program, lost],
  ["a sub-agent", subAgent, lost],
  ["a background call", background, lost],
  ["a failed undo", plan, stuck]
])("spares the chat of %s until its entry is closed", async (_, route, setup) => {
  using dir = folder()
  const file = dir.path("log.db")
  const json = async (...args: ReadonlyArray<string>) =>
    JSON.parse((await inProcess([...args, "--log", file, "--json"])).stdout)
  const retain = () => json("sessions", "delete", "--before", "2100-01-01", "--keep-open")
  await Effect.gen(function* () {
    const chat = yield* Chat.make({ host: Chat.local(SqliteLog.make(file)), ...optionsOf(route, setup) })
    yield* chat.send("7", requestOf(setup.tools.map(({ name }) => call(name))))
    yield* Effect.promise(async () => {
      const soon = { interval: 200, timeout: 30_000 }
      await expect.poll(async () => (await json("inbox")).items, soon).toHaveLength(1)
      await expect.poll(retain, soon).toMatchObject({ deleted: [], spared: [{ id: "7", reason: "open" }] })
      const [{ id, kind }] = (await json("inbox")).items
      assert.property(await json("inbox", "close", id, kind === "undo" ? "--keep" : "--happened"), "item")
      await expect.poll(async () => (await retain()).deleted, soon).toContain("7")
    })
  }).pipe(Effect.scoped, Effect.provide([modelOf(route, setup, () => {}), Logger.layer([])]), run)
})
