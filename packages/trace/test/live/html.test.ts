/**
 * The page in a real browser: with scripts and without, by keyboard, and with hostile text.
 */
import { afterAll, assert, beforeAll, describe, it } from "@effect/vitest"
import { Html, Svg, Trace } from "@toolscope/trace"
import axe from "axe-core"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import type { Browser, BrowserContextOptions, Page } from "playwright-core"
import { hostile, mail, many, planner, trip } from "../runs.ts"
import { launch } from "./chromium.ts"

let browser: Browser
let folder: string
// the first run on a machine installs Chromium
beforeAll(async () => {
  browser = await launch()
  folder = mkdtempSync(join(tmpdir(), "toolscope-trace-"))
}, 900_000)
afterAll(async () => {
  await browser.close()
  rmSync(folder, { recursive: true, force: true })
})

/** Opens a document, and notes everything that it complains about or loads. */
const open = async (name: string, text: string, options: BrowserContextOptions = {}) => {
  const file = join(folder, name)
  writeFileSync(file, text)
  const page = await browser.newPage({ viewport: { width: 1000, height: 800 }, ...options })
  const url = pathToFileURL(file).href
  const trouble: Array<string> = []
  page.on("console", (message) => trouble.push(message.text()))
  page.on("pageerror", (error) => trouble.push(error.message))
  page.on("dialog", (dialog) => {
    trouble.push(`dialog ${dialog.message()}`)
    void dialog.dismiss()
  })
  page.on("request", (request) => {
    if (request.url() !== url) trouble.push(`request ${request.url()}`)
  })
  await page.goto(url)
  return { page, trouble }
}

const htmlOf = (events: Iterable<Trace.Event>) => Trace.make(events).map(Html.render).join("")
const said = (page: Page) => page.locator("output").innerText()

describe("the page", () => {
  for (const colorScheme of ["light", "dark"] as const)
    it(`can be read by everybody, in a ${colorScheme} theme`, async () => {
      const { page, trouble } = await open("trip.html", htmlOf(await trip()), { colorScheme })
      await page.evaluate(axe.source)
      const { violations } = await page.evaluate(() => (globalThis as unknown as { axe: typeof axe }).axe.run())
      assert.deepStrictEqual(
        violations.map(({ id, nodes }) => [id, nodes.map(({ failureSummary }) => failureSummary)]),
        []
      )
      assert.deepStrictEqual(trouble, [])
    })

  it("is used by keyboard alone: choose an event, zoom, filter by outcome", async () => {
    const { page, trouble } = await open("trip.html", htmlOf(await trip()))
    const figure = page.locator("figure")
    for (let i = 0; i < 10 && !(await figure.evaluate((node: any) => node.matches(":focus"))); i++)
      await page.keyboard.press("Tab")

    await page.keyboard.press("ArrowDown")
    assert.match(await said(page), /^quorum 2 of 3: succeeded/)
    await page.keyboard.press("ArrowDown")
    await page.keyboard.press("ArrowRight")
    assert.strictEqual(await said(page), "/flights/north: waits before its next attempt (60 ms)")

    await page.keyboard.press("+")
    assert.strictEqual(await page.locator(".zoom").getAttribute("width"), "200%")
    await page.keyboard.press("0")
    assert.strictEqual(await page.locator(".zoom").getAttribute("width"), "100%")
    await page.keyboard.press("Escape")
    assert.strictEqual(await said(page), "")

    const failed = page.getByRole("button", { name: "Failed" })
    await failed.focus()
    await page.keyboard.press("Space")
    assert.isFalse(await page.getByRole("rowheader", { name: "/booking/hotel" }).isVisible())
    assert.isTrue(await page.getByRole("rowheader", { name: "/booking/seat" }).isVisible())
    await page.keyboard.press("Space")
    assert.isTrue(await page.getByRole("rowheader", { name: "/booking/hotel" }).isVisible())
    assert.deepStrictEqual(trouble, [])
  })

  it("skips hidden calls, and keeps the chosen event and its description in view", async () => {
    const { page } = await open("many.html", htmlOf(await many(120)))
    await page.getByRole("button", { name: "Succeeded" }).click()
    await page.locator("figure").press("ArrowDown")
    assert.match(await said(page), /^\/5: /)
    for (let i = 0; i < 3; i++) {
      for (const selector of [".chosen", "output"]) {
        const { y } = (await page.locator(selector).boundingBox())!
        assert.isTrue(y >= 0 && y < 800, `${selector} is at ${y}`)
      }
      await page.keyboard.press("ArrowDown")
    }
  })

  it("wraps a header that does not fit on its lines", async () => {
    const [trace] = Trace.make(await mail())
    const fanout = trace!.fanouts[0]!
    const lane = fanout.rows.find((row) => row.kind === "call")!
    const marks = (["unknown", "compensated", "compensationFailed", "late"] as const).map((kind) => ({
      kind,
      at: 0,
      text: ""
    }))
    const rows = (["Succeeded", "Failed", "Cancelled", "Unknown", "Skipped"] as const).map((outcome) => ({
      ...lane,
      outcome,
      marks
    }))
    const budget = Object.fromEntries(
      Array.from({ length: 9 }, (_, i) => [`cost${i}`, { limit: 100_000, used: 5, reserved: 0 }])
    )
    const { page } = await open("full.svg", Svg.render({ ...trace!, fanouts: [{ ...fanout, rows, budget }] }))
    for (const hasText of ["5 answers too late", "cost8 5 of 100,000"]) {
      const { width, x } = (await page.locator("text", { hasText }).boundingBox())!
      assert.isBelow(x + width, 960, hasText)
    }
  })

  it("says what was clicked", async () => {
    const { page } = await open("mail.html", htmlOf(await mail()))
    await page.locator("g[data-name='/mail'] rect").first().click()
    assert.match(await said(page), /^\/mail: attempt 1; left behind/)
  })

  it("has the fan-outs of a session below each other, each with its own timeline and table", async () => {
    const { page, trouble } = await open("planner.html", htmlOf(await planner()))
    assert.match(await page.locator("h1").innerText(), /^Session trip.*: 3 fan-outs$/)
    assert.deepStrictEqual(await page.locator("h2").allInnerTexts(), [
      "Fan-out 1",
      "Fan-out 2, after 100 ms",
      "Fan-out 3, after 180 ms"
    ])
    const boxes = await Promise.all((await page.locator("figure").all()).map((figure) => figure.boundingBox()))
    assert.deepStrictEqual(
      boxes.map((box) => box!.y),
      boxes.map((box) => box!.y).sort((a, b) => a - b)
    )
    assert.deepStrictEqual(await page.getByRole("rowheader").allInnerTexts(), [
      ...["/trains", "/buses", "/flights"],
      ...["/book", "/book/seat", "/book/meal", "/hotel"]
    ])
    await page.locator("g[data-name='/flights'] rect").first().click()
    assert.match(await page.locator("output").nth(1).innerText(), /^\/flights: attempt 1; answered/)
    assert.deepStrictEqual(trouble, [])
  })

  it("is complete without scripts", async () => {
    const { page, trouble } = await open("mail.html", htmlOf(await mail()), { javaScriptEnabled: false })
    assert.isTrue(await page.getByRole("rowheader", { name: "/mail" }).isVisible())
    assert.isTrue(await page.locator("svg[role=img]").isVisible())
    assert.strictEqual(await page.getByRole("button").count(), 0)
    assert.deepStrictEqual(trouble, [])
  })
})

describe("hostile text", () => {
  it("is shown on the page, and does nothing", async () => {
    const { page, trouble } = await open("hostile.html", htmlOf(await hostile()))
    assert.strictEqual(await page.evaluate(() => (globalThis as { hacked?: true }).hacked), undefined)
    assert.strictEqual(await page.locator("img, iframe, svg script").count(), 0)
    assert.include(await page.locator("table").innerText(), "</script><script>hacked=true</script>")
    await page.setViewportSize({ width: 800, height: 800 })
    assert.isTrue(await page.locator(".scroll").evaluate((table: any) => table.scrollWidth <= table.clientWidth))
    assert.deepStrictEqual(trouble, [])
  })

  it("is shown in the picture, which stays well-formed", async () => {
    const { page, trouble } = await open(
      "hostile.svg",
      Trace.make(await hostile())
        .map(Svg.render)
        .join("")
    )
    assert.strictEqual(await page.locator("parsererror").count(), 0)
    assert.strictEqual(await page.locator("script").count(), 0)
    assert.deepStrictEqual(trouble, [])
  })
})
