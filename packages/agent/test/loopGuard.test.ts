/**
 * A call that keeps failing is refused until something changes.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { resultsIn } from "./support.ts"

const tools = [
  Tool.make("check", { failure: Schema.String, contract: Contract.readOnly, handler: () => Effect.fail("red") }),
  Tool.make("edit", { contract: Contract.idempotent, handler: () => Effect.succeed("edited") })
]

describe("the loop guard of an agent", () => {
  it.effect("lifts after a change, and for a new prompt in the same session", () =>
    Effect.gen(function* () {
      const session = yield* Session.make({ loop: 1 })
      const ask = (...names: ReadonlyArray<string>) =>
        Agent.run({ prompt: "go", tools, session }).pipe(
          Effect.provide(ScriptedModel.layer([...names.map((call) => [{ call }]), "Done."])),
          Effect.map(({ history }) => resultsIn(history).map(({ result }) => result.outcome ?? result))
        )
      assert.deepStrictEqual(yield* ask("check", "check"), ["Failed", "Refused"])
      assert.deepStrictEqual(yield* ask("check", "edit", "check"), ["Failed", "edited", "Failed"])
    }).pipe(Effect.scoped)
  )
})
