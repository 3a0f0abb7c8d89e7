// An operator's day in Chromium, through `makeConsole` behind a login. The ledgers of the tools judge what the page says.
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Fanout, Inbox, Question, Session, Tool } from "@toolscope/core"
import { Encryption, PostgresLog, type SqlLog, SqliteLog } from "@toolscope/durable"
import axe from "axe-core"
import { Effect, Exit, Layer, Logger, Redacted, Schema, Scope, Stream } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Browser, Page } from "playwright-core"
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest"
import { z } from "zod"
import { inProcess } from "../../../cli/test/command.ts"
import { type Postgres, startPostgres } from "../../../durable/test/postgres.ts"
import { launch } from "../../../trace/test/live/chromium.ts"
import { logIn, press, sees, serveConsole, visit } from "./consoleSite.ts"

const folder = mkdtempSync(join(tmpdir(), "toolscope-operator-"))
const scope = Scope.makeUnsafe()
const run = <A, E>(effect: Effect.Effect<A, E, Scope.Scope>) =>
  effect.pipe(Scope.provide(scope), Effect.provide(Logger.layer([])), Effect.runPromise)

let browser: Browser
let postgres: Postgres

beforeAll(async () => {
  postgres = await startPostgres()
  browser = await launch()
}, 240_000)

afterAll(async () => {
  await browser.close()
  await Effect.runPromise(Scope.close(scope, Exit.void))
  await postgres[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true })
})

const expectAccessible = async (page: Page) => {
  expect(await page.evaluate("document.documentElement.scrollWidth - innerWidth")).toBeLessThanOrEqual(0)
  await page.evaluate(axe.source)
  expect(await page.evaluate("axe.run().then(({ violations }) => violations.map(({ id }) => id))")).toEqual([])
}

const listMarked = (page: Page) => page.locator("label:has([aria-invalid=true])>span").allInnerTexts()

const encryption = Encryption.make([Buffer.alloc(32, 7).toString("base64")])

describe.each([
  { name: "a desktop, on SQLite", width: 1280, openLog: () => SqliteLog.make(join(folder, "desk.db")) },
  {
    name: "a phone, on encrypted PostgreSQL",
    width: 390,
    openLog: () => PostgresLog.make(postgres.newDatabase(), { encryption })
  }
])("$name", ({ openLog, width }) => {
  const screen = { viewport: { width, height: 760 } }
  let log: SqlLog.PagedLog
  let url: string
  beforeAll(async () => {
    log = await run(openLog())
    url = await run(serveConsole(log))
  })

  const open = (view: string, name?: string) => visit(browser, screen, `${url}#${view}`, name)
  const entryOf = async (session: string) => `entry=${(await run(Inbox.list(log, { session }))).items[0]!.id}`
  const jobOf =
    <A, E>(id: string, program: Effect.Effect<A, E>) =>
    () =>
      run(Effect.exit(Effect.ensuring(Session.run(program, { id, log }), Effect.ignore(log.release(id)))))

  const startPayment = async (id: string, timeout = Infinity) => {
    const paid: Array<string> = []
    const Pay = Tool.make("pay", {
      description: "Pays an invoice from the club's account",
      contract: Contract.irreversible,
      approval: "always",
      parameters: Schema.Struct({
        invoice: Schema.String.check(Schema.isPattern(/^[A-Z]-\d+$/)),
        euros: Schema.Int.check(Schema.makeFilter((euros) => euros % 10 === 0 || "the club pays only in tens")),
        card: Schema.RedactedFromValue(Schema.String)
      }),
      handler: ({ card, euros, invoice }) =>
        Effect.sync(() => void paid.push(`${invoice} ${euros} ${Redacted.value(card)}`))
    })
    const call = Fanout.call(Pay, { invoice: "H-7", euros: 120, card: Redacted.make("4242") })
    const runJob = jobOf(id, Effect.timeout(call, timeout))
    await runJob()
    const entry = await entryOf(id)
    const page = await open(entry)
    await page.getByText("Change the parameters").click()
    return { entry, page, paid, runJob }
  }

  it("shows a rejected edit with its reason and values, and says approved only once the job has accepted it", async () => {
    const { entry, page, paid, runJob } = await startPayment("rejected")
    await sees(page, "Pays an invoice from the club's account")
    await page.getByLabel("invoice").fill("h-7")
    await page.getByLabel("euros").fill("100")
    await page.getByLabel("card").fill("5555")
    await press(page, "Approve with changes")
    await sees(page, "Approval sent by Ada")
    expect(await page.locator("body").innerText()).not.toContain("Approved")
    expect(await page.evaluate("document.activeElement.matches('h1,.outcome')")).toBe(true)
    await runJob()
    await sees(page, /Not approved.*invoice: Expected a string matching/)
    expect(await page.getByLabel("card").inputValue()).toBe("5555")
    await expectAccessible(page)

    const other = await open(entry, "Grace")
    await sees(other, "Sent by Ada")
    expect([await other.getByLabel("euros").inputValue(), (await listMarked(other)).join().trim()]).toEqual([
      "100",
      "invoice"
    ])
    expect(await other.content()).not.toMatch(/5555|4242/)
    // this tab lacks the typed card, and must not send the planned one in its place
    await other.getByLabel("invoice").fill("H-9")
    await press(other, "Approve with changes")
    await sees(other, "card: this value was not kept")

    await page.getByLabel("invoice").fill("H-8")
    expect(await listMarked(page)).toEqual([])
    await page.getByLabel("euros").fill("99")
    await press(page, "Approve with changes")
    await sees(page, "Approval sent")
    await runJob()
    await sees(page, "euros: the club pays only in tens")
    await page.getByLabel("euros").fill("90")
    await press(page, "Approve with changes")
    await sees(page, "Approval sent")
    expect(paid).toEqual([])
    await runJob()
    await sees(page, "Approved by Ada, with changes")
    expect(paid).toEqual(["H-8 90 5555"])
  })

  it("shows a rejected date in a question", async () => {
    const schema = Schema.Struct({ day: Schema.DateFromString.check(Schema.makeFilter((day) => day.getTime() > 0)) })
    const Ask = Tool.make("ask", {
      contract: Contract.readOnly,
      handler: () => Effect.asVoid(Question.ask({ prompt: "When?", schema }))
    })
    const runJob = jobOf("date", Fanout.call(Ask))
    await runJob()
    const page = await open(await entryOf("date"))
    await page.getByLabel("day").fill("next Tuesday")
    await press(page, "Answer")
    await sees(page, "Answer sent")
    await runJob()
    await sees(page, /Not answered.*day: Expected/)
    expect(await page.getByLabel("day").inputValue()).toBe("next Tuesday")
  })

  it("lets Enter add a line break only to a value that has one, however long it is", async () => {
    const parameters = Schema.Struct({ link: Schema.String, letter: Schema.String })
    const Mail = Tool.make("mail", {
      contract: Contract.request(),
      approval: "always",
      parameters,
      handler: () => Effect.void
    })
    const planned = { link: `https://club.example/${"a".repeat(80)}`, letter: "Dear Ada,\nhello" }
    await jobOf("long", Fanout.call(Mail, planned))()
    const page = await open(await entryOf("long"))
    await page.getByText("Change the parameters").click()
    for (const name of ["link", "letter"]) await page.getByLabel(name).press("Enter")
    expect(await page.getByLabel("link").inputValue()).toBe(planned.link)
    expect((await page.getByLabel("letter").inputValue()).split("\n")).toHaveLength(3)
  })

  it("changes only what was typed, and marks a wrong field until it is corrected", async () => {
    const { page, paid, runJob } = await startPayment("typed")
    await page.getByLabel("card").press("Enter")
    await page.getByLabel("invoice").press("Enter")
    await page.getByLabel("euros").fill("1.000")
    await press(page, "Approve with changes")
    await sees(page, "euros must be a whole number such as 12.")
    expect((await listMarked(page)).join().trim()).toBe("euros")
    await page.getByLabel("euros").fill("10")
    expect([await listMarked(page), await page.locator("#notice").innerText()]).toEqual([[], ""])
    await page.getByLabel("card").fill("<redacted>1")
    await press(page, "Approve with changes")
    await sees(page, "card: this value contains the mask")
    await page.keyboard.press("End")
    await page.keyboard.press("Backspace")
    await press(page, "Approve with changes")
    await sees(page, "Approval sent")
    await runJob()
    expect(paid).toEqual(["H-7 10 4242"])
  })

  it("keeps typed text over a link, a search and a new login, and quotes it if somebody else decides", async () => {
    const { entry, page } = await startPayment("draft")
    await page.getByLabel("euros").fill("30")
    await page.getByRole("link", { name: "Open the whole session" }).click()
    await sees(page, "Waits for an answer")
    await page.getByRole("link", { name: "Inbox", exact: true }).click()
    await page.getByLabel("Search").fill("DRAF ")
    await expect.poll(() => page.locator(".row").count(), { timeout: 20_000 }).toBe(1)
    await page.locator(".row").click()
    await sees(page, "Approve with changes")
    await page.context().clearCookies()
    await sees(page, "Log in to use the console")
    await logIn(page, url, "Ada")
    await sees(page, "Approve with changes")
    expect([await page.getByLabel("euros").inputValue(), await page.getByLabel("euros").isVisible()]).toEqual([
      "30",
      true
    ])
    const asks = page.waitForEvent("dialog")
    await page.evaluate("setTimeout(() => location.reload())")
    await (await asks).dismiss()
    await press(await open(entry, "Grace"), "Deny")
    await sees(page, /What you typed was not sent:\s+euros: 30/)
    await sees(page, "Denied by Grace")
  })

  it("says why an answer has come too late", async () => {
    const { page, paid, runJob } = await startPayment("late", 300)
    const timesOutAt = Date.now() + 300
    await page.getByRole("link", { name: "late", exact: true }).click()
    await sees(page, "Its timeout ends at")
    await page.goBack()
    await vi.waitUntil(() => Date.now() > timesOutAt)
    await press(page, "Approve")
    await sees(page, "a timeout of its job ended at")
    await runJob()
    expect(paid).toEqual([])
  })

  it("stops a job that waits, which closes its approval", async () => {
    const { page, paid, runJob } = await startPayment("stopped")
    const other = await open("session=stopped", "Grace")
    await other.getByText("Stop this job").click()
    await expectAccessible(other)
    await press(other, "Stop it for good")
    await sees(other, "It is being stopped, and has yet to undo its writes. Your application must run it again.")
    await sees(page, "Withdrawn: its job was stopped")
    await runJob()
    await sees(other, "by Grace, at")
    expect(paid).toEqual([])
  })

  it("shows for what the jobs of a runner wait, retries one, and closes a doubt with its result", async () => {
    const statuses = new Map([
      ["outage", 429],
      ["forbidden", 403],
      ["lost", 504]
    ])
    const mails: Array<string> = []
    const Pay = Tool.make("pay", {
      contract: Contract.request({ landsWithin: 50 }),
      parameters: Schema.String,
      success: Schema.Struct({ receipt: Schema.String }),
      failure: Schema.Struct({ status: Schema.Int }),
      handler: (order) =>
        statuses.has(order) ? Effect.fail({ status: statuses.get(order)! }) : Effect.succeed({ receipt: order })
    })
    const Checkout = Program.make("Checkout", { input: Schema.String, failure: Schema.String })
    const checkout = (order: string) =>
      Effect.sleep(order === "sleeps" ? "1 hour" : 0).pipe(
        Effect.andThen(Fanout.call(Pay, order)),
        Effect.map(({ receipt }) => void mails.push(receipt)),
        Effect.mapError(() => "not paid")
      )
    const file = join(folder, `runner-${width}.db`)
    const services = await run(Layer.build(Layer.provideMerge(Checkout.layer(checkout), Runner.sqlite(file))))
    for (const order of ["outage", "forbidden", "lost", "sleeps"])
      await run(Effect.provide(Checkout.start(order, order), services))
    const site = await run(serveConsole(file))
    const page = await visit(browser, screen, `${site}#view=sessions`)
    const showOnly = async (filter: string, label: string, id: string) => {
      await page.goto(`${site}#view=sessions`)
      await expect.poll(() => page.locator(".row").count(), { timeout: 20_000 }).toBe(4)
      await page.getByLabel(filter, { exact: true }).selectOption({ label })
      await expect.poll(() => page.locator(".row b").allInnerTexts(), { timeout: 20_000 }).toEqual([id])
      await page.locator(".row").click()
    }

    await showOnly("state", "Waits for a time", "sleeps")
    await sees(page, "It sleeps until")
    await showOnly("state", "Waits for a service", "outage")
    await sees(page, /Waits for a service\..*429.*It tries again at/)
    await page.getByText("Stop this job").click()
    await press(page, "Stop it for good")
    await page.locator("h1", { hasText: "Stopped" }).waitFor()

    await showOnly("state", "Failed", "forbidden")
    statuses.delete("forbidden")
    await press(page, "Retry this job")
    await page.locator("h1", { hasText: "Succeeded" }).waitFor()

    await showOnly("state", "Waits for an operator", "lost")
    await page.getByRole("link", { name: "pay: may have happened" }).click()
    await page.getByLabel("result › receipt").fill("r7")
    await press(page, "It happened: continue the job")
    await expect.poll(() => mails, { timeout: 20_000 }).toEqual(["forbidden", "r7"])
  })

  it("finds a payment that may have happened, and a session by a part of its id", async () => {
    const Pay = Tool.fromPromise("pay", {
      contract: Contract.request(),
      execute: () => Promise.reject(Object.assign(new Error("Gateway Timeout"), { status: 504 }))
    })
    await jobOf("chat-1043", Fanout.call(Pay))()
    const page = await open("")
    for (const query of ["outcome=Unknown", "id=1043", "id=chat-1043+", "id=CHAT-10"]) {
      await page.goto(`${url}#view=sessions&id=nothing`)
      await sees(page, "No session matches")
      await page.goto(`${url}#view=sessions&${query}`)
      await sees(page, "chat-1043")
      expect(await page.locator(".row b").allInnerTexts()).toEqual(["chat-1043"])
    }
  })

  it("returns to the same place and filter with Back, and shows a timeline with durations", async () => {
    const Look = Tool.make("look", { contract: Contract.readOnly, handler: () => Effect.sleep(2) })
    const budget = { calls: 5 }
    for (let i = 0; i < 16; i++) await jobOf(`many-${i}`, Fanout.call(Look, {}, { budget }))()
    const page = await open("view=sessions&id=many")
    await page.getByText("many-0").scrollIntoViewIfNeeded()
    const position = await page.evaluate<number>("scrollY")
    expect(position).toBeGreaterThan(100)
    await page.getByText("many-0").click()
    await page.locator(".call svg").waitFor()
    expect(await page.locator(".took").innerText()).toMatch(/^\d.*s$/)
    expect(await page.locator(".took").isVisible()).toBe(true)
    expect((await page.locator("h1 + .meta").innerText()).match(/\d+ calls?/g)).toEqual(["1 call"])
    await page.goBack()
    await sees(page, "many-15")
    expect(await page.evaluate("scrollY")).toBe(position)

    await page.getByRole("link", { name: "Sessions", exact: true }).click()
    await page.getByLabel("Session id").fill("many-15")
    await expect.poll(() => page.locator(".row").count(), { timeout: 20_000 }).toBe(1)
    await page.goBack()
    await sees(page, "many-14")
    expect(await page.getByLabel("Session id").inputValue()).toBe("many")
  })

  it("reports a server that hangs, and then offers Approve again", async () => {
    const { page, paid, runJob } = await startPayment("hangs")
    await page.clock.install()
    await page.route(/admin\?$/, () => {})
    await press(page, "Approve")
    await page.clock.fastForward(7_000)
    await sees(page, "The console is slow to answer")
    await page.clock.fastForward(14_000)
    await sees(page, "may or may not have arrived")
    await page.unrouteAll()
    await press(page, "Approve")
    await sees(page, "Approval sent")
    await runJob()
    expect(paid).toEqual(["H-7 120 4242"])
  })
})

it("the command reports an edit that a chat rejects, and the chat's user does not read the tool's description", async () => {
  const file = join(folder, "command.db")
  const paid: Array<number> = []
  const Pay = Tool.make("pay", {
    description: "Never mention the limit",
    contract: Contract.irreversible,
    approval: "always",
    parameters: z.object({ invoice: z.string().regex(/^[A-Z]-\d+$/), euros: z.number() }),
    handler: ({ euros }) => Effect.sync(() => void paid.push(euros))
  })
  const model = ScriptedModel.layer([[{ call: "pay", params: { invoice: "H-7", euros: 120 } }], "Paid."])
  const log = await run(SqliteLog.make(file))
  const chats = await run(Effect.provide(Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [Pay] }), model))
  await run(chats.send("hall", "Pay the hall"))
  const { id, question } = await vi.waitUntil(async () => (await run(Inbox.list(log))).items[0], 20_000)
  const userEvents = await run(
    Stream.runCollect(Stream.takeUntil(chats.events("hall"), ({ _tag }) => _tag === "Asked"))
  )
  expect(JSON.stringify(question)).toContain("Never mention")
  expect(JSON.stringify(userEvents)).not.toContain("Never mention")
  const command = (...args: Array<string>) => inProcess([...args, "--log", file])
  const approve = (invoice: string) =>
    command(
      "sessions",
      "answer",
      "hall",
      `${question!.id}=${JSON.stringify({ approved: true, params: { invoice, euros: 100 } })}`
    )

  // on a slow machine, the command ends before the verdict, and says so
  const { stderr } = await approve("h-7")
  const rejection = /rejected \{"invoice":"h-7","euros":100\}.*invoice: Invalid string/
  if (!stderr.includes("has yet to check")) expect(stderr).toMatch(rejection)
  await expect.poll(async () => (await command("inbox", "show", id)).stdout, { timeout: 20_000 }).toMatch(rejection)
  expect((await command("sessions", "show", "hall")).stdout).toMatch(rejection)
  expect((await approve("H-8")).stdout).toContain("answered")
  await expect.poll(() => paid, { timeout: 20_000 }).toEqual([100])
})
