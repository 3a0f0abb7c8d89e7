/** An application that serves `makeConsole` behind a login, and an operator's browser on it. */
import { NodeHttpServer } from "@effect/platform-node"
import type { SqlLog } from "@toolscope/durable"
import { Effect } from "effect"
import { HttpEffect } from "effect/http"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import type { Browser, BrowserContextOptions, Page } from "playwright-core"
import { makeConsole } from "toolscope/ui"
import { expect, onTestFinished } from "vitest"

export const serveConsole = Effect.fnUntraced(function* (log: SqlLog.PagedLog | string) {
  const user = ({ headers }: Request) => /user=(\w+)/.exec(headers.get("cookie") ?? "")?.[1]
  const { close, fetch } = makeConsole({ log, user })
  const node = createServer()
  const server = yield* NodeHttpServer.make(() => node, { host: "127.0.0.1", port: 0 })
  yield* Effect.addFinalizer(() => Effect.promise(close))
  yield* server.serve(HttpEffect.fromWebHandler(fetch))
  yield* Effect.addFinalizer(() => Effect.sync(() => node.closeAllConnections()))
  return `http://127.0.0.1:${(node.address() as AddressInfo).port}/admin`
})

export const logIn = (page: Page, url: string, name: string) =>
  page.context().addCookies([{ name: "user", value: name, url }])

/** The test fails at any error of the page. */
export const visit = async (browser: Browser, options: BrowserContextOptions, url: string, name = "Ada") => {
  const page = await browser.newPage(options)
  const errors: Array<string> = []
  page.setDefaultTimeout(20_000)
  page.on("pageerror", ({ message }) => errors.push(message))
  onTestFinished(async () => {
    await page.close()
    expect(errors).toEqual([])
  })
  await logIn(page, url, name)
  await page.goto(url)
  return page
}

/** Has the page refresh at once, as when its tab is shown, so that no test waits a second for each step. */
export const sees = async (page: Page, text: string | RegExp) => {
  await page.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
  await page.getByText(text).filter({ visible: true }).first().waitFor()
}

export const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click()
