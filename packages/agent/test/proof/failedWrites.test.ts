/**
 * Fails each write of one message in turn, on the real SQL log: before the database has run it, and after. The process
 * then either continues, or never reaches the database again, and another one takes its place.
 */
import { assert, it } from "@effect/vitest"
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { Effect, Logger, Stream } from "effect"
import { useVirtualTime } from "../../../../scripts/vitest/virtualClock.ts"
import { type Fault, type FindFault, makeDatabase } from "../runAhead/database.ts"

useVirtualTime()

const model = ScriptedModel.byPlace([
  { after: 100, calls: [{ call: "read" }] },
  { after: 100, calls: [{ call: "pay" }] },
  { after: 100, text: "Done." }
])

/** Returns whether the message had that many writes. */
const play = Effect.fnUntraced(function* (failingWrite: number, fault: Fault, isFatal: boolean) {
  const database = yield* makeDatabase
  const violations: Array<string> = []
  let payments = 0
  const pay = Effect.sync(() => {
    payments++
    if (database.countOpenCalls("pay") === 0) violations.push("the payment began before its start was stored")
  })
  const tools = [
    Tool.make("read", { contract: Contract.readOnly, handler: () => Effect.as(Effect.sleep(100), "in stock") }),
    Tool.make("pay", { contract: Contract.irreversible, handler: () => Effect.andThen(pay, Effect.sleep(100)) })
  ]
  const startProcess = (findFault?: FindFault) => Chat.make({ host: Chat.local(database.openLog(findFault)), tools })

  let writeCount = -Infinity
  let failedStatement = "none"
  const hasFailed = () => writeCount >= failingWrite
  const first = yield* startProcess(({ isWrite, text }) => {
    if (hasFailed()) return isFatal ? "rejected" : undefined
    if (!isWrite || ++writeCount < failingWrite) return undefined
    failedStatement = text.trim().slice(0, 40)
    return fault
  })
  writeCount = 0

  const seen: Array<Chat.Event> = []
  const checkIsStored = (event: Chat.Event): void => {
    seen.push(event)
    const isStored =
      (event._tag !== "Message" || database.hasText(/^\{"seq".*"kind":"messages"/)) &&
      (event._tag !== "Called" || database.hasText(new RegExp(`^\\{"seq".*"name":"${event.tool}"`))) &&
      (event._tag !== "Result" || event.tool !== "read" || database.hasText(/^\{"seq".*in stock/))
    if (!isStored) violations.push(`a client saw ${event._tag} before the log had its tick`)
  }
  yield* Effect.forkScoped(
    Effect.ignore(Stream.runForEach(first.events("c"), (event) => Effect.sync(() => checkIsStored(event))))
  )
  const send = (chat: Chat.Service) => chat.send("c", "Go", { key: "m1" })
  const isAccepted = yield* Effect.isSuccess(Effect.sandbox(send(first)))
  yield* Effect.sleep(2_000)

  // after a shared commit has failed, the same run stores its ticks and events one after the other
  if (isAccepted && !isFatal && failedStatement === "COMMIT" && seen.at(-1)?._tag !== "Ended")
    violations.push("the reply waits for another run")

  const hasDied = isFatal && hasFailed()
  const chat = hasDied ? yield* startProcess() : first
  if (hasDied) yield* database.sql`UPDATE toolscope_work SET holder = NULL, crashes = 1`
  // only a client whose request has failed sends its message again
  if (!isAccepted) yield* send(chat)
  for (let round = 0; round < 4; round++) {
    // the database has the real clock, so make the work due
    yield* database.sql`UPDATE toolscope_work SET due = 0 WHERE holder IS NULL`
    yield* Effect.sleep(6_000)
  }

  const where = `write ${failingWrite}: ${failedStatement}`
  const history = yield* (yield* startProcess()).history("c")
  const outline = history.flatMap((event) =>
    event._tag === "Called" || event._tag === "Result"
      ? `${event._tag} ${event.tool}`
      : event._tag === "Message"
        ? "Message"
        : []
  )
  assert.deepStrictEqual(violations, [], where)
  assert.deepStrictEqual(outline, ["Message", "Called read", "Result read", "Called pay", "Result pay"], where)
  assert.deepInclude(history.at(-1), { _tag: "Ended", end: "Answered" }, where)
  assert.deepStrictEqual(seen, history.slice(0, seen.length), where)
  // a process that dies between the stored start and the handler leaves the payment unknown, and nobody repeats it
  assert.include(isFatal ? [0, 1] : [1], payments, where)
  return hasFailed()
}, Effect.scoped)

for (const fault of ["rejected", "unconfirmed"] as const)
  for (const isFatal of [false, true])
    it.live(
      `a message is answered once if any write is ${fault}, and the process ${isFatal ? "dies" : "continues"}`,
      () =>
        Effect.gen(function* () {
          let failingWrite = 1
          while (yield* play(failingWrite, fault, isFatal)) failingWrite++
          assert.isAbove(failingWrite, 20)
        }).pipe(Effect.provide([model, Logger.layer([])]))
    )
