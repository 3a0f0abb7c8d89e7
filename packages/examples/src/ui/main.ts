/**
 * `npm run demo:ui` starts the support chats of a shop, and serves the console on their log until you press Ctrl-C.
 * The chats continue as you decide.
 */
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { main } from "toolscope/main"
import { seed } from "./seed.ts"
import { openShop } from "./shop.ts"

const folder = mkdtempSync(join(tmpdir(), "toolscope-ui-"))
const file = join(folder, "chats.db")

process.exitCode = await Effect.gen(function* () {
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
  yield* seed(yield* openShop(file))
  return yield* Effect.promise(() => main(["ui", "--log", file, "--port", "0", ...process.argv.slice(2)]))
}).pipe(Effect.scoped, Effect.provide(Logger.layer([])), Effect.runPromise)
