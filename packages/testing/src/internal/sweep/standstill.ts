/**
 * An interruption needs a few tasks to reach a handler, so a handler that merely yields runs on before its stop arrives. In a
 * **standstill**, a fiber of the handler waits at one step until nothing else is ready, and so the stop lands at that step.
 *
 * - **No time passes.** A standstill must not use up a `drain` or a timeout. So it cannot outlast a handover, which lets
 *   running handlers finish. The sweep reports those handlers as **unreached**.
 * - **A standstill is an extra run.** A handler that outruns its stop shows other bugs, so the ordinary run of the step remains.
 * - **No warning of Toolscope reaches the test's loggers.** A stop at an arbitrary step makes correct code look mistaken. For
 *   example, an inner call that was just beginning looks like a cleanup that cannot start. The ordinary runs still warn.
 */
import { findUnstoppedTool } from "@toolscope/core/internal/shared/sweep"
import * as Context from "effect/Context"
import type * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import type { World } from "../simulation/world.ts"

/** The standstills of one run. */
export class Standstills {
  /** The tools whose handlers a handover has kept the stop from. */
  readonly unreachedTools: Array<string> = []
  private readonly world: World
  private hasHandoverBegun = false

  constructor(world: World) {
    this.world = world
  }

  /** Provide this as `OnHandover`. */
  readonly onHandover = (): void => {
    this.hasHandoverBegun = true
  }

  /** Begins a standstill of this fiber. The caller must then make it yield. */
  begin(fiber: Fiber.Fiber<unknown, unknown>): void {
    this.world.holdNextTask(() => {
      const tool = this.hasHandoverBegun ? findUnstoppedTool(fiber) : undefined
      if (tool !== undefined) this.unreachedTools.push(tool)
    })
  }
}

const isToolscopeMessage = (message: unknown): boolean => {
  const text: unknown = Array.isArray(message) ? message[0] : message
  return typeof text === "string" && text.startsWith("toolscope: ")
}

const dropToolscopeMessages = (logger: Logger.Logger<unknown, unknown>): Logger.Logger<unknown, unknown> =>
  Logger.make((entry) => (isToolscopeMessage(entry.message) ? undefined : logger.log(entry)))

/**
 * Returns the test's context for a run with a standstill. A logger that the swept program or its Layer provides still gets
 * every warning, because the invariant may read it.
 */
export const muteToolscopeWarnings = (testContext: Context.Context<any>): Context.Context<any> => {
  const loggers = [...Context.get(testContext, Logger.CurrentLoggers)]
  const muted = loggers.map((logger) => (logger === Logger.tracerLogger ? logger : dropToolscopeMessages(logger)))
  return Context.add(testContext, Logger.CurrentLoggers, new Set(muted))
}

export const describeUnreached = (tools: Iterable<string>): string =>
  `no stop landed inside the handlers of ${[...tools].map((tool) => `\`${tool}\``).join(", ")}, because a handover lets running calls finish. ` +
  "To sweep their steps, give the job { drain: 0 }. If this test is about the handover, give the sweep { allowUnreached: true }"
