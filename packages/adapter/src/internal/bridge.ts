/**
 * Connects a call that waits in a framework to a tool that plans can call.
 */
import {
  type CallReport,
  composite,
  contract,
  tool,
  type Contract,
  type ExecuteContext,
  type StandardSchema,
  type StopReason,
  type Tool,
  type ToolOptions
} from "@toolscope/promise"
import { wrongIdentity } from "@toolscope/promise/internal/shared/repeats"
import { defined } from "./conversation.ts"
import { readShared } from "./sharing.ts"
import { type MadeOfTools, type Preset, Reply, type Settings } from "./types.ts"
import { throwIfLost, withoutClients } from "@toolscope/promise/internal/shared/clients"

/** We assume the worst of a tool without a contract. */
export const careful = { effect: "destructive", openWorld: true, asserted: "default" } as const

export const contractOf = (said: Preset | Contract | MadeOfTools | undefined): Contract | MadeOfTools => {
  if (said === "request" || said === "command") return contract[said]()
  return typeof said === "string" ? contract[said] : (said ?? careful)
}

/** A tool that needs an approval is no read, even if it has no contract. */
export const asWrite = (said: Contract | MadeOfTools): Contract | MadeOfTools =>
  said === careful ? ({ ...careful, writes: true } as Contract) : said

/** Throws if the `identity` of a contract names no parameter of this schema, of JSON or of a library. */
export const checkIdentity = (where: string, name: string, said: unknown, schema: () => unknown): void => {
  const wrong = wrongIdentity(Object(said).identity, schema)
  if (wrong !== undefined) throw new TypeError(`${where}: contracts.${name}: ${wrong}`)
}

/** A framework would offer one of our own tools without its parameters, and never run it. */
export const refuseOwnTool = (where: string, given: unknown): void => {
  if (!("~@toolscope/core/Tool" in Object(given))) return
  throw new TypeError(
    `${where}: ${(given as Tool).name} is a tool of Toolscope, which this framework cannot run: make it with the framework's tool(), and put its contract into the option contracts`
  )
}

/** The framework has checked the input, against any schema that it accepts. */
export const anything: StandardSchema<any> = {
  "~standard": { version: 1, vendor: "toolscope", validate: (value) => ({ value }) }
}

type Parts = Omit<ToolOptions<string, StandardSchema>, "contract"> & {
  readonly result: StandardSchema
  readonly execute: (params: unknown, context: ExecuteContext) => Promise<unknown>
}

/** The tool that plans call in place of the framework's. */
export const toTool = (
  said: Contract | MadeOfTools,
  { cost, limit, retry, timeout, totalTimeout }: Settings,
  parts: Parts
): Tool => {
  const common = { parameters: anything, ...defined({ cost, retry, timeout, totalTimeout }), ...parts }
  const made: Tool =
    "tools" in said ? composite({ ...common, tools: said.tools } as never) : tool({ ...common, contract: said })
  if (limit === undefined) return made
  const limited = limit(made)
  if (Object(limited).name === made.name) return limited
  throw new TypeError(
    `settings.${made.name}.limit must return its tool: pass a guard such as RateLimit.tool({ limit, window })`
  )
}

/** The signals that the framework has for a call. */
interface Signals {
  /** These stop the whole turn. If one has aborted, the tool gets its reason, as it would from the framework. */
  readonly ofTurn: ReadonlyArray<AbortSignal | undefined>
  /** Aborts the tool's signal without a stop, so the tool decides how its call ends. */
  readonly alone?: AbortSignal | undefined
}

/** The attempts of one call. */
export class Attempts {
  /** The return value of the latest attempt. An earlier attempt that answers late does not replace it. */
  output: unknown
  private count = 0

  /** Under `once`, a call may succeed without an attempt, with the stored result of another call. */
  outputOf(report: CallReport): unknown {
    return report.shared === true ? readShared(report) : this.output
  }

  async run(
    context: ExecuteContext,
    { alone, ofTurn }: Signals,
    execute: (signal: AbortSignal) => Promise<unknown>
  ): Promise<unknown> {
    const { signal } = context
    const number = ++this.count
    this.output = undefined
    const stop = new AbortController()
    const onStop = () => stop.abort(ofTurn.find((own) => own?.aborted)?.reason ?? abortError(signal.reason))
    const onAlone = () => stop.abort(alone!.reason)
    if (signal.aborted) onStop()
    else if (alone?.aborted === true) onAlone()
    signal.addEventListener("abort", onStop, { once: true })
    alone?.addEventListener("abort", onAlone, { once: true })
    try {
      const output = await execute(stop.signal)
      throwIfLost(context, output)
      if (number === this.count) this.output = isOfFramework(output) ? output : withoutClients(output)
      return output
    } catch (error) {
      // The tool has stopped because of the signal. That is not an error.
      throw signal.aborted && error === stop.signal.reason ? signal.reason : error
    } finally {
      signal.removeEventListener("abort", onStop)
      alone?.removeEventListener("abort", onAlone)
    }
  }
}

/** A framework recognises its own errors, such as an interrupt of LangGraph, by their class. */
const isOfFramework = (output: unknown): boolean => output instanceof Reply && output.kind !== "failed"

/** Libraries recognise an abort by this name. */
const abortError = (reason: StopReason): Error =>
  Object.assign(new Error(reason.reason, { cause: reason }), { name: "AbortError" })
