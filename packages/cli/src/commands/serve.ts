/**
 * `toolscope serve`: runs plans for clients over HTTP, alone or beside other runners.
 *
 * After the first signal it takes no more requests, gives running calls time to end, and leaves unfinished sessions to the other runners, or to the
 * next start. A second signal ends the process at once: then sessions continue as after a crash.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { HttpServer } from "effect/http/HttpServer"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import { closing, type ServeFlags } from "../internal/args/serveArguments.ts"
import { durationOf } from "../internal/args/time.ts"
import { exitCodes } from "../internal/exitCodes.ts"
import { describe } from "../internal/describe.ts"
import { type Fault, fault, Refusal } from "../internal/refusal.ts"
import { bugLines } from "../internal/run/bugs.ts"
import { refusalLines } from "../internal/run/launch.ts"
import * as Signals from "../internal/run/signals.ts"
import type { Foreign } from "../internal/run/uncaughtErrors.ts"
import { createFile, defaultLog, isDatabase, nameOf, prepare } from "../internal/sessions/logs.ts"
import type { Output } from "../internal/terminal/output.ts"
import { oneLine } from "../internal/terminal/text.ts"
import { loadAll, openAll } from "../internal/tools/sources.ts"

export const serve = async (flags: ServeFlags, output: Output, foreign: Foreign): Promise<number> => {
  const fiber = Effect.runFork(Effect.scoped(program(flags, output)))
  const ending = Deferred.makeUnsafe<void>()
  const end = () => {
    fiber.interruptUnsafe()
    Deferred.doneUnsafe(ending, Effect.void)
  }
  foreign.onCrash = end
  const signals = Signals.listen(
    (signal) => {
      output.error(`toolscope: ${signal}: handing sessions over, for up to ${flags.drain}; repeat to exit at once`)
      end()
    },
    () => {}
  )
  const patience = Duration.sum(
    Option.getOrElse(durationOf(flags.drain), () => Duration.zero),
    closing
  )
  const tooLate = Effect.as(Effect.andThen(Deferred.await(ending), Effect.sleep(patience)), undefined)
  const exit = await Effect.runPromise(Effect.raceFirst(Fiber.await(fiber), tooLate))
  signals.restore()
  if (exit === undefined)
    output.error("toolscope: not everything has ended in time: the rest continues as after a crash")
  else if (Exit.isFailure(exit) && !Cause.hasInterruptsOnly(exit.cause)) {
    const error = Cause.squash(exit.cause)
    if (!(error instanceof Refusal)) throw error
    for (const line of refusalLines(error.faults)) output.error(line)
    return exitCodes.refused
  }
  const first = signals.first()
  return first === undefined ? exitCodes.internal : exitCodes[first]
}

const program = (flags: ServeFlags, output: Output): Effect.Effect<never, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    const loaded = yield* Effect.promise(() => loadAll(flags))
    const { Runner, Server } = yield* Effect.promise(() => import("@toolscope/cluster"))
    const { faults: wrongTokens, tokens } = Server.readTokens(process.env["TOOLSCOPE_TOKENS"] ?? "")
    const [lease, drain] = [durationOf(flags.lease), durationOf(flags.drain)]
    const [probeFor, undoFor] = [durationOf(flags.probeFor), durationOf(flags.undoFor)]
    const [, host = "", port = ""] = /^\[?(.+?)\]?:(\d{1,5})$/.exec(flags.runner) ?? []
    const wrong = (condition: boolean, message: string): ReadonlyArray<Fault> =>
      condition ? [fault(message, "BadUsage")] : []
    const faults = [
      ...loaded.faults,
      ...wrongTokens.map((message) => fault(`TOOLSCOPE_TOKENS: ${message}`, "BadUsage")),
      ...wrong(
        tokens.length === 0 && wrongTokens.length === 0,
        "name at least one token in TOOLSCOPE_TOKENS, such as me=SECRET. `openssl rand -hex 24` makes a secret"
      ),
      ...wrong(
        flags.tools.length === 0 && flags.mcp === undefined,
        "nothing to run: add --mcp CONFIG or --tools MODULE"
      ),
      ...wrong(flags.port < 0 || flags.port > 65_535, `--port ${flags.port}: write a number from 0 to 65535`),
      ...wrong(host === "" || Number(port) > 65_535, `--runner ${flags.runner}: write HOST:PORT`),
      ...wrong(
        !Option.exists(lease, (time) => Duration.isFinite(time) && Duration.isPositive(time)),
        `--lease ${flags.lease}: write a finite time above zero, such as "20 seconds"`
      ),
      ...wrong(Option.isNone(drain), `--drain ${flags.drain}: write a time such as "15 seconds"`),
      ...wrong(Option.isNone(probeFor), `--probe-for ${flags.probeFor}: write a time such as "1 day"`),
      ...wrong(Option.isNone(undoFor), `--undo-for ${flags.undoFor}: write a time such as "10 minutes"`)
    ]
    if (faults.length > 0) return yield* new Refusal({ faults })

    const target = flags.log ?? defaultLog()
    const options = { ...(yield* prepare(target)), drain: Option.getOrThrow(drain) }
    if (!isDatabase(target)) createFile(`${target}-runner`)
    const runner = isDatabase(target)
      ? Runner.postgres(target, {
          ...options,
          address: { host, port: Number(port) },
          lease: Option.getOrThrow(lease)
        })
      : Runner.sqlite(target, options)
    const tools = (yield* openAll(loaded.value, output)).map(({ tool }) => tool)
    const server = Server.layer({
      tools: tools as never,
      tokens,
      host: flags.host,
      port: flags.port,
      inbox: {
        probeFor: Option.getOrThrow(probeFor),
        undoFor: Option.getOrThrow(undoFor),
        // parameters stay out of this output, which often ends up in a log
        onPerson: ({ id, kind, session, tool, why }) =>
          Effect.sync(() =>
            output.error(
              oneLine(
                `toolscope: entry ${id} of the inbox (${kind}, ${tool}, session ${session}) needs a person, because ${why!}`
              )
            )
          )
      },
      onReport: (report) => {
        for (const line of bugLines(report)) output.error(line)
      }
    })
    const built = yield* Layer.build(Layer.provide(server, runner)).pipe(
      Effect.mapError((error) => {
        const message =
          error._tag === "ServeError" ? `the server cannot start: ${describe(error.cause)}` : error.message
        return new Refusal({ faults: [fault(message, "BadUsage")] })
      })
    )
    const address = Context.get(built, HttpServer).address as { readonly port: number }
    output.error(
      `toolscope: serving ${tools.length} tool${tools.length === 1 ? "" : "s"} at http://${flags.host}:${address.port}, with sessions in ${nameOf(target)}`
    )
    return yield* Effect.never
  })
