/**
 * A stop and a second message race on one `Chat`.
 */
import { assert, it } from "@effect/vitest"
import { Log } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Chat, type Prompt } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import { sample } from "../../../../scripts/vitest/effort.ts"
import { decide, makeMailroom } from "./mailroom.ts"
import { forms, type Parts } from "./shop.ts"

const cases = forms.flatMap(([form, reply]) =>
  [false, true].flatMap((needsApproval) => [false, true].map((hasLog) => ({ form, hasLog, needsApproval, reply })))
)

for (const { form, hasLog, needsApproval, reply } of sample(cases.toReversed(), 8))
  it.live(
    `${form}, ${needsApproval ? "with" : "without"} an approval and ${hasLog ? "with" : "without"} a log, stays true in every race`,
    () =>
      Sweep.everyRace({
        setup: Effect.gen(function* () {
          const { around, layer, toolkit, ...room } = makeMailroom({ mail: { needsApproval } })
          const services = yield* Layer.build(
            hasLog ? Layer.merge(layer, Layer.succeed(Log.Current, Log.memory())) : layer
          )
          const chat = yield* Chat.empty
          const send = (prompt: Prompt.RawInput) =>
            Effect.provideContext(reply(chat, { prompt, toolkit }, around, 5), services) as Effect.Effect<
              Parts,
              unknown
            >
          return { ...room, send, first: needsApproval ? [decide(yield* send("Mail it"))] : "Mail it" }
        }),
        actors: ({ first, send }) => ({
          stopped: Effect.timeoutOption(send(first), 30),
          second: Effect.delay(send("Go on"), 30)
        }),
        invariant: ({ read, seen, send, turns }, { second }, { interrupted }) =>
          Effect.gen(function* () {
            if (!interrupted.includes("second")) assert.isTrue(Exit.isSuccess(second))
            const { begun, sent } = seen
            turns.length = 0
            yield* send("Hello?")
            assert.isAtMost(seen.begun, Math.min(begun, 1))
            // an approval that the message overtakes has a late result, whose place we mend after a refusal
            if (!needsApproval) assert.strictEqual(seen.refused, 0)
            if (begun > 0) assert.match(read(), /M-17|may have happened/)
            if (sent === 0) assert.notInclude(read(), "M-17")
            assert.notInclude(JSON.stringify(seen.prompts), "If it changes anything")
          })
      })
  )
