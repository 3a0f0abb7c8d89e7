/**
 * An agent that ends without the results of its turn keeps no `atomic` of that turn.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { hotelOf, race } from "../../core/test/hotel.ts"
import { calls } from "./support.ts"

type Options = { readonly prompt: string; readonly tools: ReturnType<typeof hotelOf>["tools"] }

const entries: { readonly [name: string]: (options: Options) => Effect.Effect<unknown, unknown, any> } = {
  "a run": Agent.run,
  "a stream": (options) => Stream.runDrain(Agent.stream(options)),
  "a stored run": (options) => Session.run(Agent.run(options), { id: "s", log: Log.memory() })
}

describe("a booking that had succeeded while a loser was still draining", () => {
  for (const [name, start] of Object.entries(entries))
    it.live(`is undone if ${name} is interrupted`, () =>
      Effect.gen(function* () {
        const { isDraining, ledger, tools } = hotelOf(50)
        const model = ScriptedModel.layer([calls(["a", "fanout", race]), "Done."])
        const agent = Effect.provide(start({ prompt: "go", tools }), model) as Effect.Effect<unknown, unknown>
        yield* Effect.raceFirst(agent, isDraining.await)
        assert.deepStrictEqual(ledger, ["book", "undo"])
      })
    )
})
