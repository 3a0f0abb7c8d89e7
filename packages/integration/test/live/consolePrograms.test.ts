// The console tells the truth about the jobs of a Program. Set `SCREENSHOTS` to a folder to see each screen.
import { Program, Runner } from "@toolscope/cluster"
import { Contract, Fanout, Inbox, Signal, Tool } from "@toolscope/core"
import { Effect, Exit, Layer, Logger, Redacted, Schema, Scope } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Browser, Page } from "playwright-core"
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest"
import { inProcess } from "../../../cli/test/command.ts"
import { launch } from "../../../trace/test/live/chromium.ts"
import { press, sees, serveConsole, visit } from "./consoleSite.ts"

const folder = mkdtempSync(join(tmpdir(), "toolscope-programs-"))
let browser: Browser
beforeAll(async () => void (browser = await launch()), 240_000)
afterAll(async () => {
  await browser.close()
  rmSync(folder, { recursive: true })
})

const Input = Schema.Struct({ order: Schema.Int, user: Schema.String, card: Schema.RedactedFromValue(Schema.String) })
const Checkout = Program.make("Checkout", { input: Input, failure: Schema.String, key: ({ order }) => order })
const Shipped = Signal.make("shipped", Schema.Null)

/**
 * The id of a job says what it does. The bank answers each order with its `statuses`, and then pays. With each of those
 * answers, it asks for the order's pause in `pausesMillis`.
 */
const startShop = async (statuses: Record<number, Array<number>>, pausesMillis: Record<number, number> = {}) => {
  const [file, paid] = [join(folder, `${crypto.randomUUID()}.db`), [] as Array<number>]
  const Pay = Tool.make("pay", {
    contract: Contract.once(["order"], { landsWithin: 50, isAnswer: Contract.isPlainRefusal }),
    parameters: Schema.Struct({ order: Schema.Int, quantity: Schema.Int }),
    success: Schema.Struct({ receipt: Schema.String }),
    failure: Schema.Struct({ status: Schema.Int, retryAfterMillis: Schema.optional(Schema.Int) }),
    handler: ({ order }) => {
      const status = statuses[order]?.shift()
      if (status === undefined) return Effect.succeed({ receipt: `r${paid.push(order)}` })
      return Effect.fail(order in pausesMillis ? { status, retryAfterMillis: pausesMillis[order] } : { status })
    }
  })
  const checkout = Effect.fn(function* (input: typeof Input.Type, id: string) {
    if (id === "parent") return yield* Effect.orDie(Checkout.run("ships", { ...input, order: 99 }))
    if (id === "hasty") return yield* Effect.ignore(Checkout.run("gives-up", { ...input, order: 98 }))
    if (id === "ships") return yield* Effect.asVoid(Shipped.await)
    if (id === "gives-up") return yield* Effect.fail("sold out")
    const options = id.startsWith("asks") ? ({ approval: "always" } as const) : {}
    yield* Effect.mapError(Fanout.call(Pay, { order: input.order, quantity: 1 }, options), () => "not paid")
  })
  const live = Checkout.layer(checkout, {
    owner: ({ user }) => user,
    inbox: { waitFor: 0, onPerson: () => Effect.void }
  })
  const [ofRunner, ofConsole] = [Scope.makeUnsafe(), Scope.makeUnsafe()]
  const stopRunner = () => Effect.runPromise(Scope.close(ofRunner, Exit.void))
  onTestFinished(() => Effect.runPromise(Scope.close(ofConsole, Exit.void)).then(stopRunner))
  const layer = Layer.provide(Layer.provideMerge(live, Runner.sqlite(file)), Logger.layer([]))
  const services = await Effect.runPromise(Layer.buildWithScope(layer, ofRunner))
  const run = <A, E>(effect: Effect.Effect<A, E, Runner.Runner>) => Effect.runPromise(Effect.provide(effect, services))
  const { log } = await run(Effect.service(Runner.Runner))
  const site = await Effect.runPromise(Scope.provide(serveConsole(file), ofConsole))
  const start = (id: string, order: number) =>
    run(Checkout.start(id, { order, user: "Bea", card: Redacted.make("card-of-bea") }))
  const entryOf = async (session: string) =>
    (await vi.waitUntil(async () => (await run(Inbox.list(log, { session }))).items[0], 30_000)).id
  return { entryOf, file, log, paid, run, site, start, stopRunner }
}

describe.each([1280, 390])("at a width of %i", { timeout: 120_000 }, (width) => {
  const open = (url: string) => visit(browser, { viewport: { width, height: 760 }, timezoneId: "Asia/Tokyo" }, url)
  const look = async (page: Page, name: string) => {
    expect(await page.evaluate("document.documentElement.scrollWidth - innerWidth")).toBeLessThanOrEqual(0)
    expect(await page.content()).not.toContain("card-of-bea")
    const shots = process.env["SCREENSHOTS"]
    if (shots !== undefined) await page.screenshot({ path: join(shots, `${name}-${width}.png`), fullPage: true })
  }

  it("keeps the record of a closed doubt, and tells an operator's result from the service's", async () => {
    const { entryOf, file, paid, site, start } = await startShop({ 7: [504] })
    await start("lost", 7)
    const entry = await entryOf("lost")
    const page = await open(`${site}#entry=${entry}`)
    await sees(page, "It did not happen: send it again")
    await look(page, "doubt")
    await page.getByLabel("result › receipt").fill("r77")
    await page.getByLabel("Note").fill("the bank has it")
    await press(page, "It happened: continue the job")
    await page.getByRole("link", { name: "lost", exact: true }).click()
    await page.locator("h1", { hasText: "Succeeded" }).waitFor()
    await page.locator(".call summary", { hasText: "Happened, according to Ada: the bank has it" }).click()
    await sees(page, "Result, as an operator gave it")
    expect(await page.locator(".took").innerText()).toBe("")
    await look(page, "vouched")
    await page.goto(`${site}#show=closed`)
    await page.locator(".row", { hasText: "Happened" }).click()
    await page.locator(".outcome", { hasText: "according to Ada: the bank has it" }).waitFor()
    const { stdout } = await inProcess(["inbox", "show", entry, "--log", file])
    expect([stdout, paid]).toEqual([expect.stringMatching(/504.*happened, by Ada.*the bank has it/s), []])
  })

  it("says who has stopped a job during a doubt, and keeps its error", async () => {
    const { entryOf, site, start } = await startShop({ 7: [504] })
    await start("lost", 7)
    await entryOf("lost")
    const page = await open(`${site}#session=lost`)
    await page.getByText("Stop this job").click()
    await press(page, "Stop it for good")
    await page.locator("h1", { hasText: "Stopped, with 1 inbox entry" }).waitFor()
    await sees(page, /by Ada, at .* GMT\+9/)
    await page.locator(".call summary").click()
    await look(page, "stopped")
    await page.locator(".call .body", { hasText: "504" }).waitFor()
    await page.getByRole("link", { name: "Decide in the inbox" }).click()
    await page.locator(".detail dd", { hasText: "504" }).first().waitFor()
  })

  it("shows the jobs behind an outage as trying, retries them all, and notices a missing runner", async () => {
    const busy = () => Array.from({ length: 99 }, () => 429)
    const statuses = { 1: busy(), 2: busy() }
    // The first job's pause outlasts the test, so only the button can make that job try again.
    const { entryOf, site, start, stopRunner } = await startShop(statuses, { 1: 600_000 })
    await Promise.all([start("first", 1), start("second", 2)])
    const [entry] = [await entryOf("first"), await entryOf("second")]
    const page = await open(`${site}#entry=${entry}`)
    await page.locator("h1", { hasText: "Keeps trying" }).waitFor()
    await sees(page, "2 jobs wait for pay")
    expect(await page.getByRole("button", { name: "End the job" }).isVisible()).toBe(false)
    await look(page, "outage")
    statuses[1].length = 0
    await press(page, "Try all 2 jobs again")
    await page.locator("h1", { hasText: /first.*Succeeded/ }).waitFor()
    await sees(page, "Earlier failures")
    await look(page, "continued")
    await stopRunner()
    await page.goto(`${site}#session=second`)
    await sees(page, /It was due at .*, but no process has run it since|Its runner does the rest/)
  })

  it("shows the failure of a job, and offers a retry only where it can work", async () => {
    const { site, start } = await startShop({ 3: [403] })
    await Promise.all([start("forbidden", 3), start("gives-up", 4)])
    const page = await open(`${site}#session=gives-up`)
    await sees(page, "This job cannot be retried: no call of it has failed.")
    await page.goto(`${site}#session=forbidden`)
    await sees(page, /pay: .*403/)
    await look(page, "failed")
    await page.waitForTimeout(2_000)
    await press(page, "Retry this job")
    await page.locator("h1", { hasText: "Succeeded" }).waitFor()
    await sees(page, /pay was tried again, after .*403/)
    await look(page, "retried")
    expect(await page.locator(".took").innerText()).toMatch(/^\d+ ms$/)
  })

  it("masks a field of the input that only a newer caller knows", async () => {
    const { run, site } = await startShop({})
    const input = Schema.Struct({ ...Input.fields, spareCard: Input.fields.card })
    const Newer = Program.make("Checkout", { input, failure: Schema.String, key: ({ order }) => order })
    const card = Redacted.make("card-of-bea")
    await run(Newer.start("newer", { order: 1, user: "Bea", card, spareCard: card }))
    const page = await open(`${site}#session=newer`)
    await sees(page, "spareCard")
    await sees(page, /^Bea$/)
    await look(page, "newer")
  })

  it("finds a queued job, says who has stopped it, and shows how a quick child has ended", async () => {
    const { entryOf, site, start } = await startShop({ 7: [504] })
    await start("lost", 7)
    await entryOf("lost")
    await start("ahead", 7)
    await Promise.all([start("queued", 7), start("hasty", 8)])
    const page = await open(`${site}#view=sessions&id=queued`)
    await page.getByRole("link", { name: "queued" }).click()
    await page.getByText("Stop this job").click()
    await press(page, "Stop it for good")
    await sees(page, /by Ada, at .* GMT\+9/)
    await page.goto(`${site}#session=lost`)
    await sees(page, "Last failed call")
    expect(await page.content()).not.toContain("pay: pay:")
    await page.goto(`${site}#session=hasty`)
    await page.locator("dd", { hasText: /gives-up\s*Failed/ }).waitFor()
    await look(page, "quick-child")
    await page.getByRole("link", { name: "gives-up", exact: true }).click()
    await page.locator("h1", { hasText: /gives-up.*Failed/ }).waitFor()
  })

  it("calls a job with an unreadable signal a job, and points to that signal", async () => {
    const { entryOf, log, run, site, start } = await startShop({})
    await start("ships", 1)
    await run(Signal.make("shipped", Schema.Int).send(log, "ships", 1, { id: "parcel" }))
    const page = await open(`${site}#entry=${await entryOf("ships")}`)
    await sees(page, "send a corrected signal")
    expect(await page.locator(".detail").innerText()).toContain(
      "This job could not continue. Its schema rejects a signal."
    )
    await look(page, "unreadable")
  })

  it("lists a signal with a misspelt name as text, and hides its value", async () => {
    const { log, run, site, start } = await startShop({})
    await start("ships", 1)
    await run(Signal.make("<b>shiped", Schema.String).send(log, "ships", "card-of-bea", { id: "parcel" }))
    const page = await open(`${site}#session=ships`)
    await page.locator("h1", { hasText: "Waits for a signal" }).waitFor()
    await sees(page, "Unread signals")
    await sees(page, "<b>shiped, with the id parcel")
    await look(page, "misspelt")
  })

  it("warns before the approval of a repeat, and of no other call", async () => {
    const { entryOf, paid, site, start } = await startShop({})
    for (const [id, order] of [
      ["pays", 5],
      ["asks-again", 5],
      ["asks-other", 6]
    ] as const)
      await start(id, order)
    const page = await open(`${site}#entry=${await entryOf("asks-again")}`)
    await sees(page, "This has happened before, so it will not run again.")
    await look(page, "repeat")
    await press(page, "Continue without running it")
    await page.goto(`${site}#entry=${await entryOf("asks-other")}`)
    await sees(page, "asks-other")
    await press(page, "Approve")
    await expect.poll(() => paid, { timeout: 20_000 }).toEqual([5, 6])
  })

  it("shows a parent, its child, a signal and a queue, and finds them by owner and by the reader's day", async () => {
    const { site, start } = await startShop({})
    await start("parent", 8)
    await start("queued", 8)
    const today = new Date().toLocaleDateString("sv-SE", { timeZone: "Asia/Tokyo" })
    const page = await open(`${site}#view=sessions&owner=bEA&from=${today}&state=child`)
    await page.locator(".row", { hasText: "Checkout" }).click()
    await sees(page, "<redacted>")
    await look(page, "parent")
    await page.getByRole("link", { name: "queued", exact: true }).click()
    await sees(page, "It waits for its key or a place, behind parent.")
    await look(page, "queued")
    await page.goto(`${site}#session=ships`)
    await sees(page, "It continues after the signal shipped")
    await page.getByRole("link", { name: "parent", exact: true }).waitFor()
  })
})
