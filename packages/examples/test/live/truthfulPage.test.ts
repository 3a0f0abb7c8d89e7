/**
 * The chat page in Chromium shows what the server has done. Set `SCREENSHOTS` to a folder to see each screen.
 */
import type { Browser } from "playwright-core"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { launch } from "../../../trace/test/live/chromium.ts"
import { openTab, serveClub, states, viewports } from "./tabs.ts"

let browser: Browser
beforeAll(async () => void (browser = await launch()), 120_000)
afterAll(() => browser.close())

describe.each(viewports)("at a width of $width", { timeout: 120_000 }, (viewport) => {
  const open = async () => {
    const { bank, url } = await serveClub()
    return { ...(await openTab(browser, url, viewport)), paid: bank.paid }
  }

  it("shows a withdrawn approval, follows the reply, and asks before it removes a receipt", async () => {
    const { button, look, page, paid, say, shows } = await open()
    await say("Pay the hall")
    await button("Approve").waitFor()
    await say("hello")
    await shows(states, ["done", "done", "withdrawn"])
    await shows("button", ["Send", "Regenerate"])
    await look("withdrawn")
    await page.reload()
    await shows(states, ["done", "done", "withdrawn"])

    await page.getByText("Pay the hall", { exact: true }).scrollIntoViewIfNeeded()
    await say("Pay now")
    await shows("button", ["Approve", "Deny", "Send", "Regenerate"])
    for (const name of ["Approve", "Regenerate"]) {
      const box = await button(name).boundingBox()
      expect(box?.y).toBeGreaterThan(0)
      expect(box?.y).toBeLessThan(viewport.height - 30)
    }
    await look("followed")
    await button("Approve").click()
    await page.getByText("The hall is paid.").waitFor()

    const questions: Array<string> = []
    page.once("dialog", (dialog) => void (questions.push(dialog.message()), dialog.dismiss()))
    await button("Regenerate").click()
    await expect.poll(() => questions).toEqual([expect.stringMatching(/does not undo.*pay: "receipt 1"/s)])
    await page.getByText("receipt 1").waitFor()
    expect(paid).toEqual([120])
  })

  it("marks messages as not sent and an approval as not confirmed while offline, and then sends each once", async () => {
    const { button, look, page, paid, say, shows } = await open()
    await button("Send").waitFor()
    await page.context().setOffline(true)
    await say("hello")
    await say("Pay the hall")
    await shows(".user small", ["not sent", "not sent"])
    // the marks appear after a delay
    await page.waitForFunction("document.getAnimations().length === 0")
    await look("unsent-messages")
    await page.context().setOffline(false)
    await shows("button", ["Approve", "Deny", "Send", "Regenerate"])
    await shows(".user", ["hello", "Pay the hall"])

    await page.context().setOffline(true)
    await button("Approve").click()
    await shows(states, ["done", "done", "not confirmed"])
    await look("unsent-approval")
    await page.context().setOffline(false)
    await page.getByText("The hall is paid.").waitFor()
    await page.reload()
    await shows(".user", ["hello", "Pay the hall"])
    expect(paid).toEqual([120])
  })

  it("shows a stopped call as cancelled after a reload behind a queued message", async () => {
    const { button, look, page, say, shows } = await open()
    await say("Search the archive")
    await shows(states, ["done", "running"])
    await say("hello")
    await shows(".user", ["Search the archive", "hello"])
    await page.reload()
    await button("Stop").click()
    await shows(states, ["done", "cancelled"])
    await shows("button", ["Send", "Regenerate"])
    await look("stopped")
  })
})
