/**
 * `toolscope mcp`: an MCP server on standard input and output, for the host that started it. With `--http`, it serves any number of hosts until a signal.
 *
 * We answer the host at once. The servers start when the host has greeted us, and a server that fails is tried again.
 *
 * Standard output carries the protocol and nothing else. Messages for people go to standard error, which hosts keep in a log.
 *
 * When the host closes our input, and on SIGHUP, SIGINT, SIGQUIT and SIGTERM, we stop all calls, wait for them, end the servers, and exit. All that
 * takes less than two seconds, because then a host kills us, and our servers would live on. A second signal ends the process at once.
 */
import { Journal, type Report, type Tool } from "@toolscope/core"
import type { McpTools } from "@toolscope/mcp"
import type { Gateway, GatewayError } from "@toolscope/mcp/Gateway"
import * as Cause from "effect/Cause"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { PassThrough, Writable } from "node:stream"
import { approvalOptions } from "../internal/args/approvals.ts"
import type { McpFlags } from "../internal/args/arguments.ts"
import { exitCodes } from "../internal/exitCodes.ts"
import type { JournalFile } from "../internal/journal/journalFile.ts"
import { fault, Refusal } from "../internal/refusal.ts"
import { bugLines } from "../internal/run/bugs.ts"
import { leave } from "../internal/run/forcedExit.ts"
import { closing, openJournal, refusalLines } from "../internal/run/launch.ts"
import { Scene } from "../internal/run/scene.ts"
import * as Signals from "../internal/run/signals.ts"
import type { Foreign } from "../internal/run/uncaughtErrors.ts"
import type { Output } from "../internal/terminal/output.ts"
import { oneLine, printable } from "../internal/terminal/text.ts"
import { openGatewayLog } from "../internal/tools/gatewayLog.ts"
import { listen } from "../internal/tools/httpHosts.ts"
import { showLogin } from "../internal/tools/login.ts"
import { leftOutLine, loadAll, openAll } from "../internal/tools/sources.ts"

/** How long we wait for each step, in milliseconds from the moment at which the command has to end. */
const patience = { calls: 800, servers: 1_300, answers: 1_400, process: 1_500 }

export const mcp = async (flags: McpFlags, output: Output, foreign: Foreign): Promise<number> => {
  const scenes = new Map<string, Scene>()
  const leaveAll = (reason: string) => {
    for (const [runId, scene] of scenes) leave({ flags: { json: false }, output, runId, scene }, reason)
  }
  const ending = Deferred.makeUnsafe<Ending>()
  const end = (reason: string) => {
    Deferred.doneUnsafe(ending, Effect.succeed({ reason, at: performance.now() }))
  }
  foreign.onCrash = () => {
    end("an exception outside any call")
  }
  const signals = Signals.listen((signal) => {
    const calls = [...scenes.values()].reduce((sum, scene) => sum + scene.running, 0)
    if (calls > 0) output.error(`toolscope: ${signal}: waiting for ${calls} call${calls === 1 ? "" : "s"} to stop`)
    end(signal)
  }, leaveAll)
  const input = new PassThrough({ highWaterMark: 2 ** 24 })
  if (flags.http === undefined) {
    // read from the start, or we would not notice that the host closes it while servers start
    process.stdin.pipe(input)
    for (const event of ["end", "close", "error"]) {
      process.stdin.once(event, () => {
        end("the host closed the connection")
      })
    }
  }

  const scope = Scope.makeUnsafe()
  const serving = Effect.runFork(
    Effect.provideService(serve({ flags, input, output, ending, scenes }), Scope.Scope, scope)
  )
  const served = Effect.runPromise(Fiber.await(serving)).then(async (exit) => {
    await closing(scope, exit, output)
    return exit
  })
  const tooLate = Effect.runPromise(Effect.tap(Deferred.await(ending), Effect.sleep(patience.process)))
  const exit = await Promise.race([served, tooLate])
  signals.restore()
  if ("reason" in exit) leaveAll(exit.reason)
  else if (Exit.isFailure(exit) && !Cause.hasInterruptsOnly(exit.cause)) {
    const error = Cause.squash(exit.cause)
    if (!(error instanceof Refusal)) throw error
    for (const line of refusalLines(error.faults)) output.error(line)
    return exitCodes.refused
  }
  const first = signals.first()
  if (first !== undefined) return exitCodes[first]
  return foreign.crash === undefined ? exitCodes.succeeded : exitCodes.internal
}

interface Ending {
  readonly reason: string
  /** By `performance.now()`. */
  readonly at: number
}

interface Serving {
  readonly flags: McpFlags
  readonly input: PassThrough
  readonly output: Output
  readonly ending: Deferred.Deferred<Ending>
  readonly scenes: Map<string, Scene>
}

/** Serves until the command has to end, then stops everything as far as time allows. */
const serve = ({ ending, flags, input, output, scenes }: Serving): Effect.Effect<void, Refusal, Scope.Scope> =>
  Effect.gen(function* () {
    // a configuration that is refused says why, even if the host has already gone
    const tooLate = Effect.asVoid(Effect.tap(Deferred.await(ending), Effect.sleep(patience.calls)))
    const opened = yield* Effect.raceFirst(openTools(flags, output), tooLate)
    if (opened === undefined) return
    const { file, own, servers, stored } = opened
    const { Gateway } = yield* Effect.promise(() => import("@toolscope/mcp"))
    const out = writable(output)
    yield* Effect.forkScoped(Stream.runForEach(servers.changes, tellerOf(servers, own.length, flags, output)), {
      startImmediately: true
    })
    const code = flags.code ? yield* Effect.promise(() => import("@toolscope/code")) : undefined
    const options = {
      ...(code === undefined ? {} : { code: code.CodeMode.tool }),
      tools: own,
      servers,
      schema: flags.schema,
      holdRepeats: !flags.allowRepeats,
      ...stored,
      ...(flags.timeout === undefined ? {} : { timeout: flags.timeout }),
      ...approvalOptions(flags),
      onReport: (report: Report.Report) => {
        for (const line of bugLines(report)) output.error(line)
      }
    }
    const open: Effect.Effect<Pick<Gateway, "stop">, GatewayError | Refusal, Scope.Scope> = flags.http === undefined
      ? Gateway.serve(new Gateway.StdioServerTransport(input, out), options)
      : Effect.tap(Gateway.serveHttp(options), ({ fetch }) => listen(flags.http!, fetch, output))
    const gateway = yield* open.pipe(
      Effect.provideService(Journal.Current, journalOf(file, scenes, output)),
      Effect.catchTag("GatewayError", ({ message }) =>
        Effect.fail(new Refusal({ faults: [fault(message, "DuplicateTool")] }))
      )
    )
    // nobody greets us on a terminal, where a person wants to see whether the servers start
    if (process.stdin.isTTY || flags.http !== undefined) yield* Effect.forkScoped(servers.ready)

    const { at, reason } = yield* Deferred.await(ending)
    const left = (until: number) => Math.max(0, at + until - performance.now())
    yield* Effect.timeoutOption(gateway.stop(reason), left(patience.calls))
    yield* servers.close(left(patience.servers))
    // the calls of servers have ended with them, and are answered and journaled now
    const settled = Effect.andThen(
      gateway.stop(reason),
      Effect.promise(() => new Promise<void>((resolve) => out.end(resolve)))
    )
    yield* Effect.timeoutOption(settled, left(patience.answers))
    if (file !== undefined) yield* Effect.ignore(file.flush)
  })

/** Says once which servers and tools are missing, and why, and how many tools there are when all servers have been tried. */
const tellerOf = (servers: McpTools.Servers, own: number, { code }: McpFlags, output: Output) => {
  const how = code ? "through run_code" : "and fanout"
  const told = new Set<string>()
  return (tools: ReadonlyArray<Tool.Any>) =>
    Effect.sync(() => {
      const count = own + tools.length
      const lines = [
        ...servers.failures.map(
          ({ reason, server }) =>
            `toolscope: skipped MCP server ${JSON.stringify(server)}: ${printable(reason.message)}`
        ),
        ...servers.leftOut.map(leftOutLine),
        ...(servers.starting.length > 0 ? [] : [`toolscope: serving ${count} tool${count === 1 ? "" : "s"} ${how}`])
      ]
      for (const line of lines) {
        if (!told.has(line)) output.error(line)
        told.add(line)
      }
    })
}

/** Opens everything that the gateway needs. */
const openTools = (flags: McpFlags, output: Output) =>
  Effect.gen(function* () {
    const [loaded, opened] = yield* Effect.all(
      [Effect.promise(() => loadAll(flags)), Effect.promise(() => openJournal(flags.journal))],
      { concurrency: 2 }
    )
    const file = opened.value
    yield* Effect.addFinalizer(() => Effect.promise(async () => file?.close()))
    const none =
      flags.mcp === undefined && flags.tools.length === 0
        ? [fault("nothing to offer: add --mcp CONFIG or --tools MODULE", "BadUsage")]
        : []
    const noSchema =
      flags.code && flags.schema === "refs"
        ? [fault("remove --schema: it describes fanout, which --code does not offer", "BadUsage")]
        : []
    const faults = [...none, ...noSchema, ...loaded.faults, ...opened.faults]
    if (faults.length > 0) return yield* new Refusal({ faults })
    if (flags.journal !== undefined) yield* Effect.promise(async () => file?.add(flags.journal!))
    const { config, modules } = loaded.value
    const own = (yield* openAll({ config: undefined, modules }, output)).map(({ tool }) => tool)
    const stored = yield* openGatewayLog(flags, own, config)
    const mcp = yield* Effect.promise(() => import("@toolscope/mcp"))
    const servers = yield* mcp.McpTools.open(config ?? { mcpServers: {} }, {
      unusable: "retry",
      login: showLogin(output)
    }).pipe(Effect.mapError((error) => new Refusal({ faults: [fault(error.message, "BadServer")] })))
    return { file, own, servers, stored }
  })

/** Writes one message after the other, whatever else is printed. */
const writable = (output: Output): Writable => {
  const out = new Writable({
    decodeStrings: false,
    // never reports that it is full: the SDK would add a listener for each message, and removing thousands of them takes too long
    highWaterMark: Number.MAX_SAFE_INTEGER,
    write: (chunk: string | Buffer, _, done) => {
      void output.write(chunk.toString()).then(() => {
        done()
      })
    }
  })
  return out
}

/** Follows the running calls, so that we can list them if we must end at once. Reports calls that were left behind. */
const journalOf = (file: JournalFile | undefined, scenes: Map<string, Scene>, output: Output): Journal.Journal => {
  let refused = false
  return Journal.make({
    write: (event) => {
      file?.write(event)
      if (event.type === "fanout.opened") scenes.set(event.run, new Scene())
      const scene = scenes.get(event.run)
      // a call that was left behind can answer after its run has closed
      if (scene === undefined) return
      scene.note(event)
      if (event.type === "attempt.leftBehind") {
        const { state, tool } = scene.unfinished().find(({ call }) => call === event.call) ?? {}
        output.error(
          `toolscope: left behind: ${oneLine(event.call)} (${oneLine(tool ?? "")}), ${state ?? ""}; ${event.run}`
        )
      } else if (event.type === "attempt.ended" && event.endUnseen === true) {
        output.error(`toolscope: left behind: ${oneLine(event.call)}, whose server does not tell its end; ${event.run}`)
      } else if (event.type === "fanout.closed") {
        scenes.delete(event.run)
        if (file?.failure === undefined || refused) return
        refused = true
        output.error(`toolscope: the journal cannot be written, so no further calls start: ${oneLine(file.failure)}`)
      }
    },
    flush: file?.flush ?? Effect.void
  })
}
