/**
 * Serves the chat page: `npm run demo:chat -- [FOLDER] [PORT]`. Reload it or kill the server at any moment.
 */
import { NodeHttpServer, NodeRuntime } from "@effect/platform-node"
import { Chat } from "@toolscope/agent"
import { SqliteLog } from "@toolscope/durable"
import * as Effect from "effect/Effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import * as Layer from "effect/Layer"
import { mkdirSync, readFileSync } from "node:fs"
import { createServer } from "node:http"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { routes } from "./api.ts"
import { model, payInto } from "./club.ts"

const [folder = join(tmpdir(), "toolscope-chat"), port = "3000"] = process.argv.slice(2)
mkdirSync(folder, { recursive: true })

const chats = Chat.layer({
  host: Chat.local(SqliteLog.make(join(folder, "chats.db"))),
  tools: [payInto(join(folder, "ledger.txt"))]
})
const html = readFileSync(new URL("page.html", import.meta.url), "utf8")
const page = HttpRouter.add("GET", "/", Effect.succeed(HttpServerResponse.html(html)))
// streams of events never end by themselves, so a shutdown would wait for its whole timeout
const server = NodeHttpServer.layer(createServer, {
  host: "127.0.0.1",
  port: Number(port),
  gracefulShutdownTimeout: "1 second"
})

HttpRouter.serve(Layer.merge(routes, page), { disableLogger: true }).pipe(
  Layer.provide(Layer.provide(chats, model)),
  Layer.provide(server),
  Layer.launch,
  NodeRuntime.runMain
)
