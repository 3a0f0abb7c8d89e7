/**
 * The page of `npm run demo:chat` in Chromium.
 */
import { expect, it, onTestFinished } from "vitest"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { launch } from "../../../trace/test/live/chromium.ts"
import { journey, serve, type Server } from "./chatJourney.ts"

const main = fileURLToPath(new URL("../../src/chat/main.ts", import.meta.url))

const setUp = async () => {
  const folder = mkdtempSync(join(tmpdir(), "chat-page-"))
  const kills: Array<Server["kill"]> = []
  const browser = await launch()
  onTestFinished(async () => {
    await Promise.all([browser.close(), ...kills.map((kill) => kill())])
    rmSync(folder, { recursive: true })
  })
  const start = (port: string) => serve(["--conditions=@toolscope/source", main, folder, port], kills)
  return { folder, page: await browser.newPage(), start }
}

it("the page survives a reload, killed servers and a regeneration, and pays once", { timeout: 300_000 }, async () => {
  const { folder, page, start } = await setUp()
  await journey(page, start, join(folder, "ledger.txt"))
})

it("a user skips a stuck search, and the answer arrives", { timeout: 300_000 }, async () => {
  const { page, start } = await setUp()
  const shots = process.env["SCREENSHOTS"]
  await page.goto((await start("0")).url.href)
  await page.getByLabel("Message").fill("Search the archive")
  await page.getByRole("button", { name: "Send" }).click()
  await page.locator(".output-available").waitFor()
  if (shots !== undefined) await page.screenshot({ path: join(shots, "stuck.png") })
  await page.getByRole("button", { name: "Skip" }).click()
  await page.getByText("120 euros for the town hall.").waitFor()
  expect(await page.locator(".call header span").allTextContents()).toEqual(["done", "cancelled"])
  if (shots !== undefined) await page.screenshot({ path: join(shots, "skipped.png") })
})
