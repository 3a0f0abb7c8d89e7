/**
 * `Sweep.everyFault` on the reply of a loop under `AiTools.runCalls`, whose client sends its request again.
 */
import { assert, it } from "@effect/vitest"
import { AiTools, ScriptedModel } from "@toolscope/agent"
import { Contract, Log } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { LanguageModel } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { call, declare, makeShop } from "./shop.ts"

const identified = Contract.make({ effect: "destructive", identity: ["order"] })

const model = ScriptedModel.byPlace([[call("pay")]])

const replyOf = (toolkit: any, chat: string) =>
  LanguageModel.generateText({ prompt: "Pay", toolkit }).pipe(
    AiTools.runCalls({ timeout: "10 seconds" }),
    AiTools.conversation(chat)
  ) as Effect.Effect<unknown, unknown>

interface Loop {
  readonly contract?: Contract.Contract
  readonly name?: () => string
  readonly form?: "reply" | "program"
  readonly log?: Layer.Layer<Log.Current>
  readonly invariant?: (paid: number, looseEnds: number) => boolean
}

const sweep = (
  { contract = identified, form = "reply", invariant = (paid) => paid <= 1, log, name = () => "chat" }: Loop,
  more = {}
) =>
  Sweep.everyFault<ReturnType<typeof makeShop>, unknown>(
    {
      setup: Effect.sync(() => makeShop([declare("pay", contract)])),
      start: ({ handlers, toolkit }): any => ({
        [form]: Effect.suspend(() => replyOf(toolkit, name())),
        layer: Layer.mergeAll(handlers, model, log ?? Layer.empty)
      }),
      invariant: ({ did }, _, { looseEnds }) => invariant(did.length, looseEnds.length),
      ...more
    },
    { traces: false }
  )

it.live("passes a right loop, and lists a write that a crash has cut off", () =>
  Effect.gen(function* () {
    const doubted: Array<number> = []
    const invariant: Loop["invariant"] = (paid, looseEnds) => (doubted.push(looseEnds), paid <= 1)
    const { summary, tried } = yield* sweep({ invariant })
    assert.match(summary, /crashes \d.*the model of your own loop never failed/)
    assert.notMatch(summary, /not tested|no crash/)
    assert.strictEqual(doubted[1 + tried.findIndex(([fault]) => fault === "crash before log write #3")], 1)
    assert.strictEqual(doubted[0], 0)
  })
)

it.live("fails a loop that names a new conversation for each request, unless its tool has once", () =>
  Effect.gen(function* () {
    const name = () => crypto.randomUUID()
    const { message, reason } = yield* Effect.flip(sweep({ name }))
    assert.strictEqual(reason._tag, "InvariantFailed")
    assert.match(message, /named 2 conversations/)
    yield* sweep({ name, contract: Contract.once(["order"]) })
  })
)

it.live("fails a loop without an identity, which passes as a job and is told so", () =>
  Effect.gen(function* () {
    const contract = Contract.irreversible
    assert.strictEqual((yield* Effect.flip(sweep({ contract }))).reason._tag, "InvariantFailed")
    assert.match((yield* sweep({ contract, form: "program" })).summary, /named conversation was not tested.*{ reply }/)
  })
)

it.live("gives each process its own memory, and says that a log of the loop's own gets no crash", () =>
  Effect.gen(function* () {
    const { open, post, read } = Log.memory()
    const withoutIndex = Layer.succeed(Log.Current, { open, post, read })
    const chat = crypto.randomUUID()
    assert.match((yield* sweep({ log: withoutIndex, name: () => chat })).summary, /no crash was tried/)
    const { did, handlers, toolkit } = makeShop([declare("pay", identified)])
    yield* Effect.provide(replyOf(toolkit, chat), [handlers, model])
    assert.deepStrictEqual(did, ["pay"])
  })
)

it.live("refuses the people of a chat", () =>
  Effect.map(Effect.flip(sweep({}, { messages: ["Pay"] })), ({ message }) =>
    assert.include(message, "a reply takes no messages")
  )
)
