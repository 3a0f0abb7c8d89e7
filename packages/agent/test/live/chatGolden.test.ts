/**
 * A chat with everything that 0.3 adds to the service's records continues, and so does one that a quota has refused. To record a chat
 * of a new version, name a file that does not exist yet.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Inbox, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { onTestFinished } from "vitest"
import { said } from "../chats.ts"
import { dump, restore } from "./goldenRows.ts"

const golden = join(import.meta.dirname, "../golden/0.3.0/service.json")
const owner = "ada"

const serve = Effect.fnUntraced(function* (file: string, script: ScriptedModel.Script) {
  const ledger: Array<unknown> = []
  const tool = (name: string, rest?: object) =>
    Tool.make(name, {
      contract: Contract.irreversible,
      handler: () => Effect.map(Chat.current, ({ context }) => ledger.push([name, context])),
      ...rest
    })
  const [log, model] = [yield* SqliteLog.make(file), ScriptedModel.make(script)]
  const tools = [tool("mail"), tool("refund", { approval: "always", approver: "reviewer" })]
  const chat = yield* Effect.provide(Chat.make({ host: Chat.local(Effect.succeed(log)), tools }), model.layer)
  const untilText = (text: string) =>
    chat.events("c").pipe(
      Stream.dropUntil((event) => event._tag === "Text" && event.delta === text),
      Stream.takeUntil(({ _tag }) => _tag === "Ended"),
      Stream.runDrain
    )
  return { chat, ledger, log, model, untilText }
})

const record = Effect.fnUntraced(function* (file: string) {
  yield* Effect.gen(function* () {
    const { chat, untilText } = yield* serve(file, [[{ call: "mail" }], "A", [{ call: "refund" }], "B"])
    yield* chat.send("c", "Help", { owner, context: "gold" })
    yield* untilText("A")
    yield* chat.regenerate("c", { owner })
    yield* untilText("B")
    yield* Stream.runDrain(Stream.takeUntil(chat.events("c"), ({ _tag }) => _tag === "Asked"))
  }).pipe(Effect.scoped)
  dump(file, golden)
})

it.live("a chat of 0.3 keeps its owner, its context, its reviewer's approval and its dropped answer", () =>
  Effect.gen(function* () {
    const folder = mkdtempSync(join(tmpdir(), "golden-"))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    if (!existsSync(golden)) yield* record(join(folder, "recorded.db"))
    yield* restore(join(folder, "chats.db"), golden)
    const { chat, ledger, log, model, untilText } = yield* serve(join(folder, "chats.db"), [[{ call: "mail" }], "C"])
    assert.deepInclude((yield* chat.list({ owner }))[0], { id: "c", title: "Help" })
    const { id } = (yield* Inbox.list(log)).items[0]!.question!
    assert.strictEqual((yield* Effect.flip(chat.answer("c", id, true, { owner }))).reason._tag, "ForReviewer")
    yield* chat.answer("c", id, true)
    const isRepeat = (event: any) => event._tag === "Asked" && event.warning !== undefined
    const repeat: any = (yield* Stream.runCollect(Stream.takeUntil(chat.events("c"), isRepeat))).at(-1)
    yield* chat.deny("c", repeat.question, { owner })
    yield* untilText("C")
    assert.deepStrictEqual(ledger, [["refund", "gold"]])
    assert.deepStrictEqual(said(model.prompts()[0]!).slice(1, 4), ["Help", "(results)", "B"])
  })
)

/** Sends the chat's only message, and returns the ends of all its answers. */
const sendUnderQuota = Effect.fnUntraced(function* (file: string, usd: number) {
  const model = Agent.priced(ScriptedModel.layer(["Hello."]), { charge: () => ({ usd: 1 }) })
  const options = { tools: [], host: Chat.local(SqliteLog.make(file)), quota: () => ({ id: "ada/1", costs: { usd } }) }
  const chat = yield* Effect.provide(Chat.make(options), model)
  const after = (yield* chat.history("c")).at(-1)?.cursor ?? 0
  yield* chat.send("c", "Hi", { owner, key: "m1" })
  yield* Stream.runDrain(Stream.takeUntil(chat.events("c", { after }), ({ _tag }) => _tag === "Ended"))
  const events = yield* chat.history("c")
  return events.flatMap((event) => (event._tag === "Ended" ? [[event.end, event.quota, event.why]] : []))
}, Effect.scoped)

it.live("a message that a quota of 0.10 has refused keeps that end, and continues after a top-up", () =>
  Effect.gen(function* () {
    const refused = join(import.meta.dirname, "../golden/0.10.0/refusedByQuota.json")
    const folder = mkdtempSync(join(tmpdir(), "golden-"))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const [recorded, file] = [join(folder, "recorded.db"), join(folder, "chats.db")]
    if (!existsSync(refused)) {
      yield* sendUnderQuota(recorded, 0)
      dump(recorded, refused)
    }
    yield* restore(file, refused)
    assert.deepStrictEqual(yield* sendUnderQuota(file, 1), [
      ["BudgetExceeded", "ada/1", "the usage limit has been reached"],
      ["Answered", undefined, undefined]
    ])
  })
)
