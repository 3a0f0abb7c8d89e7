import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { Sweep } from "@toolscope/testing"
import { Effect } from "effect"

it.effect("a sweep of an agent finds the gap in a handler, and quotes its line", () =>
  Effect.gen(function* () {
    const runAgent = (pool: { open: number }) => {
      const release = Effect.sync(() => pool.open--)
      const handler = Effect.fnUntraced(function* () {
        yield* Effect.sync(() => pool.open++)
        yield* Effect.ensuring(Effect.sleep(20), release)
      })
      const clerk = Agent.make("clerk", { tools: [Tool.make("read", { contract: Contract.readOnly, handler })] })
      return Effect.provide(clerk.run("Look"), ScriptedModel.byPlace([[{ call: "read" }], "Done."]))
    }
    const sweep = Sweep.everyRace({
      setup: Effect.sync(() => ({ open: 0 })),
      actors: (pool) => ({ caller: runAgent(pool) }),
      invariant: (pool) => pool.open === 0
    })
    assert.include((yield* Effect.flip(sweep)).message, "yield* Effect.ensuring(Effect.sleep(20), release)")
  })
)

it.effect("a sweep of a resumable agent lists only the application's tools as unreached", () =>
  Effect.gen(function* () {
    const Read = Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.sleep(20) })
    const job = Agent.make("clerk", { tools: [Read] })
      .run("Look")
      .pipe(
        Session.resumable("job"),
        Effect.provide([ScriptedModel.byPlace([[{ call: "read" }], "Done."]), Log.layerMemory])
      )
    const { summary } = yield* Sweep.everyRace(
      { setup: Effect.void, actors: () => ({ job }), invariant: () => true },
      { allowUnreached: true }
    )
    assert.deepStrictEqual(summary.match(/not reached: the steps of `\w+`/g), ["not reached: the steps of `read`"])
  })
)
