/**
 * Runs the command in your own program, and returns the exit code. All output is written by then.
 *
 * The process continues afterwards, and so do calls that were left behind. While the command runs, it handles signals, and
 * sends everything that other code prints to standard error.
 *
 * @since 0.1.0
 */
import type { Report } from "@toolscope/core"
import { version } from "@toolscope/support/version"
import { isDeepStrictEqual } from "node:util"
import type { Invocation } from "./internal/args/arguments.ts"
import { storedHelp } from "./internal/args/storedHelp.ts"
import { exitCodes } from "./internal/exitCodes.ts"
import { describe } from "./internal/describe.ts"
import { type Foreign, watch } from "./internal/run/uncaughtErrors.ts"
import { make, type Output } from "./internal/terminal/output.ts"
import { printable } from "./internal/terminal/text.ts"

/**
 * @since 0.1.0
 */
export interface Options {
  /** Receives the report of a run. The text that it returns is printed before the table, but not with `--json`. */
  readonly onReport?: (report: Report.Json) => string | undefined
  /**
   * Set `false` to leave the value of the run out of the text, if your program presents it. Default: `true`.
   *
   * @since 0.3.0
   */
  readonly showValue?: boolean
}

/**
 * Runs the command: `main(["run", "plan.json", "--tools", "tools.ts"])`. Resolves with the exit code, and never rejects.
 *
 * 0 succeeded · 1 the plan failed · 2 refused, nothing was started · 3 suspended, because questions are open · 4 succeeded,
 * but a call that was left behind may still change something · 70 internal error, or a file or standard output could not
 * be written · 129, 130, 131 or 143 interrupted by SIGHUP, SIGINT, SIGQUIT or SIGTERM.
 *
 * The command prints the file and line of a bug in a handler. A rejection counts as a bug if it is a `TypeError`,
 * `ReferenceError`, `RangeError` or `SyntaxError`.
 *
 * In a pipe or with `TERM=dumb`, the live view prints one line per event; above 100 calls, only for what goes wrong.
 * `--quiet` turns it off. Narrowing a terminal that cuts long lines, such as xterm, may erase some lines above the
 * view.
 *
 * @since 0.1.0
 */
export const main = async (argv: ReadonlyArray<string>, options: Options = {}): Promise<number> => {
  const output = make()
  const foreign = watch(output)
  try {
    const code = await dispatch(argv, output, foreign, options)
    const failure = output.failure()
    if (failure === undefined) return code
    output.error(`toolscope: standard output cannot be written: ${printable(failure)}`)
    return exitCodes.internal
  } catch (error) {
    if (argv.includes("--json")) await output.write(`${JSON.stringify(internal(describe(error)))}\n`)
    const detail = error instanceof Error ? (error.stack ?? error.message) : describe(error)
    output.error(`toolscope: internal error: ${printable(detail)}`)
    return exitCodes.internal
  } finally {
    foreign.restore()
    output.restore()
  }
}

/** The output of `--json` after an internal error. */
const internal = (message: string): Report.Json => ({
  toolscope: 1,
  runId: "none",
  status: "failed",
  faults: [{ pointer: "", _tag: "Internal", message }],
  calls: [],
  nodes: [],
  drained: true,
  drainMillis: 0,
  budget: {},
  questions: []
})

const dispatch = async (
  argv: ReadonlyArray<string>,
  output: Output,
  foreign: Foreign,
  options: Options
): Promise<number> => {
  const stored = storedHelp.find(([known]) => isDeepStrictEqual(known, argv))
  if (stored !== undefined) {
    await output.write(stored[1])
    return exitCodes.succeeded
  }
  const { parse, wantsJson } = await import("./internal/args/arguments.ts")
  const invocation: Invocation = await parse(argv, version)
  // each command loads only what it needs
  switch (invocation.command) {
    case "help":
      await output.write(invocation.text)
      return exitCodes.succeeded
    case "wrong": {
      const { hint, messages } = invocation
      if (wantsJson(argv)) {
        const [{ Report }, { newRunId }] = await Promise.all([
          import("@toolscope/core"),
          import("./internal/run/runId.ts")
        ])
        const faults = messages.map((message) => ({ pointer: "", _tag: "BadUsage" as const, message }))
        await output.write(`${JSON.stringify(Report.refused(newRunId(), faults))}\n`)
      } else {
        for (const message of messages) output.error(`toolscope: ${printable(message)}`)
        if (hint !== "") output.error(hint)
      }
      return exitCodes.refused
    }
    case "resume":
      return (await import("./internal/legacy/resume.ts")).resume(invocation.flags, output, foreign, options)
    case "run":
      if (invocation.flags.snapshot !== undefined)
        return (await import("./internal/legacy/run.ts")).run(invocation.flags, output, foreign, options)
      return (await import("./commands/run.ts")).run(invocation.flags, output, foreign, options)
    case "agent":
      return (await import("./commands/agent.ts")).agent(invocation.flags, output, foreign, options)
    case "sessions":
      return (await import("./commands/sessions.ts")).sessions(invocation.flags, output)
    case "inbox":
      return (await import("./commands/inbox.ts")).inbox(invocation.flags, output)
    case "ui":
      return (await import("./commands/ui.ts")).ui(invocation.flags, output)
    case "serve":
      return (await import("./commands/serve.ts")).serve(invocation.flags, output, foreign)
    case "tools":
      return (await import("./commands/tools.ts")).tools(invocation.flags, output)
    case "eval":
      return (await import("./commands/eval.ts")).evaluate(invocation.flags, output)
    case "mcp":
      return (await import("./commands/mcp.ts")).mcp(invocation.flags, output, foreign)
    case "audit":
      return (await import("./commands/audit.ts")).audit(invocation.flags, output)
    case "trace":
      return (await import("./commands/trace.ts")).trace(invocation.flags, output)
    case "schema":
      return (await import("./commands/schema.ts")).schema(invocation.flags, output)
  }
}
