/**
 * On each path, a handler gets from Effect's diagnostics what it would get under `Effect.all`.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, AiTools, Chat, ScriptedModel } from "@toolscope/agent"
import { Commit, Contract, Fanout, Log, Plan, Refusal, Session, Tool } from "@toolscope/core"
import { SqliteLog } from "@toolscope/durable"
import {
  Cause,
  Deferred,
  Effect,
  ErrorReporter,
  Exit,
  Fiber,
  FiberDiagnostics,
  Logger,
  Schema,
  Stream,
  Supervisor
} from "effect"
import { LanguageModel } from "effect/ai"

class Down extends Schema.TaggedError<Down>()("Down", {}) {}
const failure = Schema.Union([Schema.String, Down])

type Work = Effect.Effect<unknown, any, any>
const toolOf = (work: Work, contract: Contract.Contract = Contract.readOnly) =>
  Tool.make("work", { contract, failure, handler: () => work as Effect.Effect<unknown, string> })
type Way = (tool: ReturnType<typeof toolOf>) => Work

const script = (...calls: Array<ScriptedModel.ScriptedCall>) =>
  Effect.provide(ScriptedModel.layer([...calls.map((one) => [one]), "Done."]))
const work = { call: "work" }
const agent =
  (options: object): Way =>
  (tool) =>
    Agent.run({ prompt: "Go", tools: [tool], ...options }).pipe(script(work))
const ownLoop =
  (early: boolean): Way =>
  (tool) => {
    const { layer, toolkit } = AiTools.toToolkit([tool])
    return LanguageModel.streamText({ prompt: "Go", toolkit }).pipe(
      Stream.runDrain,
      AiTools.runCalls({ early }),
      Effect.provide(layer),
      script(work)
    )
  }
const inside = (tool: Parameters<Way>[0]) =>
  Tool.composite("outer", { tools: [tool], failure, handler: () => Fanout.call(tool) })
const replayed = (run: Work) => Effect.replicateEffect(Session.run(run, { id: "job", log: Log.memory() }), 2)

const direct: Record<string, Way> = {
  "a call": (tool) => Fanout.call(tool),
  "a job": (tool) => replayed(Fanout.call(tool))
}
const underModel: Record<string, Way> = {
  "an agent": agent({}),
  "an early read": agent({ early: true }),
  "an agent in a job": (tool) => replayed(agent({})(tool)),
  "a composite tool": (tool) => Agent.run({ prompt: "Go", tools: [inside(tool)] }).pipe(script({ call: "outer" })),
  "a sub-agent": (tool) =>
    Agent.run({ prompt: "Go", tools: [Agent.make("sub", { tools: [tool] })] }).pipe(
      script({ call: "sub", params: { task: "Go" } }, work)
    ),
  runCalls: ownLoop(false),
  "an early read under runCalls": ownLoop(true)
}
const inBackground: Way = (tool) =>
  Chat.Chat.use((chat) => Effect.andThen(chat.send("7", "Go"), Effect.sleep("5 seconds"))).pipe(
    Effect.provide(Chat.layer({ host: Chat.local(SqliteLog.make(":memory:")), tools: [], background: [tool] })),
    script(work)
  )

const watch = async (run: Work) => {
  const logged: Array<string> = []
  const reported: Array<string> = []
  const logger = Logger.make(({ cause }) => logged.push(Cause.pretty(cause)))
  const reporter = {
    ...ErrorReporter.make(() => {}),
    report: ({ cause }: any) => void reported.push(Cause.pretty(cause))
  }
  const watched = Effect.provide(run, [Logger.layer([logger]), ErrorReporter.layer([reporter])])
  const exit = await Effect.runPromiseExit(watched as Effect.Effect<unknown, unknown>)
  return { exit, logged: logged.filter((line) => line.includes("disk full")), reported }
}
const diskFull = Effect.suspend(() => Effect.die(new Error("disk full")))
const inFunction = Effect.fn("loadPrice")(function* (end: Work) {
  yield* end
})
const gated = Contract.make({ effect: "additive", commit: "marked" })

describe.each(Object.entries({ ...direct, ...underModel }))("in %s", (_, way) => {
  it("a failed finalizer is logged, and fails nothing", async () => {
    const { exit, logged } = await watch(way(toolOf(Effect.addFinalizer(() => diskFull))))
    assert.deepStrictEqual([exit._tag, logged.length], ["Success", 1])
  })

  it.each([false, true])("a handler descends from its caller (at a gate: %s)", async (isGated) => {
    const fibers = FiberDiagnostics.makeUnsafe()
    const line: Array<unknown> = []
    const noteLine = Effect.withFiber((own) => {
      const parents = new Map(FiberDiagnostics.snapshotUnsafe(fibers).map(({ fiber, parent }) => [fiber, parent]))
      for (let at: typeof own | undefined = own; at !== undefined; at = parents.get(at)) line.push(at)
      return Effect.void
    })
    const run = way(isGated ? toolOf(Commit.run(noteLine), gated) : toolOf(noteLine))
    const { exit } = await watch(
      Effect.provide(Effect.tap(Effect.forkChild(run), Fiber.join), Supervisor.layer(fibers))
    )
    assert.isTrue(Exit.isSuccess(exit) && line.includes(exit.value))
  })
})

it.each(Object.entries({ ...underModel, "the background": inBackground }))(
  "in %s, the ErrorReporter gets a defect once, and no expected error",
  async (_, way) => {
    const { reported } = await watch(way(toolOf(inFunction(diskFull))))
    assert.lengthOf(reported, 1)
    assert.match(reported[0]!, /disk full.*at loadPrice/s)
    for (const end of [Effect.fail("sold out"), Effect.die(new Refusal("sold out"))])
      assert.isEmpty((await watch(way(toolOf(end)))).reported)
  }
)

it.each(Object.entries(direct))(
  "the error of %s keeps its trace, and its caller reports its defect",
  async (_, way) => {
    const { exit } = await watch(way(toolOf(inFunction(Effect.withSpan(Effect.fail(new Down()), "query")))))
    assert.match(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", /at query.*at loadPrice/s)
    assert.isEmpty((await watch(way(toolOf(diskFull)))).reported)
  }
)

it("an error without a stack gets a trace only outside a job, whose replay must print the same", async () => {
  const Alert = Tool.make("alert", {
    parameters: Schema.Struct({ text: Schema.String }),
    success: Schema.String,
    contract: Contract.idempotent,
    handler: ({ text }) => Effect.succeed(text)
  })
  const program = Fanout.call(toolOf(inFunction(Effect.fail("down")))).pipe(
    Effect.catchCause((cause) => Fanout.call(Alert, { text: Cause.pretty(cause) }))
  )
  assert.include(String(await Effect.runPromise(program)), "at loadPrice")
  assert.deepStrictEqual((await watch(replayed(program))).exit, Exit.succeed(["Error: down", "Error: down"]))
})

it.each(
  Object.entries<Work>({
    "a release": Effect.andThen(
      Effect.addFinalizer(() => diskFull),
      Effect.never
    ),
    "Effect.ensuring": Effect.ensuring(Effect.never, diskFull),
    "Effect.ensuring after an error": Effect.ensuring(Effect.fail("down"), diskFull),
    "Effect.ensuring after the drain": Effect.ensuring(Effect.never, Effect.delay(diskFull, "5 seconds"))
  })
)("a race logs the defect of its loser in %s", async (_, loser) => {
  const plan = Plan.firstSuccess(
    [loser, Effect.delay(Effect.succeed("won"), 10)].map((one) => Plan.effect(one, Contract.readOnly))
  )
  const { exit, logged } = await watch(Effect.tap(Fanout.run(plan), Effect.sleep("10 seconds")))
  assert.deepStrictEqual([exit, logged.length], [Exit.succeed("won"), 1])
})

it.each(["beside it", "in a composite tool"])(
  "a write that a stopped sibling wakes does not pass its gate: %s",
  async (where) => {
    const released = Deferred.makeUnsafe<undefined>()
    const did: Array<string> = []
    const note = (what: string) => Effect.sync(() => did.push(what))
    const holder = Effect.ensuring(Effect.never, Deferred.succeed(released, undefined))
    const Write = toolOf(
      Effect.uninterruptible(Effect.all([Deferred.await(released), note("woke"), Commit.run(note("wrote"))])),
      gated
    )
    const plan = Plan.all([
      Plan.effect(holder, Contract.readOnly),
      where === "beside it" ? Plan.call(Write) : Plan.call(inside(Write))
    ])
    await watch(Effect.timeout(Fanout.run(plan), 100))
    assert.deepStrictEqual(did, ["woke"])
  }
)
