/**
 * Two turns never race. The negative controls that begin with `async:` must each fail a test of this file.
 */
import { assert, describe, it } from "@effect/vitest"
import { AiTools } from "@toolscope/agent"
import { Contract, Log, Session } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { call, helper, type Known, mailTo, planOf, stop, wait, World } from "./world.ts"

const essential = (name: string) => call(name, name, { toolscope_policy: "essential" })

/** Another rule already blocks an equal repeat of a finished write. */
const reworded = (id: string) => mailTo(id, "ada", "The parcel will come next Monday.")

describe("a write with an unread result", () => {
  it("holds its duplicate: in other words, in a plan, and in a sub-agent", async () => {
    const w = new World()
    const Mail = w.mail(60)
    const inPlan = planOf({ all: [{ id: "m", call: "mail", params: mailTo("").params }] })
    const again = reworded("again")
    await w.run([Mail, helper([Mail], 0, [mailTo("inner")])], [[mailTo("first")], [again], [inPlan], [call("helper")]])
    assert.deepStrictEqual(w.ledger, ["mail"])
    assert.include(w.told("again"), "is still running")
  })

  it("holds it even if it has ended while the model was writing", async () => {
    const w = new World()
    await w.run([w.mail(2.5)], [[mailTo("first")], [reworded("again")]])
    assert.deepStrictEqual(w.ledger, ["mail"])
  })

  it.each([1, 60])("holds a running sub-agent's duplicate of its caller's later write of %i s", async (seconds) => {
    const w = new World()
    const Mail = w.mail(seconds)
    await w.run([Mail, helper([Mail], 20, [reworded("inner")])], [[call("helper")], [mailTo("own")]])
    assert.deepStrictEqual([w.ledger, w.told("own")], [["mail"], '"sent"'])
  })

  it("lets exactly one of two writes run that meet in the same moment", async () => {
    const w = new World()
    const Mail = w.mail(10)
    await w.run([Mail, helper([Mail], 3, [mailTo("inner")])], [[call("helper")], [mailTo("own")]])
    assert.deepStrictEqual(w.ledger, ["mail"])
  })

  it("holds neither another recipient nor an idempotent write, but a repeat after its success", async () => {
    const w = new World()
    const Mail = w.mail(30)
    const tools = [Mail, w.write("save", 30, { repeat: "natural" }), helper([Mail], 20, [mailTo("inner", "eve")])]
    await w.run(tools, [
      [mailTo("first"), call("save"), call("helper")],
      [mailTo("other", "bob"), call("save", "save2")],
      ({ results }) => (results.has("first") ? [mailTo("again")] : undefined)
    ])
    assert.deepStrictEqual([w.count("mail"), w.count("save")], [3, 2])
  })
})

describe("calls on one resource", () => {
  const table = { resource: "table" }

  it("keep their order across turns, and hold no other call", async () => {
    const w = new World()
    const tools = [w.write("load", 20, table), w.read("sum", 10, "table"), w.write("drop", 1, table), w.read("news", 1)]
    await w.run(tools, [[call("load")], [call("sum")], [call("drop"), call("news")]])
    assert.deepStrictEqual(w.ledger, ["news reads", "load", "sum reads", "drop"])
  })

  it("keep it between two sub-agents", async () => {
    const w = new World()
    const loader = helper([w.write("load", 20, table)], 0, [call("load")], "loader")
    const reader = helper([w.read("sum", 1, "table")], 0, [call("sum")], "reader")
    await w.run([loader, reader], [[call("loader")], [call("reader")]])
    assert.deepStrictEqual(w.ledger, ["load", "sum reads"])
  })

  it("let a sub-agent's read wait for a later write that has begun", async () => {
    const w = new World()
    const tools = [helper([w.read("sum", 1, "table")], 10, [call("sum")]), w.write("load", 20, table)]
    await w.run(tools, [[call("helper")], [call("load")]])
    assert.deepStrictEqual(w.ledger, ["load", "sum reads"])
  })

  it("do not deadlock with a concurrency of one", async () => {
    const w = new World()
    const tools = ["a", "b", "c", "d"].map((name) => w.write(name, 10, table))
    await w.run(
      tools,
      [
        [call("a"), call("b")],
        [call("c"), call("d")]
      ],
      { fanout: { concurrency: 1 } }
    )
    assert.deepStrictEqual(w.ledger, ["a", "b", "c", "d"])
  })
})

describe("limits", () => {
  const names = ["a", "b", "c", "d", "e", "f"]
  const turns = [0, 2, 4].map((at) => names.slice(at, at + 2).map((name) => call(name)))

  it.each([{ fanout: { concurrency: 2 } }, { session: { limits: { concurrency: 2 } } }])(
    "span turns: %j",
    async (options) => {
      const w = new World()
      await w.run(
        names.map((name) => w.read(name, 30)),
        turns,
        options
      )
      assert.deepStrictEqual([w.mostOpen, w.ledger.length], [2, 6])
    }
  )
})

it.each([true, false])("the rules hold in a named conversation (with a log: %s)", async (hasLog) => {
  const w = new World()
  const file = { resource: "file" }
  const tools = [w.mail(30), w.write("a", 20, file), w.write("b", 1, file), w.read("c", 1)]
  const steps = [[mailTo("first"), call("a")], [mailTo("again"), call("b")], [call("c")]]
  const named = w.agent(tools, steps, { fanout: { concurrency: 2 } }).pipe(AiTools.conversation("chat-7"))
  const end = await Effect.runPromise((hasLog ? Effect.provide(named, Log.layerMemory) : named) as Effect.Effect<any>)
  assert.deepStrictEqual([end._tag, w.mostOpen], ["Answered", 2])
  assert.deepStrictEqual(
    w.ledger.filter((line) => line !== "c reads"),
    ["mail", "a", "b"]
  )
  assert.include(w.told("c"), "fine")
})

describe("an essential call that the model has not read", () => {
  it("refuses every later write, but no read, until it is read", async () => {
    const w = new World()
    const Deploy = w.write("deploy", 1)
    const tools = [w.read("tests", 30), w.read("docs", 0), Deploy, helper([Deploy], 0, [call("deploy")])]
    await w.run(tools, [
      [essential("tests")],
      [call("deploy", "early"), call("helper")],
      [planOf({ all: [{ id: "d", call: "deploy" }] })],
      [planOf({ all: [{ id: "r", call: "docs" }] }, "reading")],
      ({ results }) => (results.has("tests") ? [call("deploy")] : undefined)
    ])
    assert.deepStrictEqual(w.ledger, ["tests reads", "docs reads", "deploy"])
    assert.include(w.told("early"), "tests (tests) is essential")
    assert.include(w.told("deploy"), "done")
  })

  it("refuses it even if that call has failed while the model was writing", async () => {
    const w = new World()
    await w.run([w.broken("tests", 2.5), w.write("deploy", 1)], [[essential("tests")], [call("deploy")]])
    assert.isEmpty(w.ledger)
  })
})

describe("a stop by the model", () => {
  it("has drained before the other calls of its response start", async () => {
    const w = new World()
    await w.run([w.write("old", 20), w.write("new", 1)], [[call("old")], [call("new"), stop("old")]])
    assert.deepStrictEqual([w.ledger, w.mostOpen], [["new"], 1])
    assert.include(w.told("old"), "Cancelled")
  })

  it("does not start the fallback of a stopped plan", async () => {
    const w = new World()
    const plan = planOf({
      firstSuccess: [
        { id: "a", call: "slow" },
        { id: "b", call: "spare" }
      ],
      stagger: "infinity"
    })
    await w.run([w.read("slow", 900), w.read("spare", 1)], [[plan], [stop("plan")]])
    assert.deepStrictEqual(w.ledger, ["slow reads"], w.told("plan"))
    assert.include(w.told("plan"), '"plan":"failed"')
  })

  it("refuses the writes beside a stop of an unknown call, and behind a wait", async () => {
    const w = new World()
    const steps = [[call("backup")], [stop("bakup"), call("wipe")], [wait("w"), call("wipe", "wipe2")]]
    await w.run([w.write("backup", 30), w.write("wipe", 1)], steps)
    assert.deepStrictEqual(w.ledger, ["backup"])
    assert.include(w.told("stop_bakup"), "Running: backup")
  })

  it("refuses later writes beside a stopped write that does not end", async () => {
    const w = new World()
    const Deaf = w.tool("deaf", Contract.request(), Effect.uninterruptible(Effect.sleep("5 minutes")))
    await w.run([Deaf, w.write("new", 1)], [[call("deaf")], [stop("deaf"), call("new")]])
    assert.isEmpty(w.ledger)
    assert.include(w.told("deaf"), "Unknown")
  })
})

it("a turn keeps asyncAfter while its write waits behind a lost one", async () => {
  const w = new World()
  const Lost = w.tool("lost", Contract.request(), Effect.fail({ status: 502 }), { failure: Schema.Unknown })
  const Next = w.tool("next", Contract.request(), w.note("next"))
  const seen: Array<string> = []
  const look = ({ running }: Known) => void seen.push(`${[...running].join()} | ${w.ledger.join()}`)
  await Effect.runPromise(
    Effect.provide(
      Session.resumable(w.agent([Lost, Next], [[call("lost")], [call("next")], look]), "job"),
      Log.layerMemory
    )
  )
  assert.deepStrictEqual([seen[0], w.ledger], ["next | ", ["next"]])
})
