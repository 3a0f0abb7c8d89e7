// The console says why a call has failed, and what a stop will do. Set `SCREENSHOTS` to a folder to see each screen.
import { Chat, ScriptedModel } from "@toolscope/agent"
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Fanout, Inbox, Signal, Tool } from "@toolscope/core"
import { reportStalledSession } from "@toolscope/core/internal/shared/chats"
import { Effect, Exit, Layer, Logger, Redacted, Schema, Scope } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Browser, Page } from "playwright-core"
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest"
import { inProcess } from "../../../cli/test/command.ts"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { launch } from "../../../trace/test/live/chromium.ts"
import { press, sees, serveConsole, visit } from "./consoleSite.ts"

const folder = mkdtempSync(join(tmpdir(), "toolscope-reasons-"))
const postgres = await startPostgres()
let browser: Browser
beforeAll(async () => void (browser = await launch()), 240_000)
afterAll(async () => {
  await browser.close()
  await postgres[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true })
})

const patiently = { timeout: 30_000 }

const Order = Schema.Struct({ order: Schema.Int, euros: Schema.Int })
class NotRefundable extends Schema.TaggedError<NotRefundable>()("NotRefundable", Order.fields) {}

const Refund = Tool.make("refund", {
  contract: Contract.once(["order"], { failure: { NotRefundable: "nothing" } }),
  parameters: Order,
  success: Schema.Int,
  failure: NotRefundable,
  approval: ({ euros }) => euros > 100,
  handler: (order) => (order.euros > 400 ? new NotRefundable(order) : Effect.succeed(order.euros))
})

const Watch = Tool.make("watch", { contract: Contract.readOnly, timeout: "1 hour", handler: () => Effect.never })

const Ticket = Program.make("Ticket", {
  input: Schema.Struct({ customer: Schema.String, euros: Schema.Int }),
  success: Schema.Struct({ refunded: Schema.Int, voucher: Schema.RedactedFromValue(Schema.String) }),
  failure: NotRefundable,
  key: ({ customer }) => customer
})
const Mailing = Program.make("Mailing", { input: Schema.String })
const Survey = Program.make("Survey", { input: Schema.Int })
const Nightly = Program.make("Nightly", { input: Schema.Int })
const Counter = Program.make("Counter", { input: Schema.Int })
const Rated = Signal.make("rated", Schema.Int)

/** The mail service answers with its `statuses`, and then sends. */
const startDesk = async (place: string, statuses: Array<number>) => {
  const requests: Array<string> = []
  const Mail = Tool.make("mail", {
    contract: Contract.request({ landsWithin: 50 }),
    parameters: Schema.String,
    success: Schema.Void,
    failure: Schema.Struct({ status: Schema.Int }),
    handler: (to) => {
      requests.push(to)
      return statuses.length === 0 ? Effect.void : Effect.fail({ status: statuses.shift()! })
    }
  })
  const refund = (euros: number) =>
    Fanout.call(Refund, { order: 18, euros }).pipe(
      Effect.map((refunded) => ({ refunded, voucher: Redacted.make("secret-voucher") })),
      Effect.catch((error) => (error._tag === "NotRefundable" ? Effect.fail(error) : Effect.die(error)))
    )
  const surveyAll = (count: number) =>
    Effect.forEach(Array(count).keys(), (i) => Survey.run(`survey-${i}`, i), { concurrency: count, discard: true })
  const inbox = { waitFor: 0, onPerson: () => Effect.void }
  const programs = Layer.mergeAll(
    Ticket.layer(({ euros }) => refund(euros), { owner: ({ customer }) => customer, inbox }),
    // a job that is busy with another call stays in memory while its mail waits
    Mailing.layer(
      (to, id) =>
        Effect.orDie(
          id === "busy"
            ? Effect.race(Effect.exit(Fanout.call(Mail, to)), Fanout.call(Watch)).pipe(Effect.flatten)
            : Fanout.call(Mail, to)
        ),
      { inbox }
    ),
    Survey.layer(() => Effect.asVoid(Rated.await), { inbox }),
    Nightly.layer((count) => Effect.orDie(surveyAll(count)), { inbox }),
    Counter.layer((count) => (count < 2 ? Effect.succeed(Program.again(count + 1)) : Effect.asVoid(Rated.await)))
  )
  const runner = place.startsWith("postgres") ? Runner.postgres(place) : Runner.sqlite(place)
  const scope = Scope.makeUnsafe()
  onTestFinished(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  const layer = Layer.provide(Layer.provideMerge(programs, runner), Logger.layer([]))
  const services = await Effect.runPromise(Layer.buildWithScope(layer, scope))
  const run = <A, E>(effect: Effect.Effect<A, E, Runner.Runner | Scope.Scope>) =>
    effect.pipe(Effect.provide(services), Scope.provide(scope), Effect.runPromise)
  const { log } = await run(Effect.service(Runner.Runner))
  const entryOf = async (session: string, isWanted = (_: Inbox.Entry) => true) =>
    (await vi.waitUntil(async () => (await run(Inbox.list(log, { session }))).items.find(isWanted), patiently)).id
  return { entryOf, log, place, requests, run, site: await run(serveConsole(place)) }
}

describe.each([
  { name: "a desktop, on SQLite", width: 1280, makePlace: () => join(folder, `${crypto.randomUUID()}.db`) },
  { name: "a phone, on PostgreSQL", width: 390, makePlace: () => postgres.newDatabase() }
])("$name", { timeout: 120_000 }, ({ makePlace, width }) => {
  const start = (...statuses: Array<number>) => startDesk(makePlace(), statuses)
  const open = (url: string) => visit(browser, { viewport: { width, height: 760 } }, url)
  const look = async (page: Page, name: string) => {
    const shots = process.env["SCREENSHOTS"]
    if (shots !== undefined) await page.screenshot({ path: join(shots, `${name}-${width}.png`), fullPage: true })
    expect(await page.evaluate("document.documentElement.scrollWidth - innerWidth")).toBeLessThanOrEqual(0)
    expect(await page.locator("#app").textContent()).not.toMatch(/EssentialFailed|secret-voucher|tell the person/)
  }
  const rowNamed = (page: Page, name: string) => page.locator(`dt:text-is("${name}") + dd`).first()
  const showsRows = (page: Page, ids: ReadonlyArray<string>) =>
    expect.poll(() => page.locator(".row b").allInnerTexts(), patiently).toEqual(ids)

  it("shows an edit, the error that it has caused, and the failure and the owner of its job", async () => {
    const { entryOf, place, run, site } = await start()
    await run(Ticket.start("ticket", { customer: "Bea", euros: 400 }))
    const page = await open(`${site}#entry=${await entryOf("ticket")}`)
    await page.getByText("Change the parameters").click()
    await page.getByLabel("euros").fill("1500")
    await press(page, "Approve with changes")
    await sees(page, "Parameters, as edited")
    expect(await page.locator(".detail").innerText()).toMatch(/as edited.*1500.*Before the edit.*400/s)
    await look(page, "edited")
    await page.getByRole("link", { name: "ticket", exact: true }).click()
    await page.locator("h1", { hasText: "Failed" }).waitFor()
    await expect.poll(() => rowNamed(page, "Failure").innerText(), patiently).toMatch(/NotRefundable.*18.*1500/s)
    await sees(page, "belongs to Bea")
    await page.locator(".call summary").click()
    const error = "NotRefundable (order: 18, euros: 1500)"
    expect(await rowNamed(page, "Error").innerText()).toBe(error)
    await look(page, "reason")
    expect((await inProcess(["sessions", "show", "ticket", "--log", place])).stdout).toContain(error)
  })

  it("shows a result without its secret, and a refused repeat without the words for a model", async () => {
    const { entryOf, run, site } = await start()
    await run(Ticket.run("first", { customer: "Bea", euros: 40 }))
    const page = await open(`${site}#session=first`)
    await expect
      .poll(() => rowNamed(page, "Result").innerText(), patiently)
      .toMatch(/refunded\s+40\s+voucher\s+<redacted>/)
    await look(page, "result")
    await run(Ticket.start("second", { customer: "Cy", euros: 50 }))
    await page.goto(`${site}#entry=${await entryOf("second")}`)
    await sees(page, "This job cannot continue")
    await look(page, "repeat-entry")
    await page.goto(`${site}#session=second`)
    await sees(page, "refund: not started, because it might repeat a write that has happened")
    await look(page, "repeat-job")
  })

  it("names the parent and the siblings before a stop, and calls no waiting or stopped child a success", async () => {
    const { run, site } = await start()
    await run(Nightly.start("nightly", 17))
    await vi.waitUntil(async () => Object(await run(Nightly.status("nightly"))).children?.length === 17, patiently)
    const page = await open(`${site}#session=nightly`)
    await page.getByText("Stop this job").click()
    await sees(page, "This also stops its children for good")
    await look(page, "children")
    await rowNamed(page, "Children").getByRole("link", { name: "and 7 more" }).click()
    await expect.poll(() => rowNamed(page, "Children").locator(".pill").count(), patiently).toBe(17)
    expect(await page.locator("main").innerText()).not.toContain("Succeeded")

    await rowNamed(page, "Children").getByRole("link", { name: "survey-16" }).click()
    await page.locator("h1", { hasText: "survey-16" }).waitFor()
    await page.getByText("Stop this job").click()
    await sees(page, /The parent nightly waits for survey-16.*stops its other children for good: survey-.* and 6 more/)
    await look(page, "siblings")
    await press(page, "Stop it for good")
    await page.locator("h1", { hasText: "Stopped" }).waitFor()
    await page.goto(`${site}#session=nightly&all=1`)
    await page.locator("h1", { hasText: "Waits for an operator" }).waitFor()
    await look(page, "stopped-children")
    expect(await page.locator("main").innerText()).not.toContain("Succeeded")
  })

  it.each(["idle", "busy"])(
    "asks before it stops a call of a job that is %s, offers no futile try, and says who has ended it",
    async (id) => {
      const { entryOf, requests, run, site } = await start(...Array<number>(99).fill(429))
      await run(Mailing.start(id, "Bea"))
      await entryOf(id)
      const page = await open(`${site}#session=${id}`)
      await page.locator(".call summary").first().click()
      await page.getByText("Stop this call").first().click()
      await sees(page, "this call is never sent again")
      await look(page, "stop-call")
      await press(page, "Stop the call for good")
      await page.locator("h1", { hasText: "Waits for an operator" }).waitFor({ timeout: 60_000 })
      await look(page, `stopped-call-${id}`)
      expect(await page.locator(".call .pill").first().innerText()).toBe("Cancelled")
      await sees(page, 'the call of "mail" was stopped: Ada stopped this call in the console')
      const sent = requests.length

      await page.getByRole("link", { name: "job: stalled" }).click()
      await sees(page, "cannot continue without its call of mail")
      expect(await page.getByRole("button", { name: /Try/ }).count()).toBe(0)
      await page.getByText("End this job").click()
      await page.getByLabel("Note").fill("Bea has left")
      await look(page, "end-job")
      const entry = new URLSearchParams(new URL(page.url()).hash.slice(1)).get("entry")!
      await page
        .getByRole("button", { name: /^End the job/ })
        .last()
        .click()
      await sees(page, "by Ada: Bea has left")
      const { closed } = await run(Runner.Runner.use(({ log }) => Inbox.get(log, entry)))
      await page.goto(`${site}#session=${id}`)
      await sees(page, /^by Ada, at .*: Bea has left$/)
      expect(await rowNamed(page, "Ended").locator("time").getAttribute("datetime")).toBe(
        new Date(closed!.at!).toISOString()
      )
      await look(page, "ended")
      expect(requests).toHaveLength(sent)
    }
  )

  it("keeps an old verdict with its attempt", async () => {
    const { entryOf, requests, run, site } = await start(504, 504)
    await run(Mailing.start("mailing", "Bea"))
    const first = await entryOf("mailing", ({ owner }) => owner === "person")
    const page = await open(`${site}#entry=${first}`)
    await press(page, "It did not happen: send it again")
    const second = await entryOf("mailing", ({ id, kind }) => id !== first && kind === "doubt")
    await sees(page, "The call was sent again after this verdict")
    await look(page, "old-verdict")
    await page.goto(`${site}#entry=${second}`)
    await page.locator("h1", { hasText: "May have happened" }).waitFor()
    expect(await page.locator(".call .note").allInnerTexts()).toEqual([
      "About an earlier attempt only: Did not happen, according to Ada"
    ])
    await look(page, "new-doubt")
    await press(page, "It happened: continue the job")
    await page.goto(`${site}#session=mailing`)
    await page.locator("h1", { hasText: "Succeeded" }).waitFor()
    expect([await page.locator(".call .pill").innerText(), requests.length]).toEqual(["Happened", 2])
  })

  it("finds the queued jobs, and the chats and jobs that wait for an answer, each with its input", async () => {
    const { entryOf, log, run, site } = await start()
    await run(Ticket.start("ahead", { customer: "Bea", euros: 400 }))
    await entryOf("ahead")
    for (let i = 0; i < 26; i++) await run(Ticket.start(`queued_${i}`, { customer: "Bea", euros: i }))
    const model = ScriptedModel.layer([[{ call: "refund", params: { order: 19, euros: 300 } }], "Done."])
    const chats = await run(
      Effect.provide(Chat.make({ host: Chat.local(Effect.succeed(log)), tools: [Refund] }), model)
    )
    await run(chats.send("chat", "Refund order 19"))
    await entryOf("chat")

    const page = await open(`${site}#view=sessions&state=answer`)
    await showsRows(page, ["chat", "ahead"])
    await sees(page, "customer: Bea, euros: 400")
    await look(page, "waits-for-answer")
    await page.getByLabel("state", { exact: true }).selectOption({ label: "Queued" })
    await sees(page, "customer: Bea, euros: 25")
    await look(page, "queued")
    await page.getByRole("link", { name: "More jobs that have not begun" }).click()
    await showsRows(page, ["queued_0"])
    await page.goto(`${site}#view=sessions&state=queue&id=D_25&owner=Bea`)
    await showsRows(page, ["queued_25"])
    await page.goto(`${site}#view=sessions&state=queue&owner=Cy`)
    await sees(page, "No session matches")
  })

  it("calls only a chat a chat, and does not say that a job with a long history has stopped", async () => {
    const { entryOf, log, run, site } = await start()
    const page = await open(site)
    for (const [tool, lead] of [
      ["chat", "This chat could not continue. Find the cause"],
      ["schedule", "A schedule needs you. Do what its error says."],
      ["history", "A job's history has grown long. Do what its error says."]
    ] as const) {
      await run(reportStalledSession(log, tool, { keeper: "other", tool, why: "why", error: "error", canRetry: false }))
      await page.goto(`${site}#entry=${await entryOf(tool)}`)
      await page.locator("h1", { hasText: tool }).waitFor()
      expect((await page.locator(".detail > p.text").innerText()).slice(0, lead.length)).toBe(lead)
    }
  })

  it("lists a job once however many rounds it has had, and leads to those", async () => {
    const { run, site } = await start()
    await run(Counter.start("counter", 0))
    await vi.waitUntil(async () => (await run(Counter.status("counter")))?._tag === "AwaitsSignal", patiently)
    const page = await open(`${site}#view=sessions`)
    await showsRows(page, ["counter"])
    await page.locator(".row").click()
    await sees(page, "round 3, see its")
    expect(await rowNamed(page, "Input").innerText()).toBe("2")
    await look(page, "round")
    await page.getByRole("link", { name: "past rounds" }).click()
    await expect.poll(() => page.locator(".row .pill").allInnerTexts(), patiently).toEqual(["Past round", "Past round"])
    await look(page, "past-rounds")
    await page.locator(".row", { hasText: "round-1_" }).click()
    await sees(page, "round 2 of counter")
  })
})
