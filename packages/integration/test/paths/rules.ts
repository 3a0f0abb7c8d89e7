/**
 * The rows of the table. A rule is written once, against the interface of `path.ts`, and has a cell for every path: `runs`, or why it does not apply.
 */
import { assert, vi } from "@effect/vitest"
import { tool, unwrap } from "@toolscope/promise"
import * as Redacted from "effect/Redacted"
import { format } from "node:util"
import * as z from "zod"
import { call, type Conversation, parameters, type Path, sleep, type Spec } from "./path.ts"

export type Column =
  | "direct"
  | "plan"
  | "composite"
  | "program"
  | "subAgent"
  | "background"
  | "aiSdk"
  | "turns"
  | "gateway"
  | "route"
  | "toolkit"
  | "guarded"
  | "runCalls"
  | "ownInRunCalls"

export const runs = true

export interface Rule {
  readonly name: string
  /** `restart` runs the paths with a log once more, with a restart between any two actions. */
  readonly cells: Record<Column | "restart", typeof runs | string>
  readonly check: (path: Path, world: World) => Promise<void>
}

/** The tools' own record of what they did. */
export const makeWorld = () => {
  const did: Array<string> = []
  const write = (name: string, more: Partial<Spec> = {}): Spec => ({
    name,
    contract: { effect: "additive", compensate: () => void did.push(`undo ${name}`) },
    execute: () => (did.push(name), `${name} is done`),
    ...more
  })
  return { did, write }
}
type World = ReturnType<typeof makeWorld>

const read = (name: string, execute: Spec["execute"], more: Partial<Spec> = {}): Spec => ({
  name,
  contract: { effect: "none" },
  execute,
  ...more
})

export const hang: Spec["execute"] = (_, { signal }) =>
  new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)))

const fails = read("fails", async () => (await sleep(100), Promise.reject(new Error("out of order"))))

/** Pays, and loses the answer. */
export const losing = (did: Array<string>): Spec => ({
  name: "pay",
  contract: { effect: "destructive" },
  execute: async ({ id }) => (did.push(id), await sleep(100), Promise.reject(new Error("fetch failed")))
})

/** A chat asks about a held call. The other paths have refused it. */
export const sayNo = async ({ approve, deploy, read }: Conversation) =>
  deploy === undefined ? assert.match(read(), /already (have )?happened/) : approve!(false)

const ping = read("ping", () => "pong")

const user = read("user", () => ({ name: "Ada", pin: "hidden" }), { toModelOutput: ({ name }) => name })

const chats = { direct: runs, plan: runs, composite: runs, program: runs, subAgent: runs, background: runs } as const
const oneByOne = <Cell>(cell: Cell) => ({ toolkit: cell, guarded: cell })
export const onEffectAi = <Cell>(cell: Cell) => ({ ...oneByOne(cell), runCalls: cell, ownInRunCalls: cell })
/** The cells of the paths whose tools are those of `effect/ai`. */
export const ownHandlers = <Cell>(cell: Cell) => ({ guarded: cell, runCalls: cell })
/** The cells of the paths on which the application runs the loop. */
export const outsideChats = <const Cell>(cell: Cell) => ({
  aiSdk: cell,
  route: cell,
  turns: cell,
  gateway: cell,
  ...onEffectAi(cell)
})
export const everywhere = { ...chats, restart: runs, ...outsideChats(runs) } as const
/** Such a cell runs in the columns that were given a log. */
export const noLog = "stores nothing in a log"
const withLog = { ...everywhere, ...outsideChats(noLog) } as const
export const onlyJson = {
  ...onEffectAi("effect/ai encodes a value with its schema, and refuses one that is not JSON"),
  ownInRunCalls: runs
} as const
export const noPlan = oneByOne("effect/ai starts each call by itself, so no plan spans them")
const perRequest = {
  route: "a budget belongs to one request, as the columns aiSdk and direct check",
  ...onEffectAi("the application's loop sets its own limits, and the tests of runCalls check its budget")
}
const oneTurn = { ...everywhere, restart: "the rule has a single action" } as const
const deploys = {
  ...chats,
  ...outsideChats("the application keeps its open approvals, and Toolscope replays nothing"),
  restart: "a deploy is a restart"
} as const
const noOuter = "no tool is around the call"
const noBudget = "each request is a fan-out of its own, and no budget spans them"

/** A call reserves 20 and spends 10, and an answer of a model costs 1. */
const spending = (unit: string) => {
  const spent = { total: 0, calls: 0 }
  const execute: Spec["execute"] = (_, { spend }) => {
    spent.total += 10
    spend({ [unit]: 10 })
    return ++spent.calls
  }
  const setup = {
    tools: [read("search", execute, { cost: { [unit]: 20 } })],
    budget: { costs: { [unit]: 41 } },
    answer: { price: { [unit]: 1 }, onAnswer: () => (spent.total += 1) }
  }
  return { setup, spent }
}

const refusesTokens = "an adapter refuses such a budget, because it cannot count the model"

const budgetIn = (unit: string, name: string): Rule => ({
  name: `a budget in ${name} covers tools and models, at what they really spend`,
  cells: {
    ...everywhere,
    ...perRequest,
    gateway: noBudget,
    ...(unit === "tokens" && { aiSdk: refusesTokens, turns: refusesTokens })
  },
  check: async (path) => {
    const { setup, spent } = spending(unit)
    await using chat = await path.open(setup)
    for (let turn = 0; turn === spent.calls && turn < 5; turn++) await chat.turn(call("search", String(turn)))
    // a third call fits only if no model was paid
    assert.strictEqual(spent.calls, spent.total > 10 * spent.calls ? 2 : 3)
    assert.match(chat.read(), /budget/i)
  }
})

const deployOf = (what: string, deploy: (tools: Record<"book" | "pay", Spec>) => Array<Spec>, did: string): Rule => ({
  name: `a deploy that ${what} under an open approval gives the call up, and the chat goes on`,
  cells: deploys,
  check: async (path, world) => {
    const [book, pay] = [world.write("book"), world.write("pay", { approval: "always" })]
    await using chat = await path.open({ tools: [book, pay, ping], isAtomic: true })
    await chat.turn(call("book"), call("pay"))
    await chat.deploy!([...deploy({ book, pay }), ping])
    await chat.stop()
    assert.strictEqual(world.did.join(), did)
    const told = chat.read()
    await chat.turn(call("ping"))
    assert.include(chat.read(), "pong")
    const all = told + chat.read()
    assert.match(all, did.includes("undo") ? /undone/ : /undo.*failed|not be undone/i, all)
    const left = (await chat.inbox!()).map(({ kind, tool }) => `${kind} ${tool}`)
    assert.deepStrictEqual(left, did.includes("undo") ? [] : ["undo book"])
  }
})

const stricter = (spec: Spec): Spec => ({ ...spec, parameters: parameters.extend({ guest: z.string() }) })

const ownLoop = "the framework or the client stops its own calls, through their signals"
const stopsCalls = { ...chats, restart: runs, ...outsideChats(ownLoop) } as const

export const rules: ReadonlyArray<Rule> = [
  {
    name: "a person stops one call that hangs, and the model reads that",
    cells: stopsCalls,
    check: async (path) => {
      await using chat = await path.open({ tools: [read("search", hang), ping] })
      await chat.turn(call("search"))
      assert.deepStrictEqual([await chat.stopCall!(), await chat.stopCall!()], [true, false])
      assert.include(chat.read(), "the user stopped this call")
      assert.include(chat.read(), "do not repeat it unless they ask")
      await chat.turn(call("ping"))
      assert.include(chat.read(), "pong")
    }
  },
  {
    name: "a write that is stopped under its approval runs only if the person asks again",
    cells: stopsCalls,
    check: async (path, { did, write }) => {
      await using chat = await path.open({ tools: [write("pay", { approval: "always" })] })
      await chat.turn(call("pay"))
      assert.isTrue(await chat.stopCall!())
      assert.deepStrictEqual([did, await chat.inbox!()], [[], []])
      await chat.turn(call("pay"))
      await chat.approve!(true)
      assert.deepStrictEqual(did, ["pay"])
    }
  },
  {
    name: "authorize decides once about each read and write, tells the model its reason, and fails closed",
    cells: everywhere,
    check: async (path, { did, write }) => {
      const seen: Array<string> = []
      await using chat = await path.open({
        tools: [write("pay"), read("look", () => did.push("look"))],
        authorize: async ({ params, tool }) => {
          if (tool === "steps" || tool === "clerk") return "allow"
          const { id } = parameters.parse(params)
          seen.push(id)
          await sleep(20)
          if (id === "throws") throw new Error("password")
          return id === "allowed" ? "allow" : { decision: "deny", reason: "not today" }
        }
      })
      await chat.turn(call("look", "denied"))
      assert.include(chat.read(), "not today")
      await chat.turn(call("pay", "throws"))
      assert.include(chat.read(), "could not decide")
      assert.notInclude(chat.read(), "password")
      await chat.turn(call("pay", "allowed"))
      assert.deepStrictEqual([did, seen], [["pay"], ["denied", "throws", "allowed"]])
    }
  },
  {
    name: "a final call keeps the changes before it, unless it is refused",
    cells: everywhere,
    check: async (path, { did, write }) => {
      const book = tool({ parameters, ...write("book") })
      const pay = tool({
        name: "pay",
        parameters,
        contract: { effect: "destructive", isAnswer: (error) => String(error).includes("declined") },
        execute: ({ id }) => Promise.reject(new Error(id))
      })
      const execute: Spec["execute"] = (params, { atomic, fanout }) =>
        atomic(async () => {
          unwrap(await fanout({ call: "book", params }, { tools: [book] }))
          unwrap(await fanout({ call: "pay", params }, { tools: [pay], final: true }))
        })
      await using chat = await path.open({
        tools: [{ name: "checkout", contract: { effect: "destructive", holdRepeats: false }, execute }]
      })
      for (const card of ["declined", "lost"]) await chat.turn(call("checkout", card))
      assert.deepStrictEqual(did, ["book", "undo book", "book"])
    }
  },
  {
    name: "a call that was denied is asked about again after the next message",
    cells: everywhere,
    check: async (path, { did, write }) => {
      await using chat = await path.open({
        tools: [write("pay")],
        authorize: ({ tool }) => (tool === "pay" ? "ask" : "allow")
      })
      for (const isApproved of [false, true]) {
        await chat.turn(call("pay"))
        await chat.approve!(isApproved)
      }
      assert.deepStrictEqual(did, ["pay"])
    }
  },
  {
    name: "authorize asks a person, and decides again after the yes",
    cells: everywhere,
    check: async (path, { did, write }) => {
      let hasRole = true
      const authorize = ({ tool }: { tool: string }) => (tool !== "pay" ? "allow" : hasRole ? "ask" : "deny")
      await using chat = await path.open({ tools: [write("pay")], authorize })
      await chat.turn(call("pay", "a"))
      assert.isEmpty(did)
      await chat.approve!(true)
      await chat.turn(call("pay", "b"))
      hasRole = false
      await chat.approve!(true)
      assert.deepStrictEqual(did, ["pay"])
      assert.include(chat.read(), "does not allow")
    }
  },
  {
    name: "a call that needs an approval runs once after a yes, and never after a no",
    cells: { ...everywhere, turns: "the framework asks, and its adapter's tests cover that" },
    check: async (path, { did, write }) => {
      await using chat = await path.open({ tools: [write("pay", { approval: "always" })] })
      await chat.turn(call("pay", "a"))
      await chat.approve!(false)
      assert.match(chat.read(), /denied/i)
      await chat.turn(call("pay", "b"))
      assert.isEmpty(did)
      await chat.approve!(true)
      assert.deepStrictEqual(did, ["pay"])
      assert.include(chat.read(), "pay is done")
    }
  },
  {
    name: "a tool that is a generator runs to its end",
    cells: { ...oneTurn, turns: "the framework runs the function", ...ownHandlers("its handlers are Effects") },
    check: async (path, { did, write }) => {
      async function* execute() {
        yield "sending"
        await sleep(10)
        yield `sent ${did.push("mail")}`
      }
      await using chat = await path.open({ tools: [write("mail", { execute })] })
      await chat.turn(call("mail"))
      assert.include(chat.read(), "sent 1")
    }
  },
  budgetIn("tokens", "tokens"),
  budgetIn("usd", "money"),
  {
    name: "usage is what tools and models have spent",
    cells: {
      ...oneTurn,
      ...perRequest,
      background: "a chat service shows no usage; the rows of the budgets check what it counts",
      turns: "shows no usage; the rows of the budgets check what it counts",
      gateway: noBudget
    },
    check: async (path) => {
      const { setup, spent } = spending("usd")
      const usage = await path.usageOf!({ ...setup, budget: { costs: { usd: 50 } } }, [
        call("search", "a"),
        call("search", "b")
      ])
      assert.strictEqual(spent.calls, 2)
      assert.deepStrictEqual(usage["usd"], { limit: 50, used: spent.total, reserved: 0 })
    }
  },
  {
    name: "a long result is cut, and the model learns how to read the rest",
    cells: { ...oneTurn, ...onEffectAi("effect/ai gives a model whole results, as it does without Toolscope") },
    check: async (path) => {
      const length = (path.fixedLimit ?? 2_000) + 50_000
      const tools = [read("dump", () => `BEGIN${"x".repeat(length)}`)]
      await using chat = await path.open({ tools, resultLimits: { call: 2_000 } })
      await chat.turn(call("dump"))
      assert.isBelow(chat.read().length, length / 4)
      assert.match(chat.read(), /BEGIN.*(toolscope_read_more|read_result)/s)
    }
  },
  {
    name: "no model reads a field that toModelOutput hides",
    cells: { ...everywhere, turns: "the framework turns a value into what its model reads" },
    check: async (path) => {
      await using chat = await path.open({ tools: [user, fails] })
      for (const calls of [
        [call("user")],
        [call("user", "b"), call("user", "c")],
        [call("user", "d"), call("fails")]
      ]) {
        await chat.turn(...calls)
        assert.include(chat.read(), calls.at(-1)!.call === "fails" ? "out of order" : "Ada")
        assert.notInclude(chat.read(), "hidden")
      }
    }
  },
  {
    name: "toModelOutput reads a header of a client's response",
    cells: { ...oneTurn, ...onlyJson, turns: "the framework turns a value into what its model reads" },
    check: async (path) => {
      const fetched = () => ({ response: new Response("[]", { headers: { "x-total": "42" } }) })
      const toModelOutput: Spec["toModelOutput"] = ({ response }) => `${response.headers.get("x-total")} orders`
      await using chat = await path.open({ tools: [read("orders", fetched, { toModelOutput })] })
      await chat.turn(call("orders"))
      assert.include(chat.read(), "42 orders")
    }
  },
  {
    name: "no model reads a secret",
    cells: { ...oneTurn, ...onlyJson },
    check: async (path) => {
      await using chat = await path.open({
        tools: [read("login", () => ({ user: "Ada", token: Redacted.make("s3cret") }))]
      })
      await chat.turn(call("login"))
      assert.include(chat.read(), "Ada")
      assert.notInclude(chat.read(), "s3cret")
    }
  },
  {
    name: "calls on one resource keep their order",
    cells: oneTurn,
    check: async (path, { did, write }) => {
      const edit = write("edit", {
        contract: { effect: "mutating", resource: "file" },
        execute: async ({ id }) => (await sleep(Number(id)), did.push(id))
      })
      await using chat = await path.open({ tools: [edit] })
      await chat.turn(call("edit", "300"), call("edit", "200"), call("edit", "100"))
      assert.deepStrictEqual(did, ["300", "200", "100"])
    }
  },
  {
    name: "a failure undoes the other changes of its atomic",
    cells: { ...oneTurn, ...noPlan },
    check: async (path, { did, write }) => {
      await using chat = await path.open({ tools: [write("book"), fails], isAtomic: true })
      await chat.turn(call("book"), call("fails"))
      assert.deepStrictEqual(did, ["book", "undo book"])
      assert.include(chat.read(), "undone")
    }
  },
  {
    name: "each call has a UUID of its own as its request id, and its undo gets the same",
    cells: { ...oneTurn, ...noPlan },
    check: async (path, { write }) => {
      const [sent, undone] = [new Set<string>(), new Set<string>()]
      const book = write("book", {
        contract: { effect: "additive", compensate: ({ requestId }) => void undone.add(requestId) },
        execute: (_, { requestId }) => sent.add(z.uuidv4().parse(requestId)).size
      })
      await using chat = await path.open({ tools: [book, fails], isAtomic: true })
      await chat.turn(call("book", "a"), call("book", "b"), call("fails"))
      assert.strictEqual(sent.size, 2)
      assert.deepStrictEqual(undone, sent)
    }
  },
  {
    name: "a stop ends the running calls, and undoes their unfinished atomic",
    cells: { ...everywhere, ...noPlan },
    check: async (path, { did, write }) => {
      let running = 0
      const wait = read("wait", async (params, context) => {
        running++
        await (hang(params, context) as Promise<never>).finally(() => running--)
      })
      await using chat = await path.open({ tools: [write("book"), wait], isAtomic: true })
      await chat.turn(call("book"), call("wait"))
      assert.deepStrictEqual([running, did], [1, ["book"]])
      await chat.stop()
      assert.deepStrictEqual([running, did], [0, ["book", "undo book"]])
    }
  },
  {
    name: "a deploy that changes nothing keeps an approval open",
    cells: deploys,
    check: async (path, { did, write }) => {
      const tools = [write("book"), write("pay", { approval: "always" })]
      await using chat = await path.open({ tools, isAtomic: true })
      await chat.turn(call("book"), call("pay"))
      await chat.deploy!([ping, ...tools])
      await chat.approve!(true)
      assert.deepStrictEqual(did, ["book", "pay"])
    }
  },
  deployOf("changes the waiting tool", ({ book, pay }) => [book, stricter(pay)], "book,undo book"),
  deployOf("removes the waiting tool", ({ book }) => [book], "book,undo book"),
  deployOf("removes a tool that has acted", ({ pay }) => [pay], "book"),
  {
    name: "if a deploy removes the tool around a change, a person gets the undo, and not an outer tool of the same name",
    cells: { ...deploys, direct: noOuter, plan: noOuter },
    check: async (path, { did, write }) => {
      const tools = [write("book"), write("pay", { approval: "always" })]
      await using chat = await path.open({ tools, isAtomic: true })
      await chat.turn(call("book"), call("pay"))
      await chat.deploy!(tools, { isDirect: true })
      await chat.stop()
      const left = (await chat.inbox!()).map(({ kind, tool }) => `${kind} ${tool}`)
      assert.deepStrictEqual([did, left], [["book"], ["undo book"]])
    }
  },
  {
    name: "a deploy does not show the model what a removed tool has hidden",
    cells: deploys,
    check: async (path, { write }) => {
      const pay = write("pay", { approval: "always" })
      await using chat = await path.open({ tools: [user, pay] })
      await chat.turn(call("user"), call("pay"))
      await chat.deploy!([pay, ping])
      const told = chat.read()
      await chat.turn(call("ping"))
      assert.include(chat.read(), "pong")
      assert.notInclude(told + chat.read(), "hidden")
    }
  },
  {
    name: "an exception in a callback reaches the developer, with its cause",
    cells: oneTurn,
    check: async (path, { write }) => {
      const resource = () => {
        throw new Error(`a bug in the resource of ${crypto.randomUUID()}`)
      }
      await using chat = await path.open({ tools: [write("edit", { contract: { effect: "mutating", resource } })] })
      await chat.turn(call("edit"))
      assert.include(format(...vi.mocked(console.error).mock.calls.flat()), "a bug in the resource")
    }
  },
  {
    name: "a model's repeat of a change in doubt is held back",
    cells: everywhere,
    check: async (path, { did, write }) => {
      const execute: Spec["execute"] = (params, context) => (did.push(params.id), hang(params, context))
      await using chat = await path.open({
        tools: [write("pay", { contract: { effect: "destructive" }, execute, timeout: 100 })]
      })
      await chat.turn(call("pay", "a"))
      await chat.turn(call("pay", "a"))
      await sayNo(chat)
      await sleep(5_000)
      await chat.turn(call("pay", "b"))
      assert.deepStrictEqual(did, ["a", "b"])
    }
  },
  {
    name: "a held repeat is an approval, and one yes allows one call",
    cells: everywhere,
    check: async (path, { did }) => {
      await using chat = await path.open({ tools: [losing(did)], asksRepeats: true })
      await chat.turn(call("pay"))
      for (const isApproved of [true, false]) {
        await sleep(5_000)
        await chat.turn(call("pay"))
        await chat.approve!(isApproved)
        assert.deepStrictEqual(did, ["a", "a"])
      }
    }
  },
  {
    name: "a reworded repeat is held back",
    cells: everywhere,
    check: async (path, { did }) => {
      await using chat = await path.open({
        tools: [{ ...losing(did), parameters: parameters.extend({ note: z.string() }) }]
      })
      for (const note of ["The lamp arrived in pieces", "Refund for a broken lamp"])
        await chat.turn({ call: "pay", params: { id: "a", note } })
      await sayNo(chat)
      assert.deepStrictEqual(did, ["a"])
    }
  },
  {
    name: "the second of two equal calls waits for the first, and is held back if that is in doubt",
    cells: everywhere,
    check: async (path, { did }) => {
      await using chat = await path.open({ tools: [losing(did)] })
      await chat.turn(call("pay"), call("pay"))
      assert.deepStrictEqual(did, ["a"])
    }
  },
  {
    name: "an identity holds back a change that has succeeded, and fails its call if it throws",
    cells: everywhere,
    check: async (path, { did, write }) => {
      const identity = ({ id }: { id: string }) => id.toLowerCase() || assert.fail("no id")
      await using chat = await path.open({ tools: [write("pay", { contract: { effect: "additive", identity } })] })
      await chat.turn(call("pay", ""))
      assert.include(chat.read(), "the identity of its contract threw")
      for (const id of ["a", "b", "A"]) await chat.turn(call("pay", id))
      await sayNo(chat)
      assert.lengthOf(did, 2)
    }
  },
  {
    name: "a keyed repeat sends the request id of the change in doubt",
    cells: everywhere,
    check: async (path, { did, write }) => {
      const execute: Spec["execute"] = async (_, { requestId }) => did.push(requestId) > 1 || assert.fail("lost")
      await using chat = await path.open({
        tools: [write("pay", { contract: { effect: "additive", repeat: "keyed" }, execute })]
      })
      for (let i = 0; i < 2; i++) await chat.turn(call("pay"))
      assert.deepStrictEqual(did, [did[0], did[0]])
      assert.match(did[0]!, /^[\da-f-]{36}$/)
    }
  },
  {
    name: "every loose end has one entry, under the innermost call",
    cells: { ...withLog, ...noPlan },
    check: async (path, { write }) => {
      const compensate = () => Promise.reject(new Error("the service is down"))
      const book = write("book", { contract: { effect: "additive", compensate } })
      await using undone = await path.open({ tools: [book, fails], isAtomic: true })
      await undone.turn(call("book"), call("fails"))
      const pay = write("pay", { contract: { effect: "destructive" }, execute: hang, timeout: 100 })
      await using doubted = await path.open({ tools: [pay] })
      await doubted.turn(call("pay"))
      const entries = [...(await undone.inbox!()), ...(await doubted.inbox!())]
      assert.deepStrictEqual(
        entries.map(({ kind, params, tool }) => [kind, tool, params]),
        [
          ["undo", "book", { id: "a" }],
          ["doubt", "pay", { id: "a" }]
        ]
      )
    }
  }
]
