/**
 * An operator settles payments with the command and the console. The bank's ledger judges.
 *
 * @isolated, because the command reads the key of its log from the environment.
 */
import { Chat, ScriptedModel } from "@toolscope/agent"
import { toolscope } from "@toolscope/ai-sdk"
import { Contract, Fanout, Inbox, Plan, Refusal, Session, Tool } from "@toolscope/core"
import { Encryption, PostgresLog, SqliteLog } from "@toolscope/durable"
import { openLog } from "@toolscope/promise"
import { tool } from "ai"
import { Effect, Exit, Logger, Redacted, Schema, Scope, Stream } from "effect"
import * as TestClock from "effect/testing/TestClock"
import { existsSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { makeConsole } from "toolscope/ui"
import { afterAll, assert, describe, expect, it, onTestFinished, vi } from "vitest"
import * as z from "zod"
import { modelOf, said, stream } from "../../../ai-sdk/test/support.ts"
import { folder, inProcess } from "../../../cli/test/command.ts"
import { makeBank, makeRunner } from "../../../core/test/job/waits/bank.ts"
import { startPostgres } from "../../../durable/test/postgres.ts"

const server = await startPostgres()
afterAll(() => server[Symbol.asyncDispose]())

const secretKey = Buffer.alloc(32, 7).toString("base64")

type Options = { isEncrypted?: boolean; isRemote?: boolean; more?: Partial<Contract.Acting> }

/** An order's name says what the bank does with it. */
const openShop = async ({ isEncrypted = false, isRemote = false, more = {} }: Options = {}) => {
  const [files, scope] = [folder(), Scope.makeUnsafe()]
  const run = <A, E>(effect: Effect.Effect<A, E, Scope.Scope>) =>
    effect.pipe(Scope.provide(scope), Effect.provide(Logger.layer([])), Effect.runPromise)
  const hanging = Promise.withResolvers<never>()
  hanging.promise.catch(() => {})
  onTestFinished(async () => {
    hanging.reject(new Error("the test has ended"))
    await Effect.runPromise(Scope.close(scope, Exit.void))
    files[Symbol.dispose]()
    vi.unstubAllEnvs()
  })
  vi.stubEnv("TOOLSCOPE_LOG_KEY", isEncrypted ? secretKey : "")
  const target = isRemote ? server.newDatabase() : files.path("log.db")
  const options = isEncrypted ? { encryption: Encryption.make([secretKey]) } : {}
  const log = await run(isRemote ? PostgresLog.make(target, options) : SqliteLog.make(target, options))
  const ledger: Array<{ order: string; requestId: string }> = []
  const Pay = Tool.fromPromise("pay", {
    parameters: Schema.Struct({
      order: Schema.String.check(Schema.isPattern(/^[^#]+$/)),
      tenant: Schema.optionalKey(Schema.String),
      card: Schema.optionalKey(Schema.RedactedFromValue(Schema.String))
    }),
    contract: Contract.once(more.identity ?? ["order"], { compensate: () => Effect.void, ...more }),
    execute: async ({ order }, { requestId }) => {
      ledger.push({ order, requestId })
      if (order === "declined") throw new Refusal("declined")
      if (order.startsWith("lost")) throw Object.assign(new Error("Bad gateway"), { status: 502 })
      return order === "hangs" ? hanging.promise : "receipt"
    }
  })
  let jobs = 0
  const job = <A, E>(program: Effect.Effect<A, E>, id = `job-${++jobs}`) =>
    run(Effect.exit(Effect.ensuring(Session.run(program, { id, log }), Effect.ignore(log.release(id)))))
  const call = (order: string, more = {}) => Fanout.call(Pay, { order, card: Redacted.make("4242 4242"), ...more })
  const pay = (order: string, id?: string, more = {}) => job(call(order, more), id)
  const command = (...args: Array<string>) => inProcess([...args, "--log", target])
  const json = async (...args: Array<string>) => JSON.parse((await command(...args, "--json")).stdout)
  const identity = async (...values: Array<string>) => (await json("inbox", "identity", "pay", ...values)).identity
  const mount = (readOnly = false) => {
    const { close, fetch } = makeConsole({ log: target, user: () => "Grace", readOnly })
    onTestFinished(close)
    return async (query: Record<string, string>, body?: object) => {
      const init = {
        headers: { "x-toolscope-console": "1" },
        ...(body && { method: "POST", body: JSON.stringify(body) })
      }
      const response = await fetch(new Request(`https://shop.test/?${new URLSearchParams(query).toString()}`, init))
      return { status: response.status, text: await response.text() }
    }
  }
  return { call, command, files, identity, job, json, ledger, log, mount, pay, Pay, run, target }
}

const releaseOf = (token: string, note = "refund 9") => ({ entry: token, action: "release", form: { note } })

describe.each([
  { isRemote: false, isEncrypted: false },
  { isRemote: false, isEncrypted: true },
  { isRemote: true, isEncrypted: false },
  { isRemote: true, isEncrypted: true }
])("PostgreSQL: $isRemote, encrypted: $isEncrypted", (options) => {
  it("the command shows the holder, and a release that is repeated frees no later payment", async () => {
    const { command, identity, ledger, pay } = await openShop(options)
    await pay("1042")
    const { holders, id, token } = await identity("order=1042")
    const params = { order: "1042", card: "<redacted>" }
    const holder = { state: "happened", session: "job-1", tool: "pay", params, requestIds: [ledger[0]!.requestId] }
    expect(holders).toMatchObject([{ ...holder, at: expect.closeTo(Date.now(), -6) }])
    assert.include((await command("inbox", "identity", id)).stdout, `toolscope inbox release ${token} --log`)
    const release = () => command("inbox", "release", token, "--by", "Ada", "--note", "refund 9")
    assert.include((await release()).stdout, "released")
    assert.include((await release()).stdout, "already free")
    await pay("1042")
    assert.include((await release()).stderr, "has changed since you looked")
    await pay("1042")
    assert.lengthOf(ledger, 2)
    expect(await identity("1042")).toMatchObject({ state: "happened", releases: [{ by: "Ada", note: "refund 9" }] })
  })

  it("the console releases a doubt whose session was deleted, unless it is read-only", async () => {
    const { command, ledger, mount, pay } = await openShop(options)
    await pay("lost")
    await command("sessions", "delete", "job-1")
    const [ask, readOnly, query] = [mount(), mount(true), { view: "identity", tool: "pay", values: "order=lost" }]
    const [{ text }, { text: shown }] = [await ask(query), await readOnly(query)]
    for (const fact of ["May have happened", "job-1 (deleted)", ledger[0]!.requestId]) assert.include(shown, fact)
    assert.notInclude(shown, "data-entry")
    const token = /data-entry="([^"]+)"/.exec(text)![1]!
    assert.strictEqual((await readOnly({}, releaseOf(token))).status, 403)
    const statuses = []
    for (const note of [" ", "not at the bank", "again"]) statuses.push((await ask({}, releaseOf(token, note))).status)
    await pay("lost")
    statuses.push((await ask({}, releaseOf(token))).status)
    await pay("lost")
    assert.deepStrictEqual([statuses, ledger.length], [[400, 200, 409, 400], 2])
    assert.include((await readOnly(query)).text, "Released by Grace: not at the bank")
  })
})

describe("an identity", () => {
  it("is found from an entry, from a call and from a call that it has refused", async () => {
    const { command, identity, job, json, ledger, mount, call, Pay } = await openShop()
    await job(Fanout.call(Tool.composite("desk", { tools: [Pay], handler: () => call("lost") }), {}))
    await job(Effect.andThen(call("7"), call("lost")))
    const { holders, id } = await identity("lost")
    const [entry] = holders[0].entries
    assert.deepStrictEqual((await json("inbox", "show", entry)).identities, [id])
    assert.match((await command("inbox", "show", entry)).stdout, RegExp(`request id +${ledger[0]!.requestId}\n +key `))
    const ask = mount(true)
    assert.include((await ask({ entry })).text, `id=${id}`)
    for (const session of ["job-1", "job-2"]) {
      assert.include((await command("sessions", "show", session)).stdout, `identity ${id}: pay`)
      assert.lengthOf((await ask({ session })).text.split(`id=${id}`), 2)
    }
    await command("inbox", "close", entry, "--not-happened")
    assert.deepInclude(await identity("lost"), { state: "free", holders: [] })
  })

  it("is found by several values in any order, and by the text of a function", async () => {
    const several = await openShop({ more: { identity: ["tenant", "order"] } })
    await several.pay("a=b", "job", { tenant: "Acme Inc" })
    assert.strictEqual((await several.identity("tenant=Acme Inc", "order=a=b")).state, "happened")
    assert.strictEqual((await several.identity("order=a=b")).state, "unclaimed")
    const computed = await openShop({ more: { identity: (params: any) => `id=${params.order}` } })
    await computed.pay("7")
    assert.strictEqual((await computed.identity("id=7")).state, "happened")
  })

  it.each([
    [["identity", "pay"], "not the id of an identity"],
    [["identity", "pay", "order="], "order has no value"],
    [["identity", "pay", "acme", "7"], "NAME=VALUE"],
    [["identity", "pay", "order=1", "order=2"], "once, as NAME=VALUE"],
    [["release", "pay", "--note", "why"], "look at the identity first"],
    [["release", `${"0".repeat(32)}.1.happened`], "needs a note"],
    [["release", `${"0".repeat(32)}.1.happened`, "--note", "why"], "no call in this log"]
  ])("is not guessed: %s", async (words, why) => {
    const { code, stderr } = await (await openShop()).command("inbox", ...words)
    assert.strictEqual(code, 2)
    assert.include(stderr, why)
  })

  it("is not released as a doubt after it has turned out to have happened", async () => {
    const { command, identity, pay } = await openShop()
    await pay("lost")
    const { holders, token } = await identity("lost")
    await command("inbox", "close", holders[0].entries[0], "--happened")
    assert.include((await command("inbox", "release", token, "--note", "none")).stderr, "has changed")
  })

  it("has no release while its call runs, and is a doubt in a read-only console once its process has died", async () => {
    const { identity, ledger, mount, pay, target } = await openShop()
    void pay("hangs")
    await expect.poll(() => ledger.length).toBe(1)
    const running = await identity("hangs")
    assert.deepStrictEqual([running.state, running.token], ["running", undefined])
    using database = new DatabaseSync(target)
    database.exec("UPDATE toolscope_writes SET alive = alive - 3600")
    assert.strictEqual((await identity("hangs")).state, "doubt")
    await mount()({})
    assert.match(
      (await mount(true)({ view: "identity", id: running.id })).text,
      /<h1>Identity <[^>]+>May have happened/
    )
  })
})

describe("a claim keeps its state", () => {
  const states = { paid: "happened", lost: "doubt", declined: "free", lostFound: "happened", lostAbsent: "free" }
  const orders = Object.keys(states)

  const closeSome = async ({ log, run }: Awaited<ReturnType<typeof openShop>>) => {
    const verdicts = { lostFound: "happened", lostAbsent: "notHappened" } as const
    for (const [text, as] of Object.entries(verdicts))
      await run(Inbox.close(log, (await run(Inbox.list(log, { text }))).items[0]!.id, as))
  }

  const checkStates = async ({ identity, ledger, log, pay, run }: Awaited<ReturnType<typeof openShop>>) => {
    assert.deepStrictEqual(await run(log.sessions), [])
    for (const [order, state] of Object.entries(states)) assert.strictEqual((await identity(order)).state, state, order)
    ledger.length = 0
    for (const order of orders) await pay(order)
    assert.deepStrictEqual(
      ledger.map(({ order }) => order),
      ["declined", "lostAbsent"]
    )
  }

  it.each([[orders], [["--before", "2100-01-01", "--no-keep-open"]]])("through sessions delete %s", async (words) => {
    const shop = await openShop()
    for (const order of orders) await shop.pay(order, order)
    await closeSome(shop)
    const { id } = await shop.identity("lost")
    const { stdout } = await shop.command("sessions", "delete", ...words)
    assert.include(stdout, `request id ${shop.ledger[1]!.requestId} (key `)
    assert.deepStrictEqual(stdout.match(/inbox identity \w+/g), [`inbox identity ${id}`])
    await checkStates(shop)
  })

  it.each([
    ["tools", "command"],
    ["tools", "service"],
    ["background", "service"]
  ])("when a chat with %s is deleted by the %s", async (place, deleter) => {
    const shop = await openShop()
    const calls = orders.map((order) => ({ call: "pay", params: { order } }))
    const model = ScriptedModel.layer(({ content }) => (content.length === 1 ? calls : "Done"))
    const host = Chat.local(Effect.succeed(shop.log))
    const chats = await shop.run(Effect.provide(Chat.make({ host, tools: [], [place]: [shop.Pay] }), model))
    await shop.run(chats.send("chat", "Pay"))
    await shop.run(Stream.runDrain(Stream.takeUntil(chats.events("chat"), ({ _tag }) => _tag === "Ended")))
    await expect.poll(async () => (await shop.run(Inbox.list(shop.log))).items.length, { timeout: 30_000 }).toBe(3)
    await expect.poll(async () => (await shop.identity("paid")).state).toBe("happened")
    await closeSome(shop)
    await (deleter === "service"
      ? shop.run(chats.delete("chat"))
      : shop.command("sessions", "delete", "chat", "--force"))
    await checkStates(shop)
  })

  it("through --force: a running call becomes a doubt with its request id, and an undone one stays free", async () => {
    const { call, identity, job, json, ledger, Pay } = await openShop()
    const fails = Plan.effect(Effect.delay(Effect.fail("sold out"), 100), Contract.readOnly)
    const undone = Effect.ignore(Fanout.run(Plan.atomic(Plan.all([Plan.call(Pay, { order: "undone" }), fails]))))
    void job(Effect.all([undone, call("paid"), call("hangs")]), "job")
    await expect.poll(() => ledger.length, { timeout: 30_000 }).toBe(3)
    const { blocked } = await json("sessions", "delete", "job", "--force")
    expect(await identity("hangs")).toMatchObject({
      id: blocked[0],
      state: "doubt",
      holders: [{ deleted: true, requestIds: [ledger[2]!.requestId] }]
    })
    assert.deepStrictEqual([(await identity("paid")).state, (await identity("undone")).state], ["happened", "free"])
  })
})

it("export refuses an unfinished session with a claim, and warns where the copy may pay", async () => {
  const { call, command, files, job, pay } = await openShop()
  const Wait = Tool.make("wait", { contract: Contract.readOnly, approval: "always", handler: () => Effect.void })
  await job(Effect.andThen(call("7"), Fanout.call(Wait)), "claimed")
  await job(Effect.andThen(Fanout.call(Wait), call("8")), "waiting")
  await pay("9", "ended")
  await job(Fanout.run(Plan.effect(Effect.void, Contract.readOnly)), "plain")
  const exported = async (id: string) => {
    const { code, stderr } = await command("sessions", "export", id, files.path(`${id}.db`))
    return [code, existsSync(files.path(`${id}.db`)), /could repeat|may repeat|^$/.exec(stderr)?.[0]]
  }
  assert.deepStrictEqual(await exported("claimed"), [2, false, "could repeat"])
  assert.deepStrictEqual(await exported("waiting"), [0, true, "may repeat"])
  assert.deepStrictEqual(await exported("ended"), [0, true, "may repeat"])
  assert.deepStrictEqual(await exported("plain"), [0, true, ""])
})

it.each([false, true])("a conversation's name means only its turns (PostgreSQL: %s)", async (isRemote) => {
  const { command, json, pay, target } = await openShop({ isRemote })
  const log = await openLog(target)
  onTestFinished(() => log.close())
  const execute = (): Promise<string> => Promise.reject(Object.assign(new Error("Bad gateway"), { status: 502 }))
  const mail = tool({ inputSchema: z.object({ to: z.string() }), execute })
  const turn = async (conversation: string, to: string) => {
    const { tools } = await toolscope({ mail }, { conversation, log, contracts: { mail: "irreversible" } })
    await stream({ model: modelOf([said(crypto.randomUUID(), "mail", { to })]).model, tools })
  }
  await pay("lost-1", `chat/${crypto.randomUUID()}`)
  await turn("chat", "Ada")
  for (const other of ["chat/2", "chat-2", "both"]) await turn(other, other)
  await turn("chat", "Grace")
  await pay("lost-2", "both")
  const listed = async (...words: Array<string>) =>
    (await json("inbox", ...words)).items.map(({ params }: any) => params.to ?? params.order)
  assert.deepStrictEqual(await listed("--session", "chat"), ["Ada", "Grace"])
  const { items, next } = await json("inbox", "--session", "chat", "--limit", "1")
  assert.deepStrictEqual([items[0].params.to, await listed("--session", "chat", "--after", next)], ["Ada", ["Grace"]])
  assert.deepStrictEqual(await listed("--session", "both"), ["lost-2"])
  assert.include((await command("sessions", "delete", "cha", "chat")).stderr, "has no session cha")
  assert.lengthOf((await json("sessions", "delete", "chat", "both")).deleted, 3)
  assert.deepStrictEqual(await listed(), ["lost-1", "chat/2", "chat-2", "both"])
})

it("the console closes a write with the result for which its job waits", async () => {
  const { log, mount, run } = await openShop()
  const { bank, checkout } = makeBank(["loses"])
  const runner = makeRunner(log)
  const runJob = () => run(Effect.provide(runner.run(checkout), TestClock.layer()))
  await runJob()
  const [ask, { id }] = [mount(), await run(runner.doubt)]
  assert.include((await ask({ view: "inbox", entry: id })).text, "result › receipt")
  const statuses = []
  for (const form of [{}, { f0: "" }, { f0: "r1" }])
    statuses.push((await ask({}, { entry: id, action: "happened", form })).status)
  assert.deepStrictEqual([statuses, await runJob(), bank.mails], [[400, 400, 200], "succeeded", ["r1"]])
})
