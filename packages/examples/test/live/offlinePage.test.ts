/** The chat page loses nothing while its server cannot be reached, and two tabs on two instances agree. */
import type { Browser, Page } from "playwright-core"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { startPostgres } from "../../../durable/test/postgres.ts"
import { launch } from "../../../trace/test/live/chromium.ts"
import { openTab, serveClub, states, viewports } from "./tabs.ts"

let browser: Browser
beforeAll(async () => void (browser = await launch()), 120_000)
afterAll(() => browser.close())
const postgres = await startPostgres()
afterAll(() => postgres[Symbol.asyncDispose]())

const script = expect.stringContaining("I only follow a script")

/** Puts a proxy in front of the page's requests. It answers 502 while it is down, and may be slow. */
const addProxy = async (page: Page) => {
  const proxy = { isDown: false, millis: 0 }
  await page.route("**/api/**", async (route) => {
    await new Promise((resolve) => setTimeout(resolve, proxy.millis))
    await (proxy.isDown ? route.fulfill({ status: 502, body: "Bad Gateway" }) : route.continue()).catch(() => {})
  })
  return proxy
}

describe.each(viewports)("at a width of $width", { timeout: 120_000 }, (viewport) => {
  const openTwo = async () => {
    const log = postgres.newDatabase()
    const first = await serveClub(log)
    const second = await serveClub(log, first.bank)
    return {
      a: await openTab(browser, first.url, viewport),
      b: await openTab(browser, second.url, viewport),
      bank: first.bank
    }
  }
  const openWithApproval = async () => {
    const { bank, url } = await serveClub()
    const tab = await openTab(browser, url, viewport)
    const proxy = await addProxy(tab.page)
    await tab.say("Pay the hall")
    await tab.shows("button", ["Approve", "Deny", "Send", "Regenerate"])
    return { ...tab, bank, proxy, url }
  }

  it("a second tab follows an approval and its payment", async () => {
    const { a, b, bank } = await openTwo()
    const answered = Promise.withResolvers<void>()
    bank.answers = answered.promise
    await a.say("Pay the hall")
    await b.button("Approve").waitFor()
    await a.button("Approve").click()
    for (const tab of [a, b]) await tab.shows(states, ["done", "done", "running"])
    await b.look("paying")
    answered.resolve()
    for (const tab of [a, b]) await tab.page.getByText("The hall is paid.").waitFor()
    await b.shows("button", ["Send", "Regenerate"])
    expect(bank.paid).toEqual([120])
  })

  it("a tab that has fallen behind regenerates nothing", async () => {
    const { a, b, bank } = await openTwo()
    await a.say("Hello")
    await b.shows("main > p", ["Hello", script])
    await b.shows("button", ["Send", "Regenerate"])
    const [hello] = await b.page.evaluate<Array<object>>(
      "fetch('/api/chat/club/messages').then((response) => response.json())"
    )
    // a hidden tab does not look for news
    await b.page.evaluate("Object.defineProperty(document, 'hidden', { value: true })")
    await b.page.waitForTimeout(500)
    await a.say("Pay the hall")
    await a.button("Approve").click()
    await a.page.getByText("The hall is paid.").waitFor()
    await b.button("Regenerate").click()
    await b.shows("[role=status]", ["The chat has gone on, so nothing was regenerated."])
    await b.look("behind")

    // any other page on `useChat` sends this
    const data = { id: "club", messages: [hello], trigger: "regenerate-message" }
    expect((await b.page.request.post(new URL("/api/chat", b.page.url()).href, { data })).status()).toBe(409)
    await a.page.reload()
    for (const tab of [a, b]) await tab.page.getByText("receipt 1").waitFor()
    expect(bank.paid).toEqual([120])
  })

  it("a Stop takes back an approval that has not gone out, and a double click on it regenerates nothing", async () => {
    const { bank, button, look, page, proxy, shows } = await openWithApproval()
    proxy.isDown = true
    await button("Approve").click()
    await shows(states, ["done", "done", "not confirmed"])
    await button("Stop").click()
    await shows("[role=status]", ["Reconnecting… Your Stop is not sent yet."])
    await look("unsent-stop")
    await shows(states, ["done", "done", "not confirmed"])
    proxy.isDown = false
    await shows(states, ["done", "done", "withdrawn"])
    await shows("button", ["Send", "Regenerate"])
    await button("Regenerate").dispatchEvent("click", { detail: 2 })
    await page.waitForTimeout(500)
    await shows(states, ["done", "done", "withdrawn"])
    expect(bank.paid).toEqual([])
  })

  it("a Stop takes back an unsent approval after a visit to another chat", async () => {
    const { bank, button, page, proxy, shows } = await openWithApproval()
    proxy.isDown = true
    await button("Approve").click()
    await shows(states, ["done", "done", "not confirmed"])
    for (const chat of ["other", "club"]) {
      await page.evaluate(`location.hash = "${chat}"`)
      await page.waitForTimeout(300)
      await shows("[role=status]", ["Reconnecting…"])
    }
    await button("Stop").click()
    // the approval, if anything still sends it, arrives first
    await page.route("**/stop?*", (route) => page.waitForTimeout(2_000).then(() => route.continue()))
    proxy.isDown = false
    await shows(states, ["done", "done", "withdrawn"])
    expect(bank.paid).toEqual([])
  })

  it("regenerates nothing if another tab has paid while the warning was open", async () => {
    const { a, b, bank } = await openTwo()
    await a.say("Pay the hall")
    await b.shows("button", ["Approve", "Deny", "Send", "Regenerate"])
    const warning = b.page.waitForEvent("dialog")
    const pressed = b.button("Regenerate").click()
    await warning
    await a.button("Approve").click()
    await a.page.getByText("The hall is paid.").waitFor()
    await (await warning).accept()
    await pressed
    await b.shows("[role=status]", ["The chat has gone on, so nothing was regenerated."])
    await a.page.reload()
    for (const tab of [a, b]) await tab.page.getByText("receipt 1").waitFor()
    expect(bank.paid).toEqual([120])
  })

  it("keeps messages and a later approval across a reload, and shows the answers in order", async () => {
    const { bank, button, look, page, proxy, say, shows } = await openWithApproval()
    proxy.isDown = true
    await say("hello")
    await shows(".user small", ["not sent"])
    await button("Approve").click()
    await shows(states, ["done", "done", "not confirmed"])
    await page.reload()
    await shows(".user", ["hellonot sent"])
    await look("reloaded-offline")
    proxy.isDown = false
    await shows(states, ["done", "done", "done"])
    await shows("button", ["Send", "Regenerate"])
    const shown = await page.locator("main > *").allTextContents()
    expect([shown.at(-2), shown.at(-1), bank.paid]).toEqual(["hello", script, [120]])
  })

  it("reconnects through a slow proxy, and ends the cards that a message in the outage has interrupted", async () => {
    const { bank, url } = await serveClub()
    const { page, say, shows } = await openTab(browser, url, viewport)
    const proxy = await addProxy(page)
    await say("Search the archive")
    await shows(states, ["done", "running"])
    proxy.isDown = true
    // ends the open response, as a lost connection does
    await page.evaluate("window.stop()")
    await say("hello")
    await shows("[role=status]", ["Reconnecting…"])
    await fetch(new URL("/api/chat/club/stop", url), { method: "POST" })
    Object.assign(proxy, { isDown: false, millis: 1_300 })
    await shows(states, ["done", "cancelled"])
    await shows("main > p", ["Search the archive", "Let me search.", "hello", script])
    await shows("[role=status]", [""])
    expect(bank.paid).toEqual([])
  })
})
