import { assert, it } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import { withMcpInfo } from "@toolscope/core/internal/shared/reports"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { connect } from "./host.ts"

it.live("a cancelled call that its server never answers delays only the writes of that server", () =>
  Effect.gen(function* () {
    const started: Array<string> = []
    const makeWrite = (server: string, name: string, millis = 0) =>
      withMcpInfo(
        Tool.make(name, {
          contract: Contract.make({ effect: "additive" }),
          timeout: 100,
          handler: () =>
            Effect.uninterruptible(
              Effect.andThen(
                Effect.sync(() => started.push(name)),
                Effect.sleep(millis)
              )
            )
        }),
        { server, onlyReads: false, timeout: 0, asksIfPossible: false }
      )
    const { call } = yield* connect([
      makeWrite("files", "deaf", 50_000),
      makeWrite("files", "save"),
      makeWrite("notes", "note")
    ])
    yield* call("deaf")
    const saving = yield* Effect.forkChild(call("save"))
    yield* call("note")
    yield* Effect.sleep(10_000)
    assert.deepStrictEqual(started, ["deaf", "note"])
    assert.isUndefined((yield* Fiber.join(saving)).isError)
    assert.deepStrictEqual(started, ["deaf", "note", "save"])
  })
)
