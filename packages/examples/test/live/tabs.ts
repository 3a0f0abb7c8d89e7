/** A club's chat on one or two instances, and tabs of its page in Chromium. Set `SCREENSHOTS` to a folder to see each screen. */
import { createChats } from "@toolscope/ai-sdk/chat"
import { tool } from "ai"
import { join } from "node:path"
import type { Browser } from "playwright-core"
import { expect, onTestFinished } from "vitest"
import * as z from "zod"
import { asking } from "../../../ai-sdk/test/live/chats.ts"
import { search } from "../../src/chat/club.ts"
import { modelOf } from "../../src/chat/model.ts"
import { servePage } from "./servePage.ts"

export const viewports = [
  { width: 1280, height: 600 },
  { width: 390, height: 660 }
]

export const states = ".call header span"

const patiently = { timeout: 20_000 }

/** A payment ends once `bank.answers` has. `timeout` limits each call. */
export const serveClub = async (
  log = ":memory:",
  bank = { paid: [] as Array<number>, answers: Promise.resolve() },
  timeout?: number
) => {
  const chats = await createChats({
    model: modelOf(null),
    tools: {
      invoices: tool({ inputSchema: z.object({}), execute: () => [{ invoice: "H-7" }] }),
      balance: tool({ inputSchema: z.object({}), execute: () => ({ euros: 940 }) }),
      pay: tool({
        inputSchema: z.object({ invoice: z.string(), to: z.string(), euros: z.number() }),
        ...asking(),
        execute: ({ euros }) => bank.answers.then(() => `receipt ${bank.paid.push(euros)}`)
      }),
      search
    },
    contracts: { invoices: "readOnly", balance: "readOnly", search: "readOnly" },
    ...(timeout !== undefined && { fanout: { timeout } }),
    log,
    user: () => ({ id: "ada" })
  })
  onTestFinished(chats.close)
  return { bank, url: await servePage(chats) }
}

export const openTab = async (browser: Browser, url: string, viewport: (typeof viewports)[number]) => {
  const page = await browser.newPage({ viewport })
  onTestFinished(() => page.close())
  page.setDefaultTimeout(patiently.timeout)
  await page.goto(url)
  const button = (name: string) => page.getByRole("button", { name })
  await button("Send").waitFor()
  const shots = process.env["SCREENSHOTS"]
  return {
    button,
    page,
    say: async (text: string) => {
      await page.getByLabel("Message").fill(text)
      await button("Send").click()
    },
    shows: (selector: string, texts: ReadonlyArray<unknown>) =>
      expect.poll(() => page.locator(selector).allTextContents(), patiently).toEqual(texts),
    look: async (name: string) =>
      shots === undefined ? undefined : page.screenshot({ path: join(shots, `${name}-${viewport.width}.png`) })
  }
}
