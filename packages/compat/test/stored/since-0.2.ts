/**
 * The sessions that records have since 0.2.0. They belong to the records: add sessions, but change none.
 */
import { Chat, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Attempt, Contract, Fanout, type Log, Plan, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { did, ledger, Mail, Pay, Search } from "./tools.ts"

/** The number at the end of a key, which counts its renewals. */
const tail = (key: string) => key.slice(key.lastIndexOf("#"))

const keyed = (name: string, approval: "always" | "never", rest: Effect.Effect<void> = Effect.void) =>
  Tool.make(name, {
    success: Schema.String,
    approval,
    contract: Contract.make({
      effect: "additive",
      repeat: "keyed",
      // the records grow older than the default of a day
      keyLasts: Infinity,
      compensate: ({ key }) => did(`undo ${name} ${tail(key)}`, undefined)
    }),
    handler: () =>
      Effect.flatMap(Attempt.current, ({ idempotencyKey }) =>
        Effect.tap(did(`${name} ${tail(idempotencyKey)}`, name), rest)
      )
  })
const Car = keyed("car", "never")
const Ferry = keyed("ferry", "always")

const source = `const [near, far] = await Promise.all([tools.search({ city: "Oslo" }), tools.search({ city: "Bergen" })])
const paid = await Promise.all([tools.pay({ cents: near.length }), tools.pay({ cents: 10 * far.length })])
return [paid, await tools.mail()]`

const journey = Effect.mapError(
  Fanout.atomic(Effect.all([Fanout.call(Car, {}), Fanout.call(Ferry, {})])),
  ({ undone }) => `undone: ${undone.map(({ tool }) => tool).join()}`
)
const Journey = Tool.composite("journey", { tools: [Car, Ferry], failure: Schema.String, handler: () => journey })

/** Each was recorded at an open approval; `renewed` at its second, with the car booked under a renewed key. */
const programs: Record<"code" | "atomic" | "renewed", Effect.Effect<unknown, unknown>> = {
  code: Effect.map(CodeMode.run(source, [Search, Pay, Mail]), ({ value }) => value),
  atomic: journey,
  renewed: Fanout.run(Plan.call(Journey, {}, { retry: 2 }))
}

const run = (log: Log.Log, id: keyof typeof programs) =>
  Effect.catch(Session.run(programs[id], { id, log }), Effect.succeed)

/** Answers the open approval, and runs the program again. */
export const reply = (log: Log.Log, id: keyof typeof programs, isApproved: boolean) =>
  Effect.gen(function* () {
    const open = (yield* Session.questions(log, id)).find(({ state }) => state === "open")
    yield* Session.answer(log, id, open!.id, isApproved)
    return yield* run(log, id)
  })

/** Recorded with a background call under way and an open approval. Its answers count what the model has read. */
export const service = (log: Chat.Store, build: Effect.Effect<void>) =>
  Effect.provide(
    Chat.make({
      host: Chat.local(Effect.succeed(log), { drain: "100 millis" }),
      tools: [Search, Mail],
      background: [keyed("build", "never", build)]
    }),
    ScriptedModel.layer(({ content }) => {
      const last = content.at(-1)!
      const said = last.role === "user" ? last.content.map((part) => ("text" in part ? part.text : "")).join() : ""
      if (said === "Search") return [{ id: "c1", call: "search", params: { city: "Oslo" } }]
      if (said === "Build") return [{ id: "c2", call: "build", params: {} }]
      if (said === "Mail") return [{ id: "c3", call: "mail", params: {} }]
      return `${content.length} messages`
    })
  )

/** The events of the chat after a cursor, up to the next end. */
export const answerAfter = (chat: Chat.Service, after: number) =>
  Stream.runCollect(Stream.takeUntil(chat.events("service", { after }), ({ _tag }) => _tag === "Ended"))

export const record = (log: Chat.Store) =>
  Effect.gen(function* () {
    for (const id of ["code", "atomic", "renewed"] as const) yield* run(log, id)
    yield* reply(log, "renewed", false)
    ledger.length = 0
    const chat = yield* service(log, Effect.never)
    let after = 0
    for (const text of ["Search", "Build", "Mail"]) {
      yield* chat.send("service", text, { key: text })
      after = (yield* answerAfter(chat, after)).at(-1)!.cursor
    }
    while (!ledger.includes("build #0")) yield* Effect.sleep("10 millis")
  }).pipe(Effect.scoped)
