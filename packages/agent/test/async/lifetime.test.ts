/**
 * A call may outlive its turn, but never its run.
 */
import { assert, describe, it } from "@effect/vitest"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { CodeMode } from "@toolscope/code"
import { Log, Plan, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { inThisThread } from "../../../code/test/world.ts"
import { resultsIn } from "../support.ts"
import { call, mailTo, outage, planOf, readRequest, stop, throwingAt, wait, World } from "./world.ts"

const finalOf = (end: any, id: string) => resultsIn(end.history).findLast((part) => part.id === id)!.result

describe("while a call runs", () => {
  it("the model reads the fast results, and works", async () => {
    const w = new World()
    const began = Date.now()
    await w.run(
      [w.read("slow", 60), w.read("fast", 1), w.read("more", 50)],
      [[call("slow"), call("fast")], [call("more")]]
    )
    assert.isBelow(Date.now() - began, 65_000)
    assert.strictEqual(w.told("slow"), '"slow: fine"')
  })

  it("a turn that ends in time costs no further request", async () => {
    const w = new World()
    await w.run([w.read("fast", 1)], [[call("fast")]])
    assert.lengthOf(w.requests, 2)
  })

  it("a wait ends after its seconds, or with all results, and those with results cost no turn", async () => {
    const w = new World()
    const tools = [10, 20, 30, 40].map((seconds) => w.read(`r${seconds}`, seconds))
    const steps = [
      tools.map(({ name }) => call(name)),
      [wait("brief", { seconds: 1 })],
      [wait("one")],
      [wait("all", { all: true })]
    ]
    const end = await w.run(tools, steps, { maxTurns: 3 })
    const left = ["brief", "one", "all"].map((id) => w.known.results.get(id).running.length)
    assert.deepStrictEqual([end._tag, left], ["Answered", [4, 3, 0]])
  })

  it("an answer comes too early, and readers are told so without a made-up call", async () => {
    const w = new World()
    const model = w.model([call("stock")], ({ running }) => (running.size > 0 ? "In stock." : "Sold out."))
    const stream = Agent.stream({ prompt: "Go", tools: [w.read("stock", 30)], asyncAfter: 0 })
    const events = await Effect.runPromise(Effect.provide(Stream.runCollect(stream), model))
    const told = events.flatMap((event) => {
      if (event._tag === "Called") return `called ${event.calls.length}`
      if (event._tag === "Results") return event.results.map(({ id }) => `${id} of turn ${event.turn}`)
      return event._tag === "Text" ? event.delta.trim() : []
    })
    assert.strictEqual(told.join(" "), "called 1 In stock. called 0 stock of turn 1 Sold out.")
  })

  it("an outage of the model stops nothing", async () => {
    const w = new World()
    const end = await w.run(
      [w.write("deploy", 60)],
      [[call("deploy")], ({ running }) => (running.size > 0 ? outage : undefined)]
    )
    assert.deepStrictEqual([end._tag, w.ledger], ["Answered", ["deploy"]])
  })

  it("the last turn holds its calls", async () => {
    const w = new World()
    const end = await w.run([w.write("deploy", 60)], [[call("deploy")]], { maxTurns: 1 })
    assert.deepStrictEqual([end._tag, finalOf(end, "deploy")], ["TurnsExceeded", "deploy: done"])
  })

  it("no plan can contain a wait or a stop", async () => {
    const w = new World()
    const plan = planOf({ all: [{ id: "s", call: "toolscope_stop", params: { call: "slow" } }] })
    await w.run([w.read("slow", 30)], [[call("slow")], [plan]])
    assert.include(w.told("plan"), "invalid plan")
  })
})

describe("a late result", () => {
  it("of a plan says how that plan was decided, although its turn still runs", async () => {
    const w = new World()
    const race = planOf({
      firstSuccess: [
        { id: "a", call: "down" },
        { id: "b", call: "up" }
      ]
    })
    await w.run([w.broken("down", 1), w.read("up", 10), w.read("slow", 60)], [[race, call("slow")]])
    assert.strictEqual(w.known.results.get("plan").plan, "succeeded")
  })

  it("loads its tools, and reaches beforeTurn in the order in which the model has read it", async () => {
    const w = new World()
    let count = 0
    const Count = w.tool(
      "count",
      { effect: "none" } as never,
      Effect.sync(() => ++count)
    )
    const seen: Array<unknown> = []
    const tools = [Agent.loader("more", { tools: [w.read("extra", 0)] }), Count, w.read("slow", 30)]
    const steps = [
      [call("more"), call("count"), call("slow")],
      [call("count", "count2"), call("extra")]
    ]
    await w.run(tools, steps, { beforeTurn: ({ values }: any) => void seen.push(values.count) })
    assert.deepStrictEqual([seen, w.told("extra")], [[undefined, 1, 2, 2], '"extra: fine"'])
  })

  it("of an atomic plan comes only after the undo", async () => {
    const w = new World()
    const Room = w.write("room", 1, { compensate: () => w.note("undo") })
    const plan = (calls: ReadonlyArray<any>) => Plan.atomic(Plan.all(calls.map(({ plan }) => plan)))
    await w.run([Room, w.broken("flight", 20)], [[call("room"), call("flight")]], { plan })
    assert.deepStrictEqual(w.ledger, ["room", "undo"])
    assert.include(w.told("room"), "Undone")
  })

  it("of a program holds the duplicate in another program", async () => {
    const w = new World()
    const program = (id: string) =>
      call("run_code", id, { code: `return tools.mail(${JSON.stringify(mailTo("").params)}) // ${id}` })
    const agent = w.agent([w.mail(30)], [[program("one")], [program("two")]], { code: CodeMode.tool })
    await Effect.runPromise(inThisThread()(agent) as Effect.Effect<unknown>)
    assert.deepStrictEqual(w.ledger, ["mail"])
    assert.include(w.told("one"), "sent")
  })
})

describe("when the run ends", () => {
  it("at a limit, its calls are stopped and awaited, and the history has their results", async () => {
    const w = new World()
    const end = await w.run([w.write("deploy", 600)], [[call("deploy")], [wait("w", { seconds: 1 })]], { maxTurns: 2 })
    assert.deepStrictEqual([end._tag, w.open, w.ledger], ["TurnsExceeded", 0, []])
    assert.strictEqual(finalOf(end, "deploy").outcome, "Cancelled")
    assert.lengthOf(end.reports, 1)
  })

  it("by a throw of beforeTurn, which is no outage, no queued write starts", async () => {
    const w = new World()
    const tools = [w.read("slow", 60), w.write("deploy", 1)]
    const options = { beforeTurn: throwingAt(3), fanout: { concurrency: 1 } }
    const end = await w.run(tools, [[call("slow")], [call("deploy")]], options)
    assert.deepStrictEqual([end._tag, w.open, w.ledger], ["ModelFailed", 0, ["slow reads"]])
    assert.strictEqual(finalOf(end, "slow").outcome, "Cancelled")
  })

  it("with an output of beforeTurn, its calls finish first", async () => {
    const w = new World()
    const beforeTurn = ({ turn }: any) => ({ output: turn > 1 ? "Enough." : undefined })
    const end = await w.run([w.write("deploy", 60)], [[call("deploy")]], { beforeTurn })
    assert.deepStrictEqual([end.text, w.ledger, w.requests.length], ["Enough.", ["deploy"], 1])
  })

  it("with an answer, advisory calls are stopped", async () => {
    const w = new World()
    const steps = [[call("photos", "photos", { toolscope_policy: "advisory" })], () => "Here."]
    const end = await w.run([w.read("photos", 600)], steps)
    assert.deepStrictEqual([end.text, w.open, finalOf(end, "photos").outcome], ["Here.", 0, "Cancelled"])
  })

  it.each([20, 2])("by an interruption, no call acts while another one drains (maxTurns %i)", async (maxTurns) => {
    const w = new World()
    const agent = w.agent([w.write("old", 9.2), w.write("new", 60)], [[call("old")], [call("new")]], { maxTurns })
    await Effect.runPromise(Effect.timeoutOption(agent, "10 seconds"))
    assert.deepStrictEqual([w.open, w.ledger], [0, []])
  })

  it("by a cancel of its session during a wait, the model is not asked again", async () => {
    const w = new World()
    const end = await Effect.gen(function* () {
      const session = yield* Session.make()
      yield* Effect.forkChild(Effect.delay(session.cancel("enough"), "10 seconds"))
      return yield* w.agent([w.write("deploy", 60)], [[call("deploy")]], { session })
    }).pipe(Effect.scoped, Effect.runPromise)
    assert.deepStrictEqual([end._tag, end.by.reason, w.requests.length], ["Stopped", "enough", 2])
  })

  it("with an error, nothing runs on in a session that stays open", async () => {
    const w = new World()
    const list = [w.write("deploy", 60)]
    const tools = Effect.suspend(() => (w.requests.length < 2 ? Effect.succeed(list) : Effect.die("no tools")))
    await Effect.gen(function* () {
      const session = yield* Session.make()
      yield* Effect.exit(w.agent([], [[call("deploy")], [wait("w", { seconds: 1 })]], { session, tools }))
      assert.strictEqual(w.open, 0)
      yield* Effect.sleep("2 minutes")
    }).pipe(Effect.scoped, Effect.runPromise)
    assert.isEmpty(w.ledger)
  })

  it("by a timeout, its retry in a job knows what the calls have done", async () => {
    const w = new World()
    const Clerk = Agent.make("clerk", { tools: [w.mail(60)], asyncAfter: 0 })
    const tried = Effect.retry(Effect.timeout(Clerk.run("Go"), "10 seconds"), { times: 1 })
    await Effect.runPromise(
      Effect.provide(Session.resumable(tried, "job"), [w.model([mailTo("first")]), Log.layerMemory])
    )
    assert.deepStrictEqual(w.ledger, ["mail"])
    assert.include(w.told("first"), "Unknown")
  })

  it("under withLimits, a stopped call ends as it does elsewhere", async () => {
    const w = new World()
    const agent = w.agent([w.read("slow", 600)], [[call("slow")], [stop("slow")]])
    const end = await Effect.runPromise(
      Agent.withLimits(agent, { modelConcurrency: 1, budget: { costs: { tokens: 1e6 } } }) as Effect.Effect<any>
    )
    assert.deepStrictEqual([end._tag, w.open], ["Answered", 0])
  })
})

it("refuses a limit that is no duration, before the first request", async () => {
  const agent = Agent.run({ prompt: "Go", tools: [], asyncAfter: "a while" as never })
  const error = await Effect.runPromise(Effect.flip(Effect.provide(agent, ScriptedModel.layer([]))))
  assert.include(error.message, "asyncAfter")
})

describe("an answer that comes too early", () => {
  it("is announced as held, and the model is asked for a whole one", async () => {
    const w = new World()
    await w.run([w.read("tests", 60)], [[call("tests")], () => "Soon."])
    assert.include(JSON.stringify(w.requests[1]), "Your final answer is held back until it has ended")
    assert.match(JSON.stringify(w.requests[2]), /Soon\..*write it in full.*tests: fine/)
  })

  it("is not announced as held by an advisory call", async () => {
    const w = new World()
    await w.run([w.read("hint", 60)], [[call("hint", "hint", { toolscope_policy: "advisory" })], () => "Soon."])
    assert.deepStrictEqual([[...w.known.running], /held back/.test(JSON.stringify(w.requests))], [["hint"], false])
  })
})

describe("a call that only queues does not hold its turn", () => {
  it("behind another command, under a rule", async () => {
    const w = new World()
    const tools = ["build", "test"].map((name) => w.write(name, 60, { resource: "commands" }))
    await w.run(tools, [[call("build"), call("test")]], { authorize: () => "allow" })
    assert.deepStrictEqual([...readRequest(w.requests[1]!).running], ["build", "test"])
  })

  it("behind an equal write", async () => {
    const w = new World()
    await w.run([w.mail(60)], [[mailTo("first"), mailTo("second")]])
    assert.deepStrictEqual([[...readRequest(w.requests[1]!).running], w.mostOpen], [["first", "second"], 1])
  })
})
