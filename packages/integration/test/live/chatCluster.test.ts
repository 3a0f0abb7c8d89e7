/**
 * The `Chat` service on two runners that share PostgreSQL. The test uses several chats, so that each runner owns some.
 */
import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { ChatHost, Runner } from "@toolscope/cluster"
import { Contract, Tool } from "@toolscope/core"
import * as Context from "effect/Context"
import { EntityId } from "effect/cluster/EntityId"
import { Sharding } from "effect/cluster/Sharding"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { brief, questionIn, until } from "../../../agent/test/live/chats.ts"
import { freePort } from "../../../cluster/test/chaos/proxy.ts"
import { startPostgres } from "../../../durable/test/postgres.ts"

it.live(
  "any runner serves any chat, and an answer continues when its runner leaves",
  () =>
    Effect.gen(function* () {
      const server = yield* Effect.acquireRelease(Effect.promise(startPostgres), (server) =>
        Effect.promise(() => server[Symbol.asyncDispose]())
      )
      const url = server.newDatabase()
      let paid = 0
      const handler = () => Effect.sync(() => ++paid)
      const Pay = Tool.make("pay", { contract: Contract.irreversible, approval: "always", handler })
      const Build = Tool.make("build", {
        contract: Contract.readOnly,
        approval: "always",
        handler: () => Effect.succeed(41)
      })
      /** The model takes `after` for its last answer. */
      const start = Effect.fnUntraced(function* (after: number) {
        const address = { host: "127.0.0.1", port: yield* Effect.promise(freePort) }
        const model = ScriptedModel.layer(({ content }) =>
          content.length === 1
            ? [{ call: JSON.stringify(content).includes("Build") ? "build" : "pay" }]
            : { text: "Paid.", after }
        )
        const context = yield* Chat.layer({ host: ChatHost.make, tools: [Pay], background: [Build] }).pipe(
          Layer.provide(model),
          Layer.provideMerge(Runner.postgres(url, { address, lease: "6 seconds", drain: 0 })),
          Layer.fresh,
          Layer.build
        )
        const sharding = Context.get(Context.get(context, Runner.Runner).cluster, Sharding)
        const ids = () =>
          Array.from({ length: 100 }, (_, i) => `c${i}`).filter((id) =>
            sharding.hasShardId(sharding.getShardId(EntityId.make(id), "default"))
          )
        return { chat: Context.get(context, Chat.Chat), ids }
      })
      const here = yield* start(0)
      const life = yield* Scope.fork(yield* Scope.Scope)
      const there = yield* Scope.provide(start(3_600_000), life)
      yield* Effect.repeat(Effect.sleep(100), { until: () => [here, there].every(({ ids }) => ids().length > 20) })

      const { chat } = here
      const [moved, stopped] = there.ids() as [string, string]
      for (const id of [moved, stopped]) {
        yield* chat.send(id, "Pay")
        const asked = yield* until(chat, "Ended", [], id)
        assert.deepStrictEqual(yield* until(there.chat, "Ended", [], id), asked)
        yield* chat.answer(id, questionIn(asked), true)
        yield* until(chat, "Result", asked, id)
      }
      yield* chat.stop(stopped)
      assert.strictEqual(
        brief(yield* until(chat, "Ended", yield* until(chat, "Result", [], stopped), stopped)).at(-1),
        "Ended Stopped"
      )
      yield* chat.delete(stopped)
      assert.isEmpty(yield* Stream.runCollect(there.chat.events(stopped)))

      yield* Scope.close(life, Exit.void)
      const rest = yield* until(chat, "Ended", yield* until(chat, "Ended", [], moved), moved)
      assert.sameMembers(brief(rest), ["Closed answered", "Result", "Text Paid.", "Ended Answered"])
      assert.strictEqual(paid, 2)

      yield* chat.send("built", "Build")
      const asked = yield* until(chat, "Asked", [], "built")
      yield* chat.answer("built", questionIn(asked), true)
      assert.include(brief(yield* until(chat, "Message", asked, "built")).at(-1), '"value":41')
    }),
  120_000
)
