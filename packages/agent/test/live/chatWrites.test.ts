/**
 * A chat stores the results of its model and of reads together with its next step, and still shows nothing that its log lacks.
 */
import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, type Log, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Effect, type Schema, Stream } from "effect"

/** Plays one message on a log that stores ticks only when it is flushed. Returns what was stored, in order. */
const play = (contract: Contract.Contract) =>
  Effect.gen(function* () {
    const stored: Array<string> = []
    const real = yield* SqliteLog.make(":memory:")
    const open = (session: string) =>
      Effect.map(real.open(session), (opened): Log.Opened => {
        const waiting: Array<Schema.Json> = []
        const flush = Effect.suspend(() => {
          const ticks = waiting.splice(0)
          ticks.forEach(opened.append)
          const kinds = JSON.stringify(ticks).match(/"opened"|"type":"ended"|"kind":"part"|"end":"succeeded"/g)
          if (kinds !== null) stored.push(kinds.map((kind) => /(\w+)"$/.exec(kind)![1]).join("+"))
          return opened.flush
        })
        return { ...opened, append: (tick) => void waiting.push(tick), flush }
      })
    const post = (session: string, mail: Log.Mail) =>
      Effect.suspend(() => {
        stored.push(...(JSON.stringify(mail).match(/(?<="_tag":")(Called|Result|Ended)/g) ?? []))
        return real.post(session, mail)
      })
    const Act = Tool.make("act", { contract, handler: () => Effect.sleep(100) })
    const chat = yield* Chat.make({ host: Chat.local(Effect.succeed({ ...real, open, post })), tools: [Act] })
    yield* chat.send("c", "Go")
    yield* Stream.runDrain(Stream.takeUntil(chat.events("c"), ({ _tag }) => _tag === "Ended"))
    return stored
  }).pipe(Effect.scoped, Effect.provide(ScriptedModel.byPlace([[{ call: "act" }], "Done."])))

const countEndsBefore = (stored: ReadonlyArray<string>, event: string): number =>
  stored.slice(0, stored.indexOf(event)).join().split("ended").length - 1

it.live("a client sees a call, a result and an end only after the log has them", () =>
  Effect.map(play(Contract.readOnly), (stored) => {
    assert.includeMembers(stored, ["Called", "Result", "Ended"])
    for (const [event, ends] of [
      ["Called", 1],
      ["Result", 2],
      ["Ended", 3]
    ] as const)
      assert.isAtLeast(countEndsBefore(stored, event), ends, `${event} in ${stored.join()}`)
    assert.include(stored.slice(0, stored.indexOf("Ended")).join(), "part+succeeded")
  })
)

it.live("the end of a write has a commit of its own", () =>
  Effect.map(play(Contract.irreversible), (stored) => {
    const ticks = stored.filter((one) => /^[a-z]/.test(one))
    const afterStart =
      ticks[
        ticks.findIndex(
          (_, i) =>
            ticks
              .slice(0, i + 1)
              .join()
              .split("opened").length === 3
        ) + 1
      ]
    assert.strictEqual(afterStart, "ended", stored.join())
  })
)
