/**
 * The manual quotes the starter as it is. `proof/starter.test.ts` runs the starter.
 */
import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Effect, Schema, Stream } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "../../integration/test/manual/programs.ts"

const readUnindented = (file: string): string => readFileSync(join(root, file), "utf8").replaceAll(/^ +/gm, "")
const readStarter = (file: string): string => readUnindented(`packages/examples/src/starter/${file}`)

it("each excerpt of the guide stands in the file that it names", () => {
  const excerpts = [...readUnindented("docs/route.md").matchAll(/^```typescript\n(.*)\n([^]*?)^```/gm)]
  assert.isAbove(excerpts.length, 3)
  for (const [, title, code] of excerpts) assert.include(readStarter(title!.replace("// ", "")), code!)
})

it.each(["README.md", "docs/route.md"])("%s has the commands of the starter's README", (page) => {
  for (const block of readUnindented(page).match(/^```sh\n[^]*?^```/gm)!)
    assert.include(readStarter("README.md"), block)
})

const countMails = (contract: Contract.Contract, response: "lost" | "arrives", chats: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    let mails = 0
    const Mail = Tool.make("mail", {
      contract,
      parameters: Schema.Struct({ order: Schema.String.check(Schema.isPattern(/^\w+$/)) }),
      failure: Schema.Struct({ status: Schema.Int }),
      handler: () =>
        Effect.suspend(() => (++mails === 1 && response === "lost" ? Effect.fail({ status: 502 }) : Effect.void))
    })
    const chat = yield* Chat.make({
      host: Chat.local(SqliteLog.make(":memory:")),
      tools: [Mail],
      inbox: { onPerson: () => Effect.void }
    })
    for (const id of chats) {
      const after = (yield* chat.history(id)).length
      yield* chat.send(id, "Mail it", { owner: "ada" })
      yield* Stream.runDrain(Stream.takeUntil(chat.events(id, { after }), ({ _tag }) => _tag === "Ended"))
    }
    return mails
  }).pipe(
    Effect.scoped,
    Effect.provide(
      ScriptedModel.byPlace(({ content }) =>
        content.at(-1)?.role === "tool" ? "Done." : [{ call: "mail", params: { order: "7" } }]
      )
    ),
    Effect.runPromise
  )

it.each([
  ["a request", Contract.request(), [1, 2, 2]],
  ["an identity", Contract.request({ identity: ["order"] }), [1, 1, 2]],
  ["Contract.once", Contract.once(["order"]), [1, 1, 1]]
])("%s limits the mails after a lost response, in one chat and in two chats", async (_, contract, mails) => {
  const afterLoss = await countMails(contract, "lost", ["a", "b"])
  const inOneChat = await countMails(contract, "arrives", ["a", "a"])
  const inTwoChats = await countMails(contract, "arrives", ["a", "b"])
  assert.deepStrictEqual([afterLoss, inOneChat, inTwoChats], mails)
})
