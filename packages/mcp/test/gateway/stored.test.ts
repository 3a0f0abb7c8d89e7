import { assert, it } from "@effect/vitest"
import { Contract, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { connect, textOf } from "./host.ts"

it.live("if its log fails, a gateway answers the write that runs, starts no other, and still reads", () =>
  Effect.gen(function* () {
    const life = yield* Scope.fork(yield* Scope.Scope)
    const log = yield* Scope.provide(SqliteLog.make(":memory:"), life)
    let mails = 0
    const Mail = Tool.fromPromise("mail", {
      contract: Contract.request(),
      execute: () => (mails++, Effect.runPromise(Effect.as(Scope.close(life, Exit.void), "sent")))
    })
    const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.succeed("seen") })
    const { call } = yield* connect([Mail, Look], { conversation: "ada", log })
    assert.match(textOf(yield* call("mail")), /sent|may have/)
    assert.isTrue((yield* call("mail")).isError)
    assert.deepStrictEqual([textOf(yield* call("look")), mails], ["seen", 1])
  })
)
