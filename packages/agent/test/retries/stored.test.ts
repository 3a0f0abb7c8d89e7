import { assert, it } from "@effect/vitest"
import { Log, Session } from "@toolscope/core"
import { Effect, type Schema } from "effect"
import { readFileSync } from "node:fs"
import { makePrograms } from "./programs.ts"

const load = Effect.fnUntraced(function* (release: string, id: string) {
  const logs = JSON.parse(readFileSync(new URL(`${release}.json`, import.meta.url), "utf8")) as Record<
    string,
    Array<Schema.Json>
  >
  const { append } = yield* (yield* Log.Current).open(id)
  for (const tick of logs[id]!) append(tick)
})

for (const id of ["mapped", "byHandWithNewRule", "messages", "misspelt"])
  for (const [how, stored] of Object.entries({ run: Session.run({ id }), resumable: Session.resumable(id) }))
    it.effect(`Session.${how} continues the session "${id}" of 0.4, and pays nothing again`, () =>
      Effect.gen(function* () {
        yield* load("0.4", id)
        const { did, program } = makePrograms("Thanks")
        assert.deepStrictEqual([yield* stored(program(id)), did], ["Thanks", []])
      }).pipe(Effect.provide(Log.layerMemory))
    )

it.effect("a job of 0.5 keeps its owner", () =>
  Effect.gen(function* () {
    yield* load("0.5", "messages")
    const { did, program } = makePrograms("Thanks")
    const as = (owner: string) => Session.resumable(program("messages"), "messages", { owner })
    assert.include(String(yield* Effect.flip(as("bob"))), "another owner")
    assert.deepStrictEqual([yield* as("ada"), did], ["Thanks", []])
  }).pipe(Effect.provide(Log.layerMemory))
)
