/**
 * A reply under `rememberStops` is stopped at any moment, and the user writes twice more. No request is refused, and no call is
 * forgotten, invented, or run late or twice.
 */
import { assert, describe, it } from "@effect/vitest"
import { Log } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Chat, LanguageModel, Prompt, type Response } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { Persistence } from "effect/persistence"
import * as Stream from "effect/Stream"
import { isThorough, sample } from "../../../../scripts/vitest/effort.ts"
import { decide, makeMailroom } from "./mailroom.ts"
import { type Around, call, forms, type Reply } from "./shop.ts"

/** The application keeps the history, and saves it at each step or only at the end. */
const ownHistory = (savesEachStep: boolean): Reply => {
  let saved = Prompt.empty
  return (_, { prompt = [], toolkit }, around) =>
    Effect.gen(function* () {
      const parts: Array<Response.AnyPart> = []
      let history = Prompt.concat(saved, prompt)
      for (let isOver = false; !isOver;) {
        if (savesEachStep) saved = history
        const { content, toolCalls, toolResults } = yield* LanguageModel.generateText({ prompt: history, toolkit })
        parts.push(...content)
        history = Prompt.concat(history, Prompt.fromResponseParts(content))
        isOver = toolCalls.length === 0 || toolResults.length < toolCalls.length
      }
      saved = history
      return parts
    }).pipe(around)
}

const loops = [
  ...forms.map(([form, reply]) => ({ title: `${form} of a Chat`, isPersisted: false, make: () => reply })),
  ...forms.map(([form, reply]) => ({ title: `${form} of a persisted Chat`, isPersisted: true, make: () => reply })),
  { title: "a history that is saved at each step", isPersisted: false, make: () => ownHistory(true) },
  { title: "a history that is saved at the end", isPersisted: false, make: () => ownHistory(false) }
]

const open = Effect.fnUntraced(function* (loop: (typeof loops)[number], hasLog: boolean, needsApproval: boolean) {
  const calls = ["mail", "search"].map((name) => ({ ...call(name), after: 10 }))
  const room = makeMailroom({ mail: { needsApproval }, turns: [calls] })
  const log = hasLog ? Layer.succeed(Log.Current, Log.memory()) : Layer.empty
  const services = yield* Layer.build(Layer.mergeAll(room.layer, log, Persistence.layerBackingMemory))
  const store = yield* Effect.provideContext(Chat.makePersisted({ storeId: "chats" }), services)
  const load: Effect.Effect<Chat.Chat, unknown> = loop.isPersisted
    ? store.getOrCreate("chat")
    : Effect.succeed(yield* Chat.empty)
  const reply = loop.make()
  const send = (prompt: Prompt.RawInput, around = room.around) =>
    Effect.flatMap(load, (chat) => reply(chat, { prompt, toolkit: room.toolkit }, around, 5)).pipe(
      Effect.provideContext(services)
    ) as Effect.Effect<ReadonlyArray<Response.AnyPart>, unknown>
  return { ...room, send, first: needsApproval ? [decide(yield* send("Mail it"))] : "Mail it" }
})

const invariant = Effect.fnUntraced(function* ({ read, seen, send, turns }: Effect.Success<ReturnType<typeof open>>) {
  const { begun, sent } = seen
  turns.length = 0
  for (const text of ["Go on", "Hello?"]) {
    yield* send(text)
    assert.deepStrictEqual([seen.refused, seen.begun], [0, begun])
    if (begun > 0) assert.match(read(), /M-17|may have happened/)
    if (sent === 0) assert.notInclude(read(), "M-17")
    assert.notInclude(read(), "If it changes anything")
  }
})

const cutAt =
  (millis: number): Around =>
  (loop) =>
    Effect.isEffect(loop) ? Effect.timeoutOption(loop, millis) : Stream.interruptWhen(loop, Effect.sleep(millis))

for (const [i, loop] of loops.entries())
  for (const needsApproval of [false, true])
    for (const hasLog of isThorough ? [false, true] : [(i >> 1) % 2 === Number(needsApproval)])
      describe(`${loop.title}, ${needsApproval ? "with" : "without"} an approval, ${hasLog ? "with" : "without"} a log`, () => {
        const setup = open(loop, hasLog, needsApproval)

        it.live("stays true after a stop at any step", () =>
          Sweep.everyStep(
            { setup, program: ({ first, send }) => send(first), invariant },
            { sample: isThorough ? 200 : 12, patience: 5_000 }
          )
        )

        it.live("stays true after a timeout inside or outside the operators", () => {
          const cuts = Array.from({ length: 11 }, (_, n) => cutAt(3 + n * 10))
          const places = cuts.flatMap((cut) => [
            (around: Around): Around =>
              (own) =>
                around(cut(own)),
            (around: Around): Around =>
              (own) =>
                cut(around(own))
          ])
          return Effect.forEach(sample(places, 3), (place) =>
            Sweep.everyStep(
              { setup, program: ({ around, first, send }) => send(first, place(around)), invariant },
              { only: 0, patience: 5_000 }
            )
          )
        })
      })
