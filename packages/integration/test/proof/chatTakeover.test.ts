/**
 * The `Chat` service on PostgreSQL, when the runner that owns its chats is killed.
 */
import { assert, it } from "@effect/vitest"
import { Chat } from "@toolscope/agent"
import { Runner } from "@toolscope/cluster"
import * as Context from "effect/Context"
import { EntityId } from "effect/cluster/EntityId"
import { Sharding } from "effect/cluster/Sharding"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { fork } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { brief, questionIn, until } from "../../../agent/test/live/chats.ts"
import { freePort } from "../../../cluster/test/chaos/proxy.ts"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { chatsOn } from "../chatRunner.ts"

const eventually = (holds: () => boolean) => Effect.repeat(Effect.sleep(100), { until: holds })

it.live(
  "chats continue on another runner after a kill: no message is lost, and no change is made twice",
  () =>
    Effect.gen(function* () {
      const server = yield* Effect.acquireRelease(Effect.promise(startPostgres), (server) =>
        Effect.promise(() => server[Symbol.asyncDispose]())
      )
      const folder = yield* Effect.acquireRelease(
        Effect.sync(() => mkdtempSync(join(tmpdir(), "chat-takeover-"))),
        (folder) => Effect.sync(() => rmSync(folder, { recursive: true }))
      )
      const [url, ledger] = [server.newDatabase(), join(folder, "ledger")]
      writeFileSync(ledger, "")
      const acted = () => readFileSync(ledger, "utf8").split("\n").slice(0, -1).sort()
      const args = [url, String(yield* Effect.promise(freePort)), ledger]
      const doomed = yield* Effect.acquireRelease(
        Effect.sync(() =>
          fork(new URL("../chatRunner.ts", import.meta.url), args, { execArgv: ["--conditions=@toolscope/source"] })
        ),
        (child) => Effect.sync(() => child.kill("SIGKILL"))
      )
      yield* Effect.promise(() => once(doomed, "message"))
      const context = yield* Layer.build(chatsOn(url, yield* Effect.promise(freePort), ledger, false))
      const chat = Context.get(context, Chat.Chat)
      const sharding = Context.get(Context.get(context, Runner.Runner).cluster, Sharding)
      const isOurs = (id: string) => sharding.hasShardId(sharding.getShardId(EntityId.make(id), "default"))
      const all = Array.from({ length: 200 }, (_, i) => `c${i}`)
      // the shards arrive in several steps
      let owned = 0
      yield* Effect.repeat(Effect.sleep("1 second"), {
        until: () => owned === (owned = all.filter(isOurs).length) && owned > 40
      })
      const ids = all.filter((id) => !isOurs(id) && !isOurs(`${id}#call-1`))
      const [writes, pays, signs, builds, ships, stopped] = ids as [string, string, string, string, string, string]
      const odd = "Write \u0000 \uD83C"
      for (const [id, text] of [
        [writes, odd],
        [pays, "Call pay"],
        [signs, "Call sign"],
        [builds, "Call build"],
        [ships, "Call ship"],
        [stopped, "Write"]
      ] as const)
        doomed.send([id, text])
      for (const id of [writes, stopped]) yield* until(chat, "Text", [], id)
      for (const id of [builds, ships]) yield* until(chat, "Ended", [], id)
      const asked = yield* until(chat, "Ended", [], signs)
      yield* eventually(() => acted().length === 3)
      doomed.kill("SIGKILL")
      yield* Effect.promise(() => once(doomed, "exit"))

      // these requests find their chats without a runner
      const stop = yield* Effect.forkChild(chat.stop(stopped))
      yield* chat.answer(signs, questionIn(asked), true)
      yield* chat.send(pays, "Well?")

      /** The events up to the end of the answer that follows this text. */
      const answered = (id: string, text: string) => {
        let isSeen = false
        const isLast = (event: Chat.Event) =>
          (isSeen ||= JSON.stringify(event).includes(text)) && event._tag === "Ended" && event.end === "Answered"
        return Stream.runCollect(Stream.takeUntil(chat.events(id), isLast))
      }
      const written = yield* answered(writes, "Write")
      assert.deepInclude(written[0], { text: odd })
      assert.strictEqual(written.map((event) => (event._tag === "Text" ? event.delta : "")).join(""), "One two three.")
      const paid = yield* answered(pays, "Well?")
      assert.deepStrictEqual(brief(paid).slice(0, 3), ["Message Call pay", "Called", "Result"])
      assert.include(JSON.stringify(paid[2]), '"outcome":"Unknown"')
      assert.includeMembers(brief(yield* answered(signs, "done")), ["Closed answered", "Result"])
      assert.include(brief(yield* answered(builds, "has ended")).join(), '"value":"done"')
      assert.include(brief(yield* answered(ships, "has ended")).join(), '"outcome":"Unknown"')
      yield* Fiber.join(stop)
      const halted = yield* until(chat, "Ended", [], stopped)
      // the new owner may finish the answer before it reads the stop
      assert.include(["Ended Stopped", "Ended Answered"], brief(halted).at(-1))
      yield* chat.send(stopped, "Again")
      yield* answered(stopped, "Again")
      assert.deepStrictEqual(acted(), ["build", "build", "pay", "ship", "sign"])
    }),
  180_000
)
