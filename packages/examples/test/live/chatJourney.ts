/**
 * A user's way through the chat page in Chromium, while its server is killed twice. Set `SCREENSHOTS` to a folder to see each step.
 */
import assert from "node:assert/strict"
import { spawn, type SpawnOptions } from "node:child_process"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import type { Page } from "playwright-core"
import { explanation } from "../../src/chat/model.ts"

export interface Server {
  readonly url: URL
  readonly kill: () => Promise<void>
  /** Sends SIGTERM, and waits for the exit. */
  readonly stop: () => Promise<void>
}

/** Starts Node, and waits until it prints its address. The caller must call every function in `kills`. */
export const serve = async (
  args: ReadonlyArray<string>,
  kills: Array<Server["kill"]>,
  options: SpawnOptions = {}
): Promise<Server> => {
  const server = spawn(process.execPath, args, { ...options, stdio: ["ignore", "pipe", "inherit"] })
  const ended = once(server, "exit")
  const kill = async () => {
    server.kill("SIGKILL")
    await ended
  }
  kills.push(kill)
  const url = await new Promise<URL>((resolve, reject) => {
    server.stdout.on("data", (line) => {
      const [found] = /http:\/\/[\d.]+:\d+/.exec(String(line)) ?? []
      if (found !== undefined) resolve(new URL(found))
    })
    server.on("exit", () => reject(new Error("the server has ended")))
  })
  const stop = async () => {
    server.kill("SIGTERM")
    await ended
  }
  return { kill, stop, url }
}

/** Returns the server that runs at the end. */
export const journey = async (
  page: Page,
  start: (port: string) => Promise<Server>,
  ledger: string
): Promise<Server> => {
  page.setDefaultTimeout(60_000)
  await page.setViewportSize({ width: 720, height: 720 })
  const shots = process.env["SCREENSHOTS"]
  const look = (name: string) =>
    shots === undefined ? undefined : page.screenshot({ path: join(shots, `${name}.png`) })
  const texts = (selector: string) => page.locator(selector).allTextContents()
  const click = (name: string) => page.getByRole("button", { name }).click()
  const first = await start("0")
  const { href, port } = first.url

  await page.goto(href)
  await page.getByLabel("Message").fill("Pay the <b>hall</b>")
  await click("Send")
  await page.locator("main:has(.output-available):has(.input-available)").waitFor()
  await look("1-parallel")

  await page.getByText("One invoice").waitFor()
  await page.reload()
  await page.getByText("One invoice is open: the town").waitFor()
  await first.kill()
  await page.getByText("Reconnecting").waitFor()
  await look("2-killed")

  const second = await start(port)
  await page.getByText("waiting for you").waitFor()
  await page.getByRole("button", { name: "Regenerate" }).waitFor()
  await look("3-approval")
  await second.kill()
  const third = await start(port)
  await click("Approve")
  await page.getByText("The hall is paid.").waitFor()
  await page.getByRole("button", { name: "Regenerate" }).waitFor()
  await look("4-paid")
  assert.deepEqual(await texts(".user"), ["Pay the <b>hall</b>"])
  assert.deepEqual(await texts(".assistant"), ["Let me look.", explanation, "The hall is paid."])
  assert.deepEqual(await texts(".call header"), ["invoicesdone", "balancedone", "paydone"])

  const shown = await texts("main > *")
  await page.reload()
  await page.getByText("The hall is paid.").waitFor()
  assert.deepEqual(await texts("main > *"), shown)

  // the script of the model pays again, and even an approval must not let that through
  await page.getByLabel("Message").fill("Pay anyway")
  await click("Send")
  await page.getByText("waiting for you").waitFor()
  await click("Deny")
  await page.getByText("I have made no payment.").waitFor()
  await look("5-denied")
  page.once("dialog", (dialog) => void dialog.accept())
  await click("Regenerate")
  await click("Approve")
  await page.getByText("The hall was paid before").waitFor()
  await look("6-regenerated")
  assert.deepEqual(await texts(".call.repeat header"), ["paynot run again"])
  assert.match(readFileSync(ledger, "utf8"), /^120 to the town hall, key [\da-f-]{36}\n$/)

  await page.goto(`${href}#another`)
  await page.getByText("Let me look.").first().waitFor({ state: "detached" })
  return third
}
