/**
 * One process of `rollback.ts`, which passes this text to Node in the folder of a release: `node - job|chat FOLDER [DEATH]`.
 * The process dies as soon as its ledger gets the line DEATH. It prints how the job or the answer has ended.
 */
import { Agent, Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Log, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Effect, Stream } from "effect"
import { appendFileSync } from "node:fs"

const [kind, folder, death] = process.argv.slice(2)

const note = (line: string) => {
  appendFileSync(`${folder}/ledger`, `${line}\n`)
  if (line === death) process.kill(process.pid, "SIGKILL")
}

const write = (name: string, millis: number) =>
  Tool.make(name, {
    contract: Contract.request(),
    handler: () =>
      Effect.as(
        Effect.andThen(
          Effect.sync(() => note(name)),
          Effect.sleep(millis)
        ),
        "done"
      )
  })

const model = ScriptedModel.byPlace(({ content }) => {
  const turn = content.filter(({ role }) => role === "assistant").length + 1
  note(`turn ${turn}`)
  return [[{ call: "mail" }], [{ call: "save" }], [{ call: "toolscope_wait" }], [{ call: "post" }]][turn - 1] ?? "Done."
})

const options = { tools: [write("mail", 1_500), write("save", 0), write("post", 0)], asyncAfter: 100 }

const job = (log: Log.Log) =>
  Agent.make("clerk", options).run("Go").pipe(Session.resumable("job"), Effect.provideService(Log.Current, log))

const chat = Effect.fnUntraced(function* (log: Chat.Store) {
  const service = yield* Chat.make({ host: Chat.local(Effect.succeed(log)), ...options })
  const before = yield* Effect.orElseSucceed(service.history("chat"), () => [])
  const last = before.at(-1)
  if (last?._tag === "Ended" && last.end === "Answered") return last.end
  yield* service.send("chat", "Go", { key: "first" })
  const events = service.events("chat", { after: last?.cursor ?? 0 })
  const [ended] = yield* Stream.runCollect(
    Stream.take(
      Stream.filter(events, (event) => event._tag === "Ended"),
      1
    )
  )
  return `${ended!.end} ${ended!.why ?? ""}`
})

const ended = await Effect.flatMap(SqliteLog.make(`${folder}/log.db`), (log): Effect.Effect<string, any, any> =>
  kind === "job" ? Effect.as(job(log), "Answered") : chat(log)
).pipe(
  Effect.timeout("45 seconds"),
  Effect.catch((error) => Effect.succeed(`${error.reason?._tag ?? error._tag} ${error.message}`)),
  Effect.scoped,
  Effect.provide(model),
  (all) => Effect.runPromise(all as Effect.Effect<string>)
)
console.log(ended)
