/** The Stop of the chat page gets through, ends only the reply that it was meant for, and hides no payment. */
import type { Browser } from "playwright-core"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { launch } from "../../../trace/test/live/chromium.ts"
import { openTab, serveClub, states, viewports } from "./tabs.ts"

let browser: Browser
beforeAll(async () => void (browser = await launch()), 120_000)
afterAll(() => browser.close())

describe("the chat page", { timeout: 120_000 }, () => {
  const viewport = viewports[1]!
  const open = async () => {
    const club = await serveClub()
    return { ...club, ...(await openTab(browser, club.url, viewport)) }
  }

  it.each(["Stop", "Skip"])("lets %s through while seven more messages wait", async (name) => {
    const { button, look, page, say, shows } = await open()
    await say("Search the archive")
    await shows(states, ["done", "running"])
    const more = ["one", "two", "three", "four", "five", "six", "seven"]
    for (const text of more) await say(text)
    // no message is marked as not sent, although the search still runs
    await shows(".user", ["Search the archive", ...more])
    await shows(states, ["done", "running"])
    await button(name).click()
    await shows(states, ["done", "cancelled"])
    if (name === "Skip") await page.getByText("I only follow a script").waitFor()
    await shows("button", ["Send", "Regenerate"])
    await shows(".user", ["Search the archive", ...more])
    await look(`waiting-${name}`)
  })

  it("calls an approval whose response was lost not confirmed, also after a Stop", async () => {
    const { bank, button, look, page, say, shows } = await open()
    await say("Pay the hall")
    await shows("button", ["Approve", "Deny", "Send", "Regenerate"])
    await page.route("**/api/**", async (route) => {
      if (route.request().url().endsWith("/api/chat")) await route.fetch().catch(() => {})
      await route.abort().catch(() => {})
    })
    await button("Approve").click()
    await expect.poll(() => bank.paid, { timeout: 20_000 }).toEqual([120])
    await shows(states, ["done", "done", "not confirmed"])
    await button("Stop").click()
    await shows("[role=status]", ["Reconnecting… Your Stop is not sent yet."])
    await shows(states, ["done", "done", "not confirmed"])
    await look("not-confirmed")
    await page.unrouteAll({ behavior: "wait" })
    await shows(states, ["done", "done", "done"])
    expect(bank.paid).toEqual([120])
  })

  it("spares the later payment of another device when a Stop from an outage arrives", async () => {
    const { bank, button, look, page, say, shows, url } = await open()
    const answered = Promise.withResolvers<void>()
    bank.answers = answered.promise
    await say("Search the archive")
    await shows(states, ["done", "running"])
    await page.context().setOffline(true)
    await button("Stop").click()

    const other = await openTab(browser, url, viewport)
    await other.button("Skip").click()
    await other.shows("button", ["Send", "Regenerate"])
    await other.say("Pay the hall")
    await other.button("Approve").click()
    await other.shows(states, ["done", "cancelled", "done", "done", "running"])
    await page.context().setOffline(false)
    await shows("[role=status]", ["the chat has gone on to another reply, so nothing was stopped"])
    answered.resolve()
    await page.getByText("The hall is paid.").waitFor()
    await look("late-stop")
    expect(bank.paid).toEqual([120])
  })

  it("regenerates nothing at a second Enter on Stop", async () => {
    const { button, page, say, shows } = await open()
    await say("Search the archive")
    await shows(states, ["done", "running"])
    await button("Stop").press("Enter")
    await shows("button", ["Send", "Regenerate"])
    expect(await page.evaluate("document.activeElement.tagName")).not.toBe("BUTTON")
  })

  it("asks before a tab with an unsent message is closed, and before no other", async () => {
    const { page, say, shows } = await open()
    const asksBeforeClosing = () => page.evaluate("!dispatchEvent(new Event('beforeunload', { cancelable: true }))")
    expect(await asksBeforeClosing()).toBe(false)
    await page.context().setOffline(true)
    await say("hello")
    await shows(".user small", ["not sent"])
    const dialog = page.waitForEvent("dialog")
    await page.evaluate("setTimeout(() => location.reload())")
    expect((await dialog).type()).toBe("beforeunload")
    await (await dialog).dismiss()
  })

  it("says that a name is too long", async () => {
    const { look, page, shows, url } = await open()
    await page.goto(`${url}#${"a".repeat(101)}`)
    await shows("[role=alert]", ["the id of a chat has at most 100 characters, got 101"])
    await look("long-name")
  })

  it("says that a call has timed out", async () => {
    const { url } = await serveClub(undefined, undefined, 2_000)
    const { look, say, shows } = await openTab(browser, url, viewport)
    await say("Search the archive")
    await shows(".output-error .result", ["The call took too long, and was stopped."])
    await look("timeout")
  })
})
