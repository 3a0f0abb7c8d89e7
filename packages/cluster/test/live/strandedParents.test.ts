/** Release 0.13 stored the timers of `Child.run` as sleeps of the parent. `golden/0.13.0/parents.sql` has such jobs. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { Runner } from "../../src/index.ts"
import { approve, awaitStatus, onRunner } from "./checkout.ts"
import { newFile } from "./files.ts"
import { Delivered, makeParents, Parent } from "./parents.ts"

const restore = (release: string) =>
  Effect.map(newFile, (file) => {
    using database = new DatabaseSync(file)
    database.exec(readFileSync(new URL(`../golden/${release}/parents.sql`, import.meta.url), "utf8"))
    return file
  })

/** Approves the parent's last write once it has asked for it, and returns its result. */
const finish = Effect.fnUntraced(function* (way: string) {
  yield* awaitStatus(Parent, way, "AwaitsAnswer")
  yield* approve(way)
  return Object(yield* awaitStatus(Parent, way, "Succeeded")).value as string
})

it.live("a parent of 0.13 continues after its child", () =>
  Effect.gen(function* () {
    const { live, writes } = makeParents()
    const ways = ["quick", "slow", "timeout", "several", "starts"]
    const results = yield* Effect.forEach(ways, finish, { concurrency: "unbounded" }).pipe(
      onRunner(live, yield* restore("0.13.0"))
    )
    assert.deepStrictEqual(results, ["quick", "slow", "quick", "quick,quickquick", "started"])
    assert.sameMembers(writes, ways)
  })
)

it.live("a parent of 0.13 that has died of its child's wait, or was polling it, waits with that child", () =>
  Effect.gen(function* () {
    const { live, writes } = makeParents()
    const continueParent = Effect.fnUntraced(function* (way: string) {
      yield* Effect.andThen(Parent.start(way, way), awaitStatus(Parent, way, "AwaitsChildren"))
      yield* approve(`${way}/child`)
      return yield* finish(way)
    })
    const results = yield* Effect.forEach(["asks", "polls"], continueParent).pipe(
      onRunner(live, yield* restore("0.13.0"))
    )
    assert.deepStrictEqual(
      [results, writes],
      [
        ["asks", "asks"],
        ["asks/child", "asks", "polls/child", "polls"]
      ]
    )
  })
)

it.live("the jobs of 0.14 continue after a child or a signal", () =>
  Effect.gen(function* () {
    const { live, writes } = makeParents()
    const results = yield* Effect.gen(function* () {
      const { log } = yield* Runner.Runner
      yield* approve("asks/child")
      const send = (id: string) => Delivered.send(log, "signal", id, { id })
      assert.deepStrictEqual([yield* send("first"), yield* send("second")], [false, true])
      return yield* Effect.forEach(["quick", "asks", "starts", "signal"], finish)
    }).pipe(onRunner(live, yield* restore("0.14.0")))
    assert.deepStrictEqual(results, ["quick", "asks", "started", "second"])
    assert.sameMembers(writes, ["quick", "asks/child", "asks", "starts", "signal"])
  })
)
