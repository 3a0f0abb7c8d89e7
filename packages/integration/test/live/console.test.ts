// The console in Chromium. This process serves the chats, and `toolscope ui` runs in another.
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Contract, Fanout, Inbox, Plan, Question, Session, Tool } from "@toolscope/core"
import { Encryption, SqliteLog } from "@toolscope/durable"
import axe from "axe-core"
import { Effect, Exit, Logger, Redacted, Schema, Scope, Stream } from "effect"
import { type ChildProcess, execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { promisify } from "node:util"
import type { Browser, Page } from "playwright-core"
import { makeConsole } from "toolscope/ui"
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest"
import { z } from "zod"
import { makeShop, readLedger, type Trip } from "../../../durable/test/chaos/checkout.ts"
import { launch } from "../../../trace/test/live/chromium.ts"
import { seed } from "../../../examples/src/ui/seed.ts"
import { openShop } from "../../../examples/src/ui/shop.ts"

const folder = mkdtempSync(join(tmpdir(), "toolscope-console-"))
const file = join(folder, "chats.db")
const bin = ["--conditions=@toolscope/source", join(import.meta.dirname, "../../../cli/src/bin.ts")]
const scope = Scope.makeUnsafe()
const run = <A, E>(effect: Effect.Effect<A, E, Scope.Scope>) =>
  effect.pipe(Scope.provide(scope), Effect.provide(Logger.layer([])), Effect.runPromise)
const command = async (...args: Array<string>) =>
  (await promisify(execFile)(process.execPath, [...bin, ...args])).stdout

let browser: Browser
let server: ChildProcess
let address: URL
let log: Effect.Success<ReturnType<typeof SqliteLog.make>>
let chats: Effect.Success<ReturnType<typeof openShop>>

beforeAll(async () => {
  log = await run(SqliteLog.make(file))
  server = spawn(process.execPath, [...bin, "ui", "--log", file, "--port", "0", "--by", "Ada"])
  const printed = once(server.stdout!, "data")
  chats = await run(Effect.tap(openShop(file), seed))
  address = new URL(String((await printed)[0]).trim())
  browser = await launch()
}, 240_000)

afterAll(async () => {
  await browser.close()
  server.kill()
  await Effect.runPromise(Scope.close(scope, Exit.void))
  rmSync(folder, { recursive: true })
})

/** Opens the printed address, and then a view. The test fails at any error of the page. */
const open = async (view = "", options: Parameters<Browser["newPage"]>[0] = {}) => {
  const page = await browser.newPage(options)
  const errors: Array<string> = []
  page.on("pageerror", ({ message }) => errors.push(message))
  page.on("console", (line) => line.text().includes("Content Security Policy") && errors.push(line.text()))
  onTestFinished(async () => {
    await page.close()
    expect(errors).toEqual([])
  })
  await page.goto(address.href)
  await page.locator("#inbox").waitFor()
  if (view !== "") await page.goto(`${address.origin}/#${view}`)
  return page
}
const sees = (page: Page, text: string) => page.getByText(text).filter({ visible: true }).first().waitFor()
const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click()
const entryOf = async (session: string, kind: Inbox.Entry["kind"], closed = false) =>
  (await run(Inbox.list(log, { session, kinds: [kind], closed }))).items.at(-1)!

const header = "x-toolscope-console"
const secret = () => address.hash.slice("#secret=".length)
const decision = (entry: string, action: string, form = {}) => ({
  method: "POST",
  body: JSON.stringify({ entry, action, form })
})
const mounted = (options: Parameters<typeof makeConsole>[0]) => {
  const { close, fetch } = makeConsole(options)
  onTestFinished(close)
  return async (query: string, init: { method?: string; body?: string; headers?: Record<string, string> } = {}) => {
    const headers = { [header]: "1", ...init.headers }
    const response = await fetch(new Request(`https://shop.test/admin/console?${query}`, { ...init, headers }))
    return { status: response.status, text: await response.text() }
  }
}

describe("who gets in", () => {
  it("listens on loopback, and gives no data and takes no decision without the secret", async () => {
    expect(address.hostname).toBe("127.0.0.1")
    const { id } = await entryOf("chat-1043", "approval")
    for (const init of [{}, decision(id, "answer")])
      expect((await fetch(address.origin, { ...init, headers: { [header]: "wrong" } })).status).toBe(401)
    expect((await fetch(address.origin, decision(id, "answer"))).status).toBe(403)
    const page = await browser.newPage()
    const response = await page.goto(address.origin)
    await sees(page, "This page needs its secret")
    expect(await page.content()).not.toContain("chat-1043")
    expect(response!.headers()["content-security-policy"]).toMatch(/^default-src 'none'.*frame-ancestors 'none'$/)
    await page.close()
  })

  it("lets no tab with an old secret lock out another", async () => {
    const context = await browser.newContext()
    onTestFinished(() => context.close())
    const [current, old] = [await context.newPage(), await context.newPage()]
    await current.goto(address.href)
    await current.locator("#inbox").waitFor()
    const refusal = old.waitForResponse((response) => response.status() === 401)
    await old.goto(`${address.origin}/#secret=${"0".repeat(32)}`)
    await refusal
    await current.getByRole("link", { name: "Sessions" }).click()
    await current.locator("#sessions").waitFor()
    await old.locator("#inbox").waitFor()
  })

  it("refuses another origin, even with the secret", async () => {
    const other = createServer((_, response) => response.end("another site")).listen(0, "127.0.0.1")
    onTestFinished(() => void other.close())
    await once(other, "listening")
    const origin = `http://127.0.0.1:${(other.address() as AddressInfo).port}`
    const page = await browser.newPage()
    await page.goto(origin)
    const { id } = await entryOf("chat-1043", "approval")
    const headers = { [header]: secret() }
    const inits: Array<object> = [{ headers }, { ...decision(id, "answer"), headers }, decision(id, "answer")]
    for (const init of inits)
      await expect(page.evaluate(([url, init]) => fetch(url, init), [address.origin, init] as const)).rejects.toThrow()
    await page.close()
    for (const from of [{ origin }, { "sec-fetch-site": "same-site" }])
      expect(
        (await fetch(address.origin, { ...decision(id, "answer"), headers: { ...headers, ...from } })).status
      ).toBe(403)
    expect((await run(Inbox.get(log, id))).closed).toBeUndefined()
  })

  it("shows no form and takes no decision if it is read-only", async () => {
    const ask = mounted({ log: file, user: () => "Ada", readOnly: true })
    const { id } = await entryOf("chat-1043", "approval")
    const { text } = await ask(`entry=${id}`)
    expect(text).toContain("The shade of order 1043 is cracked")
    expect(text).not.toContain("data-entry")
    expect(await ask("", decision(id, "answer"))).toEqual({ status: 403, text: "This console is read-only." })
  })

  it("records the user of the application, on an encrypted log, and masks secret answers and results", async () => {
    const [path, key] = [join(folder, "encrypted.db"), Buffer.alloc(32, 7).toString("base64")]
    const ask = mounted({ log: path, user: ({ headers }) => Promise.resolve(headers.get("cookie")) })
    const headers = { cookie: "Grace" }
    expect(await ask("", { headers })).toMatchObject({ status: 503, text: expect.stringContaining("there is no log") })
    vi.stubEnv("TOOLSCOPE_LOG_KEY", key)
    onTestFinished(() => void vi.unstubAllEnvs())
    const own = await run(SqliteLog.make(path, { encryption: Encryption.make([key]) }))
    const Pin = Schema.RedactedFromValue(Schema.String)
    const Unlock = Tool.make("unlock", {
      contract: Contract.readOnly,
      success: Pin,
      handler: () => Effect.as(Question.ask({ prompt: "Your PIN?", schema: Pin }), Redacted.make("opensesame"))
    })
    const program = Session.run(Fanout.call(Unlock, {}), { id: "door", log: own })
    await run(Effect.ignore(program))
    const [entry] = (await run(Inbox.list(own))).items
    const answer = decision(entry!.id, "answer", { f0: "hunter2" })
    expect((await ask("", answer)).status).toBe(401)
    expect((await ask("", { ...answer, headers })).status).toBe(200)
    await run(program)
    const { text } = await ask("session=door", { headers })
    expect(text).toContain("Answered by Grace")
    expect(text).not.toMatch(/hunter2|opensesame/)
  })

  it("hides a writeOnly parameter of a reviewer's call, keeps it in an edit, and shows what came later", async () => {
    const own = await run(SqliteLog.make(join(folder, "reviewed.db")))
    const sent: Array<unknown> = []
    const Send = Tool.make("send", {
      contract: Contract.irreversible,
      approval: "always",
      approver: "reviewer",
      parameters: z.object({ amount: z.number(), pin: z.string().meta({ writeOnly: true }), memo: z.string() }),
      handler: (params) => Effect.sync(() => void sent.push(params))
    })
    const params = { amount: 89, pin: "731942", memo: "one\r\ntwo" }
    const model = ScriptedModel.layer([[{ call: "send", params }], "Asked."])
    const serve = Effect.provide(Chat.make({ host: Chat.local(Effect.succeed(own)), tools: [Send] }), model)
    await Effect.gen(function* () {
      const chat = yield* serve
      yield* chat.send("c", "Refund me")
      for (const tag of ["Asked", "Ended"])
        yield* Stream.runDrain(Stream.takeUntil(chat.events("c"), ({ _tag }) => _tag === tag))
    }).pipe(Effect.scoped, run)
    await run(Session.send(own, "c", { text: "Only a part" }))
    const ask = mounted({ log: own, user: () => "Ada" })
    const { id } = (await run(Inbox.list(own))).items[0]!
    for (const view of [`entry=${id}`, "session=c"]) {
      const { text } = await ask(view)
      expect(text).toMatch(/Refund me.*Needs approval.*Only a part/s)
      expect(text).not.toContain("731942")
    }
    expect((await ask("", decision(id, "answer", { f0: "40", f2: '"uno\\r\\ntwo"' }))).status).toBe(200)
    expect((await ask(`entry=${id}`)).text).toContain("with other parameters")
    await run(serve)
    await vi.waitFor(() => expect(sent).toEqual([{ amount: 40, pin: "731942", memo: "uno\r\ntwo" }]), 30_000)
  })

  it("says what is wrong with a request", async () => {
    const ask = mounted({ log, user: () => "Ada" })
    const wrong = ["kind=x", "show=x", "after=x", "view=sessions&after=x", "view=sessions&from=x"]
    for (const query of wrong) expect((await ask(query)).status, query).toBe(400)
    expect((await ask("", { method: "POST", body: "{" })).status).toBe(400)
    expect((await ask("", { method: "POST", body: " ".repeat(4_000_001) })).status).toBe(413)
    expect((await ask("session=x")).text).toContain("no such session")
    expect((await ask("entry=x")).text).toContain("no such entry")
  })
})

describe("sessions", () => {
  it("tells the same story in a terminal and in a file, without secrets, and not in green", async () => {
    const [text, html] = await Promise.all([
      command("sessions", "show", "chat-1042", "--log", file),
      command("trace", file, "--session", "chat-1042", "--html", "-")
    ])
    for (const told of [text, html]) {
      expect(told).toMatch(
        /My lamp.*Let me look.*investigate.*track_parcel.*refund.*May have happened.*Approved by support/s
      )
      expect(told).not.toContain("4242")
    }
    expect(text).toMatch(/^inbox entry \w+ in session chat-1042: refund/m)
    expect(html).toMatch(/<h1>.*?pill doubt">1 inbox entry/)
  })

  it("filters the list", async () => {
    await run(log.post("chat-1044#control", { question: "owner", askedAt: 0, reply: { answer: "grace" } }))
    const ask = mounted({ log, user: () => "Ada" })
    const ids = async (query: string) =>
      Array.from((await ask(`view=sessions&${query}`)).text.matchAll(/#session=chat-(\d+)/g), ([, id]) => id)
    expect(await ids("")).toEqual(["1044", "1043", "1042"])
    expect(await ids("tool=track_parcel")).toEqual(["1043", "1042"])
    expect(await ids("outcome=Unknown")).toEqual(["1042"])
    expect(await ids("owner=grace")).toEqual(["1044"])
    expect(await ids("id=chat-1043&state=suspended")).toEqual(["1043"])
    expect(await ids("state=failed")).toEqual([])
    expect(await ids("to=2020-01-01")).toEqual([])
  })

  it("unfolds a call inside another at its link, and shows what was undone", async () => {
    const page = await open("session=chat-1044")
    const inner = page.locator(".call .call", { hasText: "reserve_item" })
    const link = await inner.locator("a").last().getAttribute("href")
    expect(await inner.isVisible()).toBe(false)
    await page.goto(`${address.origin}/${link!}`)
    await inner.locator(".pill", { hasText: "Undone" }).waitFor()
  })

  it("shows the start and the failures of a long turn, and the rest on request", async () => {
    const Step = Tool.make("step", {
      contract: Contract.readOnly,
      parameters: Schema.Int,
      failure: Schema.String,
      cost: { usd: 0.5 },
      handler: (n) => (n === 299 ? Effect.fail("broken") : Effect.void)
    })
    const plan = Plan.all(Array.from({ length: 300 }, (_, n) => Plan.settled(Plan.call(Step, n))))
    await run(Session.run(Fanout.run(plan, { budget: { costs: { usd: 1_000 } } }), { id: "long", log }))
    const ask = mounted({ log, user: () => "Ada" })
    const { text } = await ask("session=long")
    expect(text.match(/<summary>/g)).toHaveLength(101)
    expect(text).toMatch(/300 calls · 150 usd.*Failed.*Show all 300 calls/s)
    expect((await ask("session=long&all=1")).text.match(/<summary>/g)).toHaveLength(300)
  })
})

describe("the inbox", () => {
  it("fits a phone in the dark, and passes the checks of axe", async () => {
    const page = await open("", { viewport: { width: 360, height: 700 }, colorScheme: "dark" })
    await page.locator(".row", { hasText: "has a warning" }).click()
    await sees(page, "An equal call of")
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(360)
    await page.evaluate(axe.source)
    expect(await page.evaluate("axe.run().then(({ violations }) => violations.map(({ id }) => id))")).toEqual([])
  })

  it("approves with an edit, and the chat continues", async () => {
    const page = await open()
    await page.keyboard.press("/")
    await page.keyboard.type("1043")
    await page.locator(".row").nth(1).waitFor({ state: "detached" })
    await page.keyboard.press("Escape")
    await page.keyboard.press("j")
    await sees(page, "The shade of order 1043 is cracked")
    await page.getByText("Change the parameters").click()
    await page.getByLabel("amount").fill("-1")
    await press(page, "Approve with changes")
    await sees(page, "amount: Expected")
    await page.getByLabel("amount").fill("40.5")
    // a new entry arrives while the form is half filled
    await run(chats.send("chat-1043b", "Please refund order 1043b."))
    await page.locator(".row").nth(1).waitFor()
    await press(page, "Approve with changes")
    await sees(page, "Your refund is on its way.")
    await sees(page, "Approved by Ada, with changes")
    const calls = (await run(Session.runs(log, "chat-1043"))).flatMap(({ report }) => report.calls)
    expect(calls.find(({ tool }) => tool === "refund")).toMatchObject({
      value: { refunded: 40.5 },
      editedParams: { order: "1043", amount: 40.5, reason: "damaged", notify: true, card: "<redacted>" }
    })
    expect(await page.content()).not.toContain("4242")
  })

  it("links a doubt with the approval of its duplicate, which is not the main button", async () => {
    const [doubt, approval] = [await entryOf("chat-1042", "doubt"), await entryOf("chat-1042", "approval")]
    const page = await open(`entry=${doubt.id}`)
    await page.locator(".linked a").first().click()
    await sees(page, "An equal call of")
    expect(page.url()).toContain(approval.id)
    expect(await page.locator("button.main").count()).toBe(0)
    await page.locator(".linked a").first().click()
    await sees(page, "What is known")
    expect(await page.locator("h2:text('What is known') + dl code").first().textContent()).toBe(doubt.requestId)
    const linked = async (id: string) => JSON.parse(await command("inbox", "show", id, "--json", "--log", file)).linked
    expect([await linked(doubt.id), await linked(approval.id)]).toEqual([[approval.id], [doubt.id]])
  })

  it("closes a refund in doubt, and tells whoever comes second", async () => {
    const { id, requestId } = await entryOf("chat-1042", "doubt")
    const page = await open(`entry=${id}`, { permissions: ["clipboard-read", "clipboard-write"] })
    await press(page, "Copy the request id")
    await sees(page, "Copied.")
    expect(await page.evaluate("navigator.clipboard.readText()")).toBe(requestId)
    await page.getByLabel("Note").fill("on the statement")
    await page.keyboard.press("Enter")
    await press(page, "It did not happen")
    await sees(page, "Did not happen, according to Ada: on the statement")
    expect(await mounted({ log, user: () => "Grace" })("", decision(id, "happened"))).toEqual({
      status: 409,
      text: "Too late, so nothing was changed. Did not happen, according to Ada: on the statement."
    })
  })

  it("then shows the approval without its warning, as the command does", async () => {
    const { id } = await entryOf("chat-1042", "approval")
    const page = await open(`entry=${id}`)
    await page.locator(".linked", { hasText: "Did not happen" }).waitFor()
    expect(await page.locator("button.main").textContent()).toBe("Approve")
    const [shown, session] = [
      await command("inbox", "show", id, "--log", file),
      await command("sessions", "show", "chat-1042", "--log", file)
    ]
    expect([await page.content(), shown, session].join()).not.toContain("An equal call")
  })

  it("accepts one of two denials at the same time, with its reason", async () => {
    const { id } = await entryOf("chat-1042", "approval")
    const answers = await Promise.all(
      ["Ada", "Grace"].map((by) => mounted({ log, user: () => by })("", decision(id, "deny", { note: "paid before" })))
    )
    expect(answers.map(({ status }) => status).sort()).toEqual([200, 409])
    expect(answers.find(({ status }) => status === 409)!.text).toMatch(/Denied by (Ada|Grace)/)
    await expect.poll(async () => (await run(Inbox.get(log, id))).closed?.note, { timeout: 15_000 }).toBe("paid before")
  })

  it("hands a loose end back to the runtime, and shows its tries", async () => {
    let isUp = false
    const Pay = Tool.make("pay", {
      contract: Contract.irreversible,
      timeout: "10 millis",
      handler: () => Effect.never,
      probe: () => (isUp ? Effect.succeed(true) : Effect.fail("the bank is down"))
    })
    await run(Effect.ignore(Session.run(Fanout.call(Pay, {}), { id: "pay", log })))
    await run(Effect.forkScoped(Inbox.work(log, [Pay], { session: "pay", probeFor: "1500 millis" })))
    const page = await open(`entry=${(await entryOf("pay", "doubt")).id}`)
    await sees(page, "has left it to you")
    isUp = true
    await press(page, "Try again")
    await sees(page, "Happened, according to a probe")
    await page.goBack()
    await sees(page, "Tries")
  })

  it("answers a question in a form made from its schema", async () => {
    const page = await open(`entry=${(await entryOf("chat-1044", "question")).id}`)
    await page.getByLabel("dock").fill("3")
    await press(page, "Answer")
    await sees(page, "day needs a value")
    await page.getByLabel("day").selectOption("Friday")
    await press(page, "Answer")
    await sees(page, 'Answered by Ada: {"day":"Friday","dock":3}')
  })

  it("keeps a hostile text in every field as text, and leaves it alone in an edit", async () => {
    const hostile = `"'></textarea></select><img src=x onerror=alert(1)>\u202e\u200b`
    const shown = hostile.replace("\u202e\u200b", "\\u202e\\u200b")
    const got: Array<unknown> = []
    const Bad = Tool.make(`bad${hostile}`, {
      contract: Contract.irreversible,
      approval: "always",
      parameters: Schema.Struct({
        [hostile]: Schema.String.annotate({ description: hostile }),
        pick: Schema.Literals([hostile, "plain"]),
        count: Schema.Int
      }),
      handler: (params) => Effect.suspend(() => (got.push(params), Effect.die(new Error(hostile))))
    })
    const params = { [hostile]: `\n${hostile}`, pick: hostile, count: 1 } as const
    const program = Effect.ignoreCause(Session.run(Fanout.call(Bad, params), { id: hostile, log }))
    await run(program)
    await run(chats.send("chat-hostile", `Refund order ${hostile.replaceAll(" ", "/")} ${hostile}`))
    const page = await open()
    const check = async (query: Record<string, string>, text: string) => {
      await page.goto(`${address.origin}/#${new URLSearchParams(query).toString()}`)
      await sees(page, text)
      expect(await page.locator("img").count()).toBe(0)
      expect(await page.locator("#app").textContent()).toContain(shown)
      expect(await page.content()).not.toMatch(/[\u202e\u200b]/)
    }
    await check({ entry: (await entryOf(hostile, "approval")).id, text: hostile }, "Change the parameters")
    await page.getByText("Change the parameters").click()
    await page.getByLabel("count").fill("2")
    await press(page, "Approve with changes")
    await sees(page, "Approval sent by Ada")
    await run(program)
    expect(got).toEqual([{ ...params, count: 2 }])
    const { id } = await entryOf(hostile, "doubt")
    await run(Inbox.close(log, id, "happened", { by: hostile, note: hostile }))
    await check({ entry: id }, "Idempotency key")
    await check({ session: hostile }, "1 call")
    await check({ session: "chat-hostile" }, "The courier confirms")
    await check({ view: "sessions" }, "Last active from")
  })
})

it("stops one call of a job in another process, and the job goes on", async () => {
  const begun = Promise.withResolvers<void>()
  const Search = Tool.make("search", {
    contract: Contract.readOnly,
    timeout: "5 minutes",
    handler: () => Effect.andThen(Effect.sync(begun.resolve), Effect.never)
  })
  const job = run(Session.run(Effect.flip(Fanout.call(Search)), { id: "stuck-job", log }))
  await begun.promise
  const readOnly = mounted({ log: file, user: () => "Ada", readOnly: true })
  expect((await readOnly("session=stuck-job")).text).not.toContain("Stop this call")
  const page = await open("session=stuck-job")
  await page.locator("#session .call>summary").click()
  const id = (await page.locator("#session .call form").getAttribute("data-entry"))!
  await page.getByText("Stop this call").click()
  await press(page, "Stop the call for good")
  expect(Fanout.reportOf(await job)!.calls[0]!.stoppedBy?.reason).toBe("Ada stopped this call in the console")
  await sees(page, "Cancelled")
  const again = await mounted({ log: file, user: () => "Ada" })("", decision(id, "stopCall", { session: "stuck-job" }))
  expect(again.status).toBe(409)
})

it("releases an identity, and a note that was typed for one payment is gone at the next", async () => {
  let charges = 0
  const parameters = Schema.Struct({ order: Schema.String })
  const Charge = Tool.make("charge", {
    contract: Contract.once(["order"]),
    parameters,
    handler: () => Effect.sync(() => ++charges)
  })
  const order = "<b>7</b>"
  const charge = (id: string) => run(Session.run(Fanout.call(Charge, { order }), { id, log }))
  await charge("charge-1")
  const page = await open("", { viewport: { width: 360, height: 700 } })
  await page.getByRole("link", { name: "Allow again" }).click()
  await page.getByLabel("Values").fill(`order=${order}`)
  await page.getByLabel("Tool").fill("charge")
  await page.getByLabel("Why").fill("stale")
  await run(Inbox.release(log, "charge", { order }, { by: "<i>Grace</i>" }))
  await charge("charge-2")
  await sees(page, "charge-2")
  await sees(page, "Released by <i>Grace</i>")
  expect(await page.getByLabel("Why").inputValue()).toBe("")
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(360)
  await page.evaluate(axe.source)
  expect(await page.evaluate("axe.run().then(({ violations }) => violations.map(({ id }) => id))")).toEqual([])
  await page.getByRole("link", { name: "charge", exact: true }).click()
  await page.getByRole("link", { name: "See who holds its identity" }).click()
  await page.getByLabel("Why").fill("refund 9")
  await press(page, "Release")
  await sees(page, "Released by Ada: refund 9")
  expect([await charge("charge-3"), await charge("charge-4")]).toEqual([3, 3])
})

it("lets an operator find a killed checkout, and have its room cancelled", async () => {
  const ledger = join(folder, "ledger.txt")
  const trip: Trip = { trip: "oslo", event: "killed", hasOnce: true, millis: 0 }
  const shop = join(import.meta.dirname, "../../../durable/test/chaos/checkout.ts")
  await once(spawn(process.execPath, [bin[0]!, shop, file, ledger, JSON.stringify([trip])]), "exit")
  // skips the half minute of silence
  const database = new DatabaseSync(file, { timeout: 30_000 })
  database.exec("UPDATE toolscope_writes SET alive = 0 WHERE session = 'oslo-1'")
  database.close()
  await run(Effect.forkScoped(Inbox.work(log, makeShop(ledger).tools, { prefix: "oslo" })))
  const rooms = () => readLedger(ledger)("rooms", "oslo")

  const page = await open(`text=${[...rooms()].join()}`)
  await page.getByText("Unfinished job").click()
  await sees(page, "undoes nothing by itself")
  expect(rooms().size).toBe(1)
  await page.getByText("End this job…").click()
  await press(page, "End the job and undo its writes")
  await sees(page, "Ended, undo requested by Ada")
  await expect.poll(() => rooms().size, { timeout: 30_000 }).toBe(0)
})

describe("a checkout whose bank answers 503", () => {
  const parameters = Schema.Struct({ trip: Schema.String })
  const down = () => Promise.reject(Object.assign(new Error("Service Unavailable"), { status: 503 }))

  it("ends with one room and one charge, although the customer returns while the operator acts", async () => {
    const rooms = new Set<string>()
    const charges: Array<string> = []
    let requests = 0
    const common = { parameters, contract: Contract.once(["trip"]) }
    const Book = Tool.fromPromise("book_room", {
      ...common,
      execute: async (_, { requestId }) => void rooms.add(requestId),
      compensate: async ({ requestId }) => rooms.delete(requestId)
    })
    const Pay = Tool.fromPromise("pay_room", {
      ...common,
      execute: async (_, { requestId }) => (++requests < 3 ? down() : charges.push(requestId))
    })
    const steps = Effect.andThen(Fanout.call(Book, { trip: "7" }), Fanout.call(Pay, { trip: "7" }, { final: true }))
    const checkout = (id: string) => run(Effect.isSuccess(Session.run(Fanout.atomic(steps), { id, log })))
    const page = await open()
    const show = async ({ id }: Inbox.Entry) => {
      await page.goto(`${address.origin}/#entry=${id}`)
      await page.locator(`#detail-${id}`).waitFor()
    }
    const ruleOut = async (session: string) => {
      await show(await entryOf(session, "doubt"))
      await press(page, "It did not happen")
      await sees(page, "Did not happen, according to Ada")
    }

    await checkout("checkout-1")
    await ruleOut("checkout-1")
    const room = await entryOf("checkout-1", "undo")
    await checkout("checkout-2")
    await show(room)
    await sees(page, "Do not remove it now")
    await expect(command("inbox", "close", room.id, "--not-happened", "--log", file)).rejects.toThrow("stays open")
    await ruleOut("checkout-2")
    await show(room)
    await sees(page, "close this entry first")
    await press(page, "I will remove it")
    await sees(page, `Now remove the change with request id ${room.requestId}`)
    expect(await checkout("checkout-3")).toBe(true)
    rooms.delete(room.requestId!)
    expect([rooms.size, charges.length, (await run(Inbox.list(log, { prefix: "checkout-" }))).items]).toEqual([
      1,
      1,
      []
    ])
  })

  it("does not say that the runtime is on it while no worker exists", async () => {
    const Pay = Tool.fromPromise("pay_alone", { contract: Contract.request(), execute: down, probe: down })
    await run(Effect.ignore(Session.run(Fanout.call(Pay), { id: "alone", log })))
    const page = await open("tool=pay_alone")
    await sees(page, "waits for a worker")
    await run(Effect.forkScoped(Inbox.work(log, [Pay], { session: "alone" })))
    await sees(page, "the runtime is on it")
  })
})
