/**
 * The chat page in Chromium, against a server that is killed. Set `SCREENSHOTS` to a folder to see each step.
 */
import { assert, it, onTestFinished } from "vitest"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { launch } from "../../../trace/test/live/chromium.ts"
import { explanation } from "../../src/chat/club.ts"

const main = fileURLToPath(new URL("../../src/chat/main.ts", import.meta.url))

const serve = async (folder: string, port: string) => {
  const server = spawn(process.execPath, ["--conditions=@toolscope/source", main, folder, port], {
    stdio: ["ignore", "pipe", "inherit"]
  })
  const ended = once(server, "exit")
  const kill = async () => {
    server.kill("SIGKILL")
    await ended
  }
  onTestFinished(kill)
  const url = await new Promise<URL>((resolve, reject) => {
    server.stdout.on("data", (line) => {
      const [found] = /http:\/\/[\d.]+:\d+/.exec(String(line)) ?? []
      if (found !== undefined) resolve(new URL(found))
    })
    server.on("exit", () => reject(new Error("the server has ended")))
  })
  return { kill, url }
}

it("the page survives a reload and a killed server, and an approved call runs once", { timeout: 300_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "chat-page-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [first, browser] = await Promise.all([serve(folder, "0"), launch()])
  onTestFinished(() => browser.close())
  const page = await browser.newPage({ viewport: { width: 720, height: 560 } })
  page.setDefaultTimeout(60_000)
  const shots = process.env["SCREENSHOTS"]
  const look = (name: string) =>
    shots === undefined ? undefined : page.screenshot({ path: join(shots, `${name}.png`) })
  const texts = (selector: string) => page.locator(selector).allTextContents()

  await page.goto(first.url.href)
  await page.getByLabel("Message").fill("Pay the <b>hall</b>")
  await page.getByText("Send").click()
  await page.getByText("One invoice").waitFor()
  await page.reload()
  await page.getByText("One invoice").waitFor()
  await first.kill()
  await page.getByText("Reconnecting").waitFor()
  await look("1-killed")

  const second = await serve(folder, first.url.port)
  await page.getByText("Waiting for you").waitFor()
  await look("2-approval")
  await second.kill()
  await serve(folder, first.url.port)
  await page.getByRole("button", { name: "Approve" }).click()
  await page.getByText("The hall is paid.").waitFor()
  await page.getByText("approved", { exact: true }).waitFor()
  await look("3-paid")

  assert.deepStrictEqual(await texts(".user"), ["Pay the <b>hall</b>"])
  assert.deepStrictEqual(await texts(".result"), ['pay: "paid 120 euros to the town hall"'])
  assert.deepStrictEqual(await texts(".text"), [explanation, "The hall is paid."])
  assert.strictEqual(readFileSync(join(folder, "ledger.txt"), "utf8"), "120 to the town hall\n")
  const shown = await texts("main > div")
  await page.reload()
  await page.getByText("The hall is paid.").waitFor()
  assert.lengthOf(await texts("main > div"), shown.length)

  // a message that the agent has not read yet is shown, and what the person types meanwhile stays
  await page.getByLabel("Message").fill("Pay again")
  await page.keyboard.press("Enter")
  await page.locator(".text").nth(2).waitFor()
  const sent = Promise.withResolvers<void>()
  await page.route("**/messages", (route) => sent.promise.then(() => route.continue()))
  await page.getByLabel("Message").fill("No, wait")
  await page.keyboard.press("Enter")
  await page.keyboard.type("Sorry")
  assert.deepStrictEqual(await texts("#unread .user"), ["No, wait"])
  await look("4-unread")
  sent.resolve()
  await page.locator("main").getByText("No, wait").waitFor()
  assert.deepStrictEqual([await texts("#unread .user"), await page.getByLabel("Message").inputValue()], [[], "Sorry"])

  await page.goto(`${first.url.href}#another`)
  await page.getByText("The hall is paid.").waitFor({ state: "detached" })
})
