/**
 * Turns the result of a call into what its tool returns or throws.
 *
 * The SDK's default `errorFunction` hides every error and says "Please try again". So a failure reaches that function only if the call has changed
 * nothing. In all other cases we return our message as the output.
 */
import { getCurrentSpan, type RunContext, ToolTimeoutError } from "@openai/agents"
import type { Result } from "@toolscope/adapter"
import { isRefusal, withoutUrlSecrets } from "@toolscope/adapter/internal/shared/portable"
import { isDefaultFailure } from "./private.ts"

type Handler = (context: RunContext<any>, error: unknown, details: unknown) => unknown

/** How a tool wants its failures to be shown. */
export interface Failures {
  readonly name: string
  /** `null` lets errors end the run. */
  readonly errorFunction?: Handler | null | undefined
  /** Turns our message into an output, for an adopted tool with an `outputSchema`. */
  readonly fallback?: Handler | null | undefined
  /** If there is one, the output cannot be a message. */
  readonly outputSchema?: unknown
  readonly timeoutMs?: number | undefined
  readonly timeoutBehavior?: string | undefined
  readonly timeoutErrorFunction?: Handler | undefined
}

const warning = "It may have happened. Check what happened, and tell the person."

/** A tool that runs out of its `timeoutMs` finds the SDK's own error in its signal. */
export const withTimeoutError = (signal: AbortSignal, { name: toolName, timeoutMs }: Failures): AbortSignal => {
  if (timeoutMs === undefined || signal.aborted) return signal
  const own = new AbortController()
  signal.addEventListener("abort", () => {
    const isTimeout = Object(signal.reason).cause?.source === "timeout"
    own.abort(isTimeout ? new ToolTimeoutError({ toolName, timeoutMs }) : signal.reason)
  })
  return own.signal
}

/** Whether a call ran out of its `timeoutMs`, even if the tool ignored its signal and ended afterwards. */
export const isLate = ({ report }: Result, { timeoutMs }: Failures): boolean =>
  timeoutMs !== undefined && (report?.error?._tag === "TimedOut" || report?.stoppedBy?.source === "timeout")

/** Rejects with an error for the tool's `errorFunction`, or with a `ToolTimeoutError` that must end the run. */
export const outputOf = async (
  result: Result,
  tool: Failures,
  { context, details }: { readonly context: RunContext<any>; readonly details: unknown },
  fit: (value: unknown) => unknown
): Promise<unknown> => {
  const { cause, mayHaveActed, message, outcome, reply, report, stands, value } = result
  const { errorFunction, fallback, name, outputSchema, timeoutBehavior, timeoutErrorFunction, timeoutMs } = tool
  const isTyped = outputSchema !== undefined
  const hasActed = mayHaveActed || (stands && report?.contract.effect !== "none")
  const warned = (output: unknown) => (isTyped ? output : shown(output, hasActed ? warning : undefined, fit))
  if (isLate(result, tool)) {
    const error = new ToolTimeoutError({ toolName: name, timeoutMs: timeoutMs! })
    if (timeoutBehavior === "raise_exception") throw error
    if (timeoutErrorFunction !== undefined) return warned(await timeoutErrorFunction(context, error, details))
  }
  if (stands) return isTyped ? value : shown(value, message, fit)
  const isOwn = reply !== undefined && !(isTyped && reply.kind === "invalid")
  if (isOwn && (!isDefaultFailure(reply.value) || !mayHaveActed)) return warned(reply.value)
  const hasThrown =
    outcome === "Failed" && (cause !== undefined || (reply === undefined && report?.error?._tag === "Rejected"))
  if (hasThrown && !mayHaveActed && !isTyped && errorFunction === undefined && isRefusal(cause))
    return fit(withoutUrlSecrets(cause.message))
  if (hasThrown && (!mayHaveActed || errorFunction === null)) throw cause
  if (isTyped) {
    const error = new Error(message, { cause })
    if (!fallback) throw error
    return await fallback(context, error, details)
  }
  // the SDK marks the span only if it sees the error
  if (hasThrown) {
    const data = { tool_name: name, error: "Tool execution failed. Error details are redacted." }
    getCurrentSpan()?.setError({ message: "Error running tool (non-fatal)", data })
  }
  if (hasThrown && errorFunction) return warned(await errorFunction(context, cause, details))
  return fit(message)
}

const isPart = (u: unknown): boolean => ["text", "image", "file"].includes(Object(u).type)
const isText = (u: unknown): boolean => Object(u).type === "text" && typeof Object(u).text === "string"

/** The output after a warning, and within the limits. Images and files stay whole. */
const shown = (output: unknown, caveat: string | undefined, fit: (value: unknown) => unknown): unknown => {
  const parts: ReadonlyArray<any> = Array.isArray(output) ? output : [output]
  if (parts.length === 0 || !parts.every(isPart)) {
    if (caveat === undefined) return fit(output)
    return fit(typeof output === "string" ? `${caveat}\n${output}` : { message: caveat, value: output })
  }
  const whole = parts.flatMap((part) => (isText(part) ? part.text : [])).join("\n")
  const text = fit(caveat === undefined ? whole : `${caveat}\n${whole}`)
  return text === whole ? output : [{ type: "text", text }, ...parts.filter((part) => !isText(part))]
}
