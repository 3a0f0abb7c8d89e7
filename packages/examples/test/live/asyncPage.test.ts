/**
 * The page of `npm run demo:chat` in Chromium, in front of a chat on Claude with an async tool.
 */
import { NodeHttpServer } from "@effect/platform-node"
import { createChats } from "@toolscope/ai-sdk/chat"
import * as Effect from "effect/Effect"
import { HttpEffect, HttpRouter, HttpServerResponse } from "effect/http"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import { readFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { build } from "rolldown"
import { expect, it, onTestFinished } from "vitest"
import { claude, marked } from "../../../ai-sdk/test/live/claude.ts"
import { launch } from "../../../trace/test/live/chromium.ts"

const inPage = (name: string) => join(import.meta.dirname, "../../src/chat/page", name)

const serve = async (chats: Awaited<ReturnType<typeof createChats>>): Promise<string> => {
  const transform = { define: { "process.env.NODE_ENV": '"production"' } }
  const input = inPage("main.tsx")
  const { output } = await build({ input, platform: "browser", transform, logLevel: "silent", write: false })
  const routes = Layer.mergeAll(
    HttpRouter.add("GET", "/", HttpServerResponse.html(readFileSync(inPage("index.html"), "utf8"))),
    HttpRouter.add("GET", "/style.css", HttpServerResponse.file(inPage("style.css"))),
    HttpRouter.add("GET", "/main.js", HttpServerResponse.text(output[0].code, { contentType: "text/javascript" })),
    HttpRouter.add("*", "/api/chat/*", HttpEffect.fromWebHandler(chats.fetch))
  )
  const server = createServer()
  const listening = NodeHttpServer.layer(() => server, { host: "127.0.0.1", port: 0, gracefulShutdownTimeout: 0 })
  const runtime = ManagedRuntime.make(Layer.provide(HttpRouter.serve(routes, { disableLogger: true }), listening))
  onTestFinished(() => runtime.dispose())
  await runtime.runPromise(Effect.void)
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`
}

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

    await page.goto(await serve(chats))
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
