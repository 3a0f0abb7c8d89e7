/**
 * Serves the page of `npm run demo:chat` in front of a test's own chats, until that test ends.
 */
import { NodeHttpServer } from "@effect/platform-node"
import type { Chats } from "@toolscope/ai-sdk/chat"
import * as Effect from "effect/Effect"
import { HttpEffect, HttpRouter, HttpServerResponse } from "effect/http"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import { readFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { build } from "rolldown"
import { onTestFinished } from "vitest"

const inPage = (name: string) => join(import.meta.dirname, "../../src/chat/page", name)

const transform = { define: { "process.env.NODE_ENV": '"production"' } }
const input = inPage("main.tsx")
const { output } = await build({ input, platform: "browser", transform, logLevel: "silent", write: false })

export const servePage = async (chats: Chats): Promise<string> => {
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
