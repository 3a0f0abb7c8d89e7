/**
 * `toolscope ui`: serves the console until a signal arrives. The secret is in the fragment of the printed address, which
 * browsers never send. The page passes it in a header, because a cookie would also reach every other port of the host.
 */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as HttpEffect from "effect/http/HttpEffect"
import { createHash, randomBytes, timingSafeEqual } from "node:crypto"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import type { UiFlags } from "../internal/args/uiArguments.ts"
import { handlerOf, openExisting } from "../internal/console/handler.ts"
import { header } from "../internal/console/script.ts"
import { exitCodes } from "../internal/exitCodes.ts"
import { describe } from "../internal/describe.ts"
import { fault, Refusal } from "../internal/refusal.ts"
import * as Signals from "../internal/run/signals.ts"
import { defaultLog, nameOf } from "../internal/sessions/logs.ts"
import { userName } from "../internal/sessions/user.ts"
import type { Output } from "../internal/terminal/output.ts"
import { printable } from "../internal/terminal/text.ts"

export const ui = async (flags: UiFlags, output: Output): Promise<number> => {
  const fiber = Effect.runFork(Effect.scoped(program(flags, output)))
  const signals = Signals.listen(
    () => fiber.interruptUnsafe(),
    () => {}
  )
  const exit = await Effect.runPromise(Fiber.await(fiber))
  signals.restore()
  const signal = signals.first()
  if (signal !== undefined) return exitCodes[signal]
  const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
  if (!(error instanceof Refusal)) throw error
  for (const { message } of error.faults) output.error(`toolscope: ${printable(message)}`)
  return exitCodes.refused
}

const digest = (text: string): Buffer => createHash("sha256").update(text).digest()

const program = Effect.fnUntraced(function* ({ by, host, log, port, readOnly }: UiFlags, output: Output) {
  // Node would listen on every interface
  if (host.trim() === "") return yield* new Refusal({ faults: [fault("--host is empty: name an address", "BadUsage")] })
  const target = log ?? defaultLog()
  const opened = yield* openExisting(target, readOnly)
  const secret = randomBytes(24).toString("base64url")
  const name = [by, userName()].find((one) => one !== undefined && one !== "") ?? "console"
  const user = ({ headers }: Request) =>
    timingSafeEqual(digest(headers.get(header) ?? ""), digest(secret)) ? name : undefined
  const stranger = "This page needs its secret. Open the address that `toolscope ui` has printed."
  const node = createServer()
  const server = yield* Effect.mapError(
    NodeHttpServer.make(() => node, { host, port }),
    ({ cause }) => {
      const message = `the console cannot start: ${describe(cause)}. Choose another --host or --port`
      return new Refusal({ faults: [fault(message, "BadUsage")] })
    }
  )
  yield* server.serve(HttpEffect.fromWebHandler(handlerOf({ log: Effect.succeed(opened), user, readOnly, stranger })))
  // a browser keeps idle connections open, which would delay the end
  yield* Effect.addFinalizer(() => Effect.sync(() => node.closeAllConnections()))
  const address = `http://${host.includes(":") ? `[${host}]` : host}:${(node.address() as AddressInfo).port}`
  output.error(`toolscope: serving the console of ${printable(nameOf(target))}${readOnly ? ", read-only," : ""} at`)
  yield* Effect.promise(() => output.write(`${address}/#secret=${secret}\n`))
  return yield* Effect.never
})
