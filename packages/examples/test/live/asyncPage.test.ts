/**
 * The page of `npm run demo:chat` in Chromium, in front of a chat on Claude with an async tool.
 */
import { createChats } from "@toolscope/ai-sdk/chat"
import { join } from "node:path"
import { expect, it } from "vitest"
import { claude, marked } from "../../../ai-sdk/test/live/claude.ts"
import { launch } from "../../../trace/test/live/chromium.ts"
import { servePage } from "./servePage.ts"

it(
  "shows a slow call as running, answers a second message, and then shows the result",
  { timeout: 120_000 },
  async () => {
    const audited = Promise.withResolvers<string>()
    const { faults, model, wait } = claude([
      [["audit"]],
      "The audit is running.",
      "We have 940 euros.",
      "The books are in order."
    ])
    const tools = { audit: marked(() => audited.promise), wait }
    await using chats = await createChats({
      model,
      tools,
      contracts: { audit: "readOnly" },
      log: ":memory:",
      user: () => ({ id: "ada" })
    })
    await using browser = await launch()
    const page = await browser.newPage()
    const shots = process.env["SCREENSHOTS"]
    const say = async (text: string, answer: string) => {
      await page.getByLabel("Message").fill(text)
      await page.getByRole("button", { name: "Send" }).click()
      await page.getByText(answer).waitFor()
    }
    const shown = () => page.locator("main > p, .call header span, .call .result").allTextContents()

    await page.goto(await servePage(chats))
    await say("Audit the books", "The audit is running.")
    await say("What is our balance?", "We have 940 euros.")
    const talk = ["The audit is running.", "What is our balance?", "We have 940 euros."]
    expect(await shown()).toEqual(["Audit the books", "running", ...talk])
    if (shots !== undefined) await page.screenshot({ path: join(shots, "running.png") })

    audited.resolve("no findings")
    const whole = ["Audit the books", "done", "no findings", ...talk, "The books are in order."]
    await expect.poll(shown, { timeout: 20_000 }).toEqual(whole)
    if (shots !== undefined) await page.screenshot({ path: join(shots, "ended.png") })
    await page.reload()
    await expect.poll(shown, { timeout: 20_000 }).toEqual(whole)
    expect(faults).toEqual([])
  }
)
