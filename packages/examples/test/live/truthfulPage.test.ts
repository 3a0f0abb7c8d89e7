/**
 * The chat page in Chromium shows what the server has done. Set `SCREENSHOTS` to a folder to see each screen.
 */
import { createChats } from "@toolscope/ai-sdk/chat"
import { tool } from "ai"
import { join } from "node:path"
import type { Browser } from "playwright-core"
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest"
import * as z from "zod"
import { asking } from "../../../ai-sdk/test/live/chats.ts"
import { launch } from "../../../trace/test/live/chromium.ts"
import { search } from "../../src/chat/club.ts"
import { modelOf } from "../../src/chat/model.ts"
import { servePage } from "./servePage.ts"

let browser: Browser
beforeAll(async () => void (browser = await launch()), 120_000)
afterAll(() => browser.close())

const patiently = { timeout: 20_000 }

describe.each([
  { width: 1280, height: 600 },
  { width: 390, height: 660 }
])("at a width of $width", { timeout: 120_000 }, (viewport) => {
  const open = async () => {
    const paid: Array<number> = []
    const chats = await createChats({
      model: modelOf(null),
      tools: {
        invoices: tool({ inputSchema: z.object({}), execute: () => [{ invoice: "H-7" }] }),
        balance: tool({ inputSchema: z.object({}), execute: () => ({ euros: 940 }) }),
        pay: tool({
          inputSchema: z.object({ invoice: z.string(), to: z.string(), euros: z.number() }),
          ...asking(),
          execute: ({ euros }) => `receipt ${paid.push(euros)}`
        }),
        search
      },
      contracts: { invoices: "readOnly", balance: "readOnly", search: "readOnly" },
      log: ":memory:",
      user: () => ({ id: "ada" })
    })
    onTestFinished(chats.close)
    const url = await servePage(chats)
    const page = await browser.newPage({ viewport })
    onTestFinished(() => page.close())
    page.setDefaultTimeout(patiently.timeout)
    await page.goto(url)
    const button = (name: string) => page.getByRole("button", { name })
    const shots = process.env["SCREENSHOTS"]
    return {
      button,
      page,
      paid,
      say: async (text: string) => {
        await page.getByLabel("Message").fill(text)
        await button("Send").click()
      },
      shows: (selector: string, texts: ReadonlyArray<string>) =>
        expect.poll(() => page.locator(selector).allTextContents(), patiently).toEqual(texts),
      look: async (name: string) =>
        shots === undefined ? undefined : page.screenshot({ path: join(shots, `${name}-${viewport.width}.png`) })
    }
  }
  const states = ".call header span"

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
    expect(questions).toEqual([expect.stringMatching(/does not undo.*pay: "receipt 1"/s)])
    await page.getByText("receipt 1").waitFor()
    expect(paid).toEqual([120])
  })

  it("marks messages and an approval as not sent while offline, and then sends each once", async () => {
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
    await shows(states, ["done", "done", "not sent"])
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
