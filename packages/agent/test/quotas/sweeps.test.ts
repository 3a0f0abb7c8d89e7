/**
 * No race, interruption or crash passes a quota, and a top-up finishes the same work.
 */
import { assert, it } from "@effect/vitest"
import { Agent, Chat } from "@toolscope/agent"
import { Log } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import { Sweep } from "@toolscope/testing"
import { Cause, Effect, Exit, Layer, Stream } from "effect"
import { sample } from "../../../../scripts/vitest/effort.ts"
import { calling, jobs, makeDesk } from "../pipelines/desk.ts"

const quotaOf = (usd: number) => ({ id: "ada", costs: { usd } })

/** Each job costs 3: an answer, a mail, and an answer. */
const office = (log: Log.Log) => {
  const desk = makeDesk()
  const Clerk = calling("clerk", desk.mailing(20, { cost: { usd: 1 } }))
  const inLog = Effect.provideService(Log.Current, log)
  const run = (usd: number, ...items: Array<string>) =>
    jobs(Clerk.run, 2, items).pipe(
      Agent.withLimits({ quota: quotaOf(usd) }),
      Effect.provide(desk.modelAt(1)),
      inLog
    ) as Effect.Effect<unknown, unknown>
  return { ...desk, run, usage: inLog(Agent.quotaUsage(quotaOf(0))) }
}

for (const usd of sample([5, 3, 6], 3))
  it.live(`two executions that cost 6 keep a quota of ${usd} in every race`, () =>
    Sweep.everyRace(
      {
        setup: Effect.sync(() => office(Log.memory())),
        actors: ({ run }) => ({ first: run(usd, "a"), second: run(usd, "b") }),
        invariant: ({ asked, mails, run, usage }, { first, second }, { interrupted }) =>
          Effect.gen(function* () {
            const { reserved, used } = (yield* usage)["usd"]!
            assert.isAtMost(asked.length + mails.length, used)
            assert.isAtMost(used, usd)
            assert.strictEqual(reserved, 0)
            const failures = [first, second].filter(Exit.isFailure)
            if (interrupted.length === 0) {
              assert.strictEqual(failures.length === 0, usd === 6)
              for (const { cause } of failures) assert.propertyVal(Cause.squash(cause), "quota", "ada")
            }
            assert.deepStrictEqual(yield* run(20, "a", "b"), ["a", "b"])
            assert.deepStrictEqual(mails.toSorted(), ["a", "b"])
          })
      },
      { allowUnreached: true }
    )
  )

/** A chat whose quota pays for an answer and its mail, but not for the answer after that. */
const chatOffice = () => {
  const desk = makeDesk()
  const cap = { usd: 2 }
  const tools = [desk.mailing(20, { cost: { usd: 1 } })]
  const host = Chat.local(SqliteLog.make(":memory:"))
  const made = Chat.make({ instructions: "mail", tools, host, quota: () => quotaOf(cap.usd) })
  return Effect.map(Effect.provide(made, desk.modelAt(1)), (chat) => ({ ...desk, cap, chat }))
}

const send = Effect.fnUntraced(function* (chat: Chat.Service) {
  const after = (yield* chat.history("7")).at(-1)?.cursor ?? 0
  yield* chat.send("7", "a", { key: "m1" })
  const events = yield* Stream.runCollect(Stream.takeUntil(chat.events("7", { after }), ({ _tag }) => _tag === "Ended"))
  return events.findLast((event) => event._tag === "Ended")!
})

it.live("a message that a quota refuses continues after a top-up, in every race", () =>
  Sweep.everyRace({
    setup: Effect.suspend(chatOffice),
    actors: ({ chat }) => ({ user: send(chat) }),
    invariant: ({ asked, cap, chat, mails }, { user }) =>
      Effect.gen(function* () {
        if (Exit.isSuccess(user)) assert.deepInclude(user.value, { end: "BudgetExceeded", quota: "ada" })
        yield* Effect.sleep("1 minute")
        assert.isAtMost(asked.length + mails.length, 2)
        cap.usd = 9
        assert.strictEqual((yield* send(chat)).end, "Answered")
        assert.deepStrictEqual([asked, mails], [["a", "a"], ["a"]])
      })
  })
)

const expectedEnds = (fault: string): RegExp => {
  // the sweep fails a request before the quota sees it
  if (fault.endsWith("of model #1")) return /^ModelFailed Answered$/
  if (fault.includes("of model")) return /^ada ModelFailed$/
  // the equal mail of the other chat is under way, so this one needs an approval, which the sweep denies
  if (fault.startsWith("double click")) return /^ada Suspended Answered$/
  return /^(ada )+(Answered|Stopped)$/
}

it.live("a refusal stays a refusal after a crash at any point, and the message after a top-up is answered", () =>
  Sweep.everyFault({
    setup: Effect.sync(() => ({ ...makeDesk(), cap: { usd: 0 } })),
    start: ({ cap, mailing, modelAt }, log) => {
      // the user pays just before the second message
      const quota = () =>
        Effect.map(log.mail("sweep"), (mail) => {
          if (JSON.stringify(mail).includes("I have paid")) cap.usd = 9
          return quotaOf(cap.usd)
        })
      const host = Chat.local(Effect.succeed(log))
      const layer = Chat.layer({ instructions: "mail", tools: [mailing(20)], host, quota })
      return { chat: Chat.Chat, layer: Layer.provide(layer, modelAt(1)) }
    },
    messages: ["Hi", "I have paid"],
    invariant: ({ mails }, result, { faults }) => {
      assert(Exit.isSuccess(result))
      const ends = result.value.flatMap((event) => (event._tag === "Ended" ? [event.quota ?? event.end] : []))
      assert.match(ends.join(" "), expectedEnds(faults.join()))
      assert.isAtMost(mails.length, 1)
    }
  })
)
