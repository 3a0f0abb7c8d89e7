/**
 * `useChat` in Chromium, on a route with two instances that take turns. The mail service counts what it gets.
 */
import { expect, it, onTestFinished } from "vitest"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { build } from "rolldown"
import { launch } from "../../../trace/test/live/chromium.ts"
import { serve, type Server } from "../../../examples/test/live/chatJourney.ts"

const here = (name: string) => join(import.meta.dirname, "repeat", name)

it("the user allows one repeat of a lost mail, and that yes does nothing again", { timeout: 300_000 }, async () => {
  let mails = 0
  const service = createServer((_, response) => (++mails === 1 ? response.destroy() : response.end("sent")))
  await once(service.listen(0, "127.0.0.1"), "listening")
  const folder = mkdtempSync(join(tmpdir(), "repeat-page-"))
  const kills: Array<Server["kill"]> = []
  const browser = await launch()
  onTestFinished(async () => {
    service.close()
    await Promise.all([browser.close(), ...kills.map((kill) => kill())])
    rmSync(folder, { recursive: true })
  })
  const mailUrl = `http://127.0.0.1:${(service.address() as AddressInfo).port}`
  const args = ["--conditions=@toolscope/source", here("route.ts"), join(folder, "log.db"), mailUrl]
  const instances = [await serve(args, kills), await serve(args, kills)]
  const transform = { define: { "process.env.NODE_ENV": '"production"' } }
  const bundle = await build({
    input: here("page.js"),
    platform: "browser",
    transform,
    logLevel: "silent",
    write: false
  })

  const page = await browser.newPage()
  const sent: Array<string> = []
  await page.route("**/", (route) => route.fulfill({ contentType: "text/html", body: '<div id="root"></div>' }))
  await page.route("**/api/chat", async (route) => {
    const { url } = instances[sent.push(route.request().postData()!) % 2]!
    await route.fulfill({ response: await route.fetch({ url: `${url.href}api/chat` }) })
  })
  await page.goto(instances[0]!.url.href)
  await page.addScriptTag({ type: "module", content: bundle.output[0].code })

  await page.getByRole("button", { name: "Send" }).click()
  await page.getByText("output-error").waitFor()
  await page.getByRole("button", { name: "Send" }).click()
  expect(await page.getByRole("alert").textContent()).toMatch(/^An equal call of .* may have happened/)
  const shots = process.env["SCREENSHOTS"]
  if (shots !== undefined) await page.screenshot({ path: join(shots, "repeat.png") })
  expect(mails).toBe(1)
  await page.getByRole("button", { name: "Allow" }).click()
  await page.getByText("output-available").waitFor()
  expect(mails).toBe(2)

  for (const { url } of instances)
    expect(await (await fetch(`${url.href}api/chat`, { method: "POST", body: sent.at(-1)! })).text()).toContain(
      "finish"
    )
  expect(mails).toBe(2)
})
