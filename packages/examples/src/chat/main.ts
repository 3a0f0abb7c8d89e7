/**
 * Serves the chat page: `node main.ts [FOLDER] [PORT]`. Reload it or kill the server at any moment.
 */
import { NodeHttpServer, NodeRuntime } from "@effect/platform-node"
import { createChats } from "@toolscope/ai-sdk/chat"
import * as Effect from "effect/Effect"
import { HttpEffect, HttpRouter, HttpServerResponse } from "effect/http"
import * as Layer from "effect/Layer"
import { mkdirSync, readFileSync } from "node:fs"
import { createServer } from "node:http"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { build } from "rolldown"
import { search, toolsOf } from "./club.ts"
import { model } from "./model.ts"

const [folder = join(tmpdir(), "toolscope-chat"), port = "3000"] = process.argv.slice(2)
mkdirSync(folder, { recursive: true })

const chats = await createChats({
  model,
  tools: { ...toolsOf(join(folder, "ledger.txt")), search },
  contracts: {
    invoices: "readOnly",
    balance: "readOnly",
    search: "readOnly",
    // "keyed" is true only while `pay` sends its `requestId` to a bank that takes idempotency keys
    pay: { effect: "destructive", identity: ["invoice"], once: true, repeat: "keyed" }
  },
  log: join(folder, "chats.db"),
  inbox: {
    onPerson: ({ id, tool }) => console.error(`${tool} needs a person: toolscope inbox show ${id}`)
  },
  // everybody is the treasurer here: read your application's session instead
  user: () => ({ id: "treasurer" })
})

const inPage = (name: string) => join(import.meta.dirname, "page", name)
const { output } = await build({
  input: inPage("main.tsx"),
  platform: "browser",
  transform: { define: { "process.env.NODE_ENV": '"production"' } },
  logLevel: "silent",
  write: false
})

const routes = Layer.mergeAll(
  HttpRouter.add("GET", "/", HttpServerResponse.html(readFileSync(inPage("index.html"), "utf8"))),
  HttpRouter.add("GET", "/style.css", HttpServerResponse.file(inPage("style.css"))),
  HttpRouter.add("GET", "/main.js", HttpServerResponse.text(output[0].code, { contentType: "text/javascript" })),
  HttpRouter.add("*", "/api/chat/*", HttpEffect.fromWebHandler(chats.fetch))
)
// a shutdown would wait for the answers that are being streamed
const server = NodeHttpServer.layer(createServer, {
  host: "127.0.0.1",
  port: Number(port),
  gracefulShutdownTimeout: "1 second"
})

HttpRouter.serve(routes, { disableLogger: true }).pipe(
  Layer.provide(server),
  Layer.launch,
  Effect.ensuring(Effect.promise(chats.close)),
  NodeRuntime.runMain
)
