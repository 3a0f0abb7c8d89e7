/**
 * The chats that records have since 0.3.0. They belong to the records: add chats, but change none.
 */
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Inbox, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { did, ledger, Mail } from "./tools.ts"

/** The first transfer to each account loses its answer. */
const Wire = Tool.make("wire", {
  parameters: Schema.Struct({ to: Schema.String }),
  success: Schema.String,
  contract: Contract.irreversible,
  handler: ({ to }) =>
    Effect.suspend(() => {
      const answer = ledger.includes(`wire ${to}`) ? Effect.succeed("wired") : Effect.die(new Error("socket hang up"))
      return Effect.flatten(did(`wire ${to}`, answer))
    })
})

/** A message lists the calls that the model makes, one in each turn. It then answers with the results of the whole chat. */
const model = ScriptedModel.layer(({ content }) => {
  const start = content.findLastIndex(({ role }) => role === "user")
  const said = content[start]!
  const steps =
    said.role === "user" ? said.content.flatMap((part) => ("text" in part ? part.text.split(", ") : [])) : []
  const turn = content.slice(start).filter(({ role }) => role === "assistant").length
  const [call, to] = steps[turn]?.split(" ") ?? []
  if (call !== undefined) return [{ id: `c${content.length}`, call, params: to === undefined ? {} : { to } }]
  const parts = content.flatMap((message) => (message.role === "tool" ? message.content : []))
  return parts.map((part) => ("result" in part && !part.isFailure ? String(part.result) : "failed")).join()
})

export const bank = (log: Chat.Store, holdRepeats: true | "message" = true) =>
  Effect.provide(Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [Wire, Mail], holdRepeats }), model)

/** Does something in a chat, and returns the events from there to the next end. */
export const eventsAfter = <E>(chat: Chat.Service, id: string, action: Effect.Effect<unknown, E>) =>
  Effect.gen(function* () {
    const after = (yield* chat.history(id)).at(-1)?.cursor ?? 0
    yield* action
    return yield* Stream.runCollect(Stream.takeUntil(chat.events(id, { after }), ({ _tag }) => _tag === "Ended"))
  })

/**
 * Both chats were recorded at the approval of their mail, in the answer that repeated a transfer. A message allowed that repeat in `allowed`,
 * whose doubt is closed. In `refused` it did not run, and the doubt is open.
 */
export const record = (log: Chat.Store) =>
  Effect.gen(function* () {
    ledger.length = 0
    const chat = yield* bank(log, "message")
    const say = (id: string, owner: string, text: string) => eventsAfter(chat, id, chat.send(id, text, { owner }))
    yield* say("allowed", "user-1", "wire a, wire a")
    yield* say("allowed", "user-1", "wire a, mail")
    yield* say("refused", "user-2", "wire b, wire b, mail, wire b")
    const { items } = yield* Inbox.list(log, { kinds: ["doubt"], session: "allowed" })
    yield* Inbox.close(log, items[0]!.id, "notHappened", { by: "operator" })
    // brings the stored index up to date
    yield* Inbox.list(log)
    if (ledger.join() !== "wire a,wire a,wire b") yield* Effect.die(`the chats to record ran ${ledger.join()}`)
  }).pipe(Effect.scoped)
