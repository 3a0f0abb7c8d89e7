/**
 * The page of `npm run demo:chat` in Chromium.
 */
import { it, onTestFinished } from "vitest"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { launch } from "../../../trace/test/live/chromium.ts"
import { journey, serve, type Server } from "./chatJourney.ts"

const main = fileURLToPath(new URL("../../src/chat/main.ts", import.meta.url))

it("the page survives a reload, killed servers and a regeneration, and pays once", { timeout: 300_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "chat-page-"))
  const kills: Array<Server["kill"]> = []
  const browser = await launch()
  onTestFinished(async () => {
    await Promise.all([browser.close(), ...kills.map((kill) => kill())])
    rmSync(folder, { recursive: true })
  })
  const start = (port: string) => serve(["--conditions=@toolscope/source", main, folder, port], kills)
  await journey(await browser.newPage(), start, join(folder, "ledger.txt"))
})
