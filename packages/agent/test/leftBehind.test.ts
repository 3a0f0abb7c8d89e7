/**
 * The order of a server's writes, and the turns after a call that was left behind. Time is virtual, so the tools only
 * carry the facts of an MCP server. `npm run outside mcp:work` uses real ones.
 */
import { assert, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Contract, Inbox, Log, Plan, Questions, Session, Tool } from "@toolscope/core"
import { withMcpInfo } from "@toolscope/core/internal/shared/reports"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as TestClock from "effect/testing/TestClock"

const writes = (more: Partial<Contract.Acting> = {}) => Contract.make({ ...more, effect: "additive" })

const makeWorld = () => {
  const starts: Array<string> = []
  const own = (name: string, seconds = 1, more = {}) =>
    Tool.make(name, {
      contract: writes(),
      parameters: Schema.Struct({ text: Schema.optionalKey(Schema.String) }),
      ...more,
      handler: () =>
        Effect.flatMap(Clock.currentTimeMillis, (now) => {
          starts.push(`${name} ${now / 1_000}`)
          return Effect.uninterruptible(Effect.sleep(seconds * 1_000))
        })
    })
  const of = (server: string, tool: Tool.List[number], more = {}) =>
    withMcpInfo(tool, { server, onlyReads: false, timeout: 0, asksIfPossible: false, ...more })
  return { starts, own, of }
}

const play = (tools: Tool.List, turns: string, more = {}, log = Log.memory()) =>
  Effect.gen(function* () {
    const script = turns.split("; ").map((turn) => turn.split(" ").map((call) => ({ call })))
    const run = Session.run(Agent.run({ prompt: "Go", tools, strict: false, ...more }), { id: "s", log })
    const fiber = yield* Effect.forkChild(Effect.provide(run, ScriptedModel.layer([...script, "Done."])))
    for (let second = 0; second < 300 && fiber.pollUnsafe() === undefined; second++) yield* TestClock.adjust(1_000)
    return yield* Fiber.join(fiber)
  })

const hinted = { contract: writes({ asserted: "hint", writes: false } as never) }

it.effect("a server gets the writes of a turn in order, beside reads, other servers and resources", () =>
  Effect.gen(function* () {
    const { of, own, starts } = makeWorld()
    const tools = [own("a"), own("b"), own("read", 1, hinted), own("named", 1, { contract: writes({ resource: "r" }) })]
    yield* play([...tools.map((tool) => of("files", tool)), of("notes", own("other"))], "b a read named other")
    assert.sameMembers(starts, ["b 0", "a 1", "read 0", "named 0", "other 0"])
  })
)

it.effect("an approver's edit keeps that order", () =>
  Effect.gen(function* () {
    const { of, own, starts } = makeWorld()
    const edit = Questions.answering(({ id }, { answer }) => answer(id, { approved: true, params: { text: "new" } }))
    yield* Effect.provide(play([of("files", own("a", 1, { approval: "always" })), of("files", own("b"))], "a b"), edit)
    assert.deepStrictEqual(starts, ["a 0", "b 1"])
  })
)

it.effect("the plan of the application stays parallel", () =>
  Effect.gen(function* () {
    const { of, own, starts } = makeWorld()
    const plan = (calls: ReadonlyArray<{ plan: Plan.Plan<unknown, unknown> }>) =>
      Plan.all(calls.map(({ plan }) => plan))
    yield* play([of("files", own("a")), of("files", own("b"))], "a b", { plan })
    assert.deepStrictEqual(starts, ["a 0", "b 0"])
  })
)

it.effect.each([
  [{}, "slow; next read other local", 60],
  [{}, "slow next", 60],
  [{ landsWithin: "10 seconds" }, "slow; next", 40]
] as const)("a cancelled call delays only the writes of its server (%#)", ([contract, turns, second]) =>
  Effect.gen(function* () {
    const { of, own, starts } = makeWorld()
    const tools = [
      of("files", own("slow", Infinity, { contract: writes(contract) })),
      of("files", own("next")),
      of("files", own("read", 1, hinted), { onlyReads: true }),
      of("notes", own("other")),
      own("local")
    ]
    const log = Log.memory()
    // the second run is a replay
    for (const _ of [1, 2]) yield* play(tools, `${turns}; slow`, {}, log)
    const others = turns.includes("read") ? ["read 32", "other 32", "local 32"] : []
    assert.sameMembers(starts, ["slow 0", `next ${second}`, ...others])
  })
)

it.effect("a cancelled read holds nothing back, and a server's timeout lengthens the default", () =>
  Effect.gen(function* () {
    const { of, own, starts } = makeWorld()
    const read = of("files", own("read", Infinity, hinted), { onlyReads: true, timeout: 50_000 })
    yield* play([read, of("files", own("next"))], "read; next")
    assert.deepStrictEqual(starts, ["read 0", "next 52"])
  })
)

it.effect("writes run again once a person has closed the entry of the call that was left behind", () =>
  Effect.gen(function* () {
    const { own, starts } = makeWorld()
    const log = Log.memory()
    const close = Effect.flatMap(Inbox.list(log), ({ items }) => Inbox.close(log, items[0]!.id, "happened"))
    const Close = Tool.make("close", { contract: Contract.readOnly, handler: () => Effect.orDie(close) })
    yield* play([own("deaf", Infinity), own("early"), own("late"), Close], "deaf; early; close; late", {}, log)
    assert.deepStrictEqual(starts, ["deaf 0", "late 32"])
  })
)
