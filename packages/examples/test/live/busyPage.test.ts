/**
 * The chat page in Chromium, when the response to one message ends during the response to the next.
 */
import { expect, it, onTestFinished } from "vitest"
import { once } from "node:events"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { build } from "rolldown"
import { launch } from "../../../trace/test/live/chromium.ts"

const say = (response: ServerResponse, delta: string) => {
  for (const type of ["text-start", "text-delta", "text-end"])
    response.write(`data: ${JSON.stringify({ type, id: delta, ...(type === "text-delta" && { delta }) })}\n\n`)
}

it("offers Stop until the last response has ended", { timeout: 120_000 }, async () => {
  const responses: Array<ServerResponse> = []
  const server = createServer(({ method, url }, response) => {
    if (method === "POST") say(response, `Answer ${responses.push(response)}`)
    else if (url === "/") response.setHeader("content-type", "text/html").end('<div id="root"></div>')
    else if (url!.endsWith("/messages")) response.end("[]")
    else response.writeHead(204).end()
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  const browser = await launch()
  onTestFinished(async () => {
    await browser.close()
    server.close()
  })
  const { output } = await build({
    input: join(import.meta.dirname, "../../src/chat/page/main.tsx"),
    platform: "browser",
    transform: { define: { "process.env.NODE_ENV": '"production"' } },
    logLevel: "silent",
    write: false
  })
  const page = await browser.newPage()
  await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  await page.addScriptTag({ type: "module", content: output[0].code })
  for (const number of [1, 2]) {
    await page.getByLabel("Message").fill("Go")
    await page.getByRole("button", { name: "Send" }).click()
    await page.getByText(`Answer ${number}`).waitFor()
  }

  say(responses[0]!, "The first has ended.")
  responses[0]!.end()
  await page.getByText("The first has ended.").waitFor()
  // the page must not change, so there is nothing to wait for
  await page.waitForTimeout(300)
  expect(await page.getByRole("button").allTextContents()).toEqual(["Send", "Stop"])
  responses[1]!.end()
  await page.getByRole("button", { name: "Regenerate" }).waitFor()
})
