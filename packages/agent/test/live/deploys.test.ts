/**
 * A deploy changes or removes a tool that an unfinished call has used. The call has booked a room inside `atomic`, and waits for the
 * approval of its payment.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Contract, Fanout, Log, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { suspendedBy } from "../chats.ts"

const changes = ["book needs more", "book returns another type", "book is gone", "pay needs more"] as const
type Change = (typeof changes)[number] | "nothing" | "pay is gone" | "trip needs more" | "trip is gone"

/** A handler that no longer pays simply ends sooner, whereas a program is stored and still asks for the tool. */
const changesOf = (path: string): ReadonlyArray<Change> =>
  path.includes("program") ? [...changes, "pay is gone"] : changes

const code = "return await atomic(async () => { await tools.book({ room: 1 }); return await tools.pay({ room: 1 }) })"

const version = (change: Change, did: Array<string>) => {
  const note = (what: string) => Effect.sync(() => did.push(what))
  const parameters = (name: string) =>
    Schema.Struct({
      room: Schema.Number,
      ...(change === `${name} needs more` && { guest: Schema.String })
    }) as unknown as Schema.Codec<any>
  const Book = Tool.make("book", {
    parameters: parameters("book"),
    success: (change === "book returns another type"
      ? Schema.Struct({ id: Schema.String })
      : Schema.Number) as Schema.Codec<any>,
    contract: Contract.compensable({ compensate: () => note("release") }),
    handler: () => note("book")
  })
  const Pay = Tool.make("pay", {
    parameters: parameters("pay"),
    contract: Contract.compensable({ compensate: () => note("refund") }),
    approval: "always",
    handler: () => note("pay")
  })
  const tools = [Book, Pay].filter(({ name }) => change !== `${name} is gone`) as Array<typeof Book>
  const Trip = Tool.composite("trip", {
    tools,
    parameters: parameters("trip"),
    handler: () => Effect.orDie(Fanout.atomic(Effect.forEach(tools, (tool) => Fanout.call(tool, { room: 1 }))))
  })
  return { tools, trip: change === "trip is gone" ? [] : [Trip] }
}

type Version = ReturnType<typeof version>
const trip = { call: "trip", params: { room: 1 } }
const program = { call: "run_code", params: { code } }
const paths = {
  "a program": [[program], ({ tools }: Version) => ({ tools, code: CodeMode.tool })],
  "a tool made of tools": [[trip], ({ trip }: Version) => ({ tools: trip })],
  "a sub-agent's tool made of tools": [
    [{ call: "agent", params: { task: "Travel" } }, trip],
    ({ trip }: Version) => ({ tools: [Agent.asTool("agent", { tools: trip })] })
  ],
  "a background call": [[trip], ({ trip }: Version) => ({ tools: [], background: trip })],
  "a program in the background": [
    [program],
    ({ tools }: Version) => ({ tools: [], background: [CodeMode.tool(tools)] })
  ]
} as const

/** The undo needs a tool that accepts the old parameters, and a caller that lists it. */
const canUndo = (change: Change) => !["book needs more", "book is gone", "trip is gone"].includes(change)

const until = (chat: Chat.Service, after: number, isLast: (event: Chat.Event) => boolean) =>
  Stream.runCollect(Stream.takeUntil(chat.events("c", { after }), isLast))

for (const [path, [first, optionsOf]] of Object.entries(paths))
  describe.concurrent(path, () => {
    const all: ReadonlyArray<Change> = [
      ...changesOf(path),
      ...(path.includes("program") ? [] : (["trip needs more", "trip is gone"] as const))
    ]
    for (const change of all)
      for (const next of ["approves", "stops"])
        it.live(`ends if ${change}, and the user ${next}`, () =>
          Effect.gen(function* () {
            const did: Array<string> = []
            const model = ScriptedModel.make([...first.map((call) => [call]), "Noted."])
            const log = yield* SqliteLog.make(":memory:")
            const start = (change: Change) =>
              Chat.make({
                host: Chat.local(Effect.succeed({ ...log })),
                ...(optionsOf(version(change, did)) as { tools: [] })
              }).pipe(Effect.provide(model.layer))
            const asked = yield* Effect.scoped(
              Effect.gen(function* () {
                const chat = yield* start("nothing")
                yield* chat.send("c", "Book and pay")
                return (yield* until(chat, 0, ({ _tag }) => _tag === "Asked")).findLast(
                  (event) => event._tag === "Asked"
                )!
              })
            )
            const chat = yield* start(change)
            yield* next === "stops" ? chat.stop("c") : Effect.ignore(chat.answer("c", asked.question, true))
            const isResult = (event: Chat.Event) =>
              path.includes("background")
                ? event._tag === "Message" && event.from === "background"
                : event._tag === "Result"
            const told = (yield* until(chat, asked.cursor, isResult)).at(-1)!
            yield* chat.send("c", "Hello?")
            const read = yield* until(chat, told.cursor, (event) => event._tag === "Message" && event.from === "user")
            const events = yield* until(chat, read.at(-1)!.cursor, ({ _tag }) => _tag === "Ended")
            assert.include(events.at(-1), { end: "Answered" })
            assert.deepStrictEqual(did, canUndo(change) ? ["book", "release"] : ["book"])
            assert.match(JSON.stringify(model.prompts()), canUndo(change) ? /was undone/ : /may still be in effect/)
          }).pipe(Effect.scoped)
        )
  })

describe("a plain durable program", () => {
  for (const path of ["a program", "a tool made of tools"] as const)
    for (const change of changesOf(path))
      it.live(`with ${path} diverges if ${change}, and continues with the old tools`, () =>
        Effect.gen(function* () {
          const did: Array<string> = []
          const log = Log.memory()
          const run = (change: Change) => {
            const { tools, trip } = version(change, did)
            const call =
              path === "a program" ? Fanout.call(CodeMode.tool(tools), { code }) : Fanout.call(trip[0]!, { room: 1 })
            return Session.run(call as Effect.Effect<unknown>, { id: "s", log })
          }
          const [question] = suspendedBy(yield* Effect.flip(run("nothing")))
          yield* Session.answer(log, "s", question!.id, true)
          assert.strictEqual((yield* Effect.flip(run(change)))._tag, "Diverged")
          yield* run("nothing")
          assert.deepStrictEqual(did, ["book", "pay"])
        })
      )
})
