/**
 * Runs inside a tool's process or worker: loads the module, runs its function once, and answers once.
 *
 * A stop aborts the `AbortSignal` of the function. The function may return a value, a promise, or an Effect that needs no services. A stop
 * interrupts the Effect.
 */
import type * as Effect from "effect/Effect"
import type { Json } from "effect/Schema"
import { isGeneratorObject } from "node:util/types"
import type { Answer, Identity, ToChild, ToParent } from "./messages.ts"
import { encode } from "./remoteError.ts"
import { stringify } from "./strictJson.ts"

/** The connection to the parent. */
export interface Port {
  readonly onMessage: (listener: (message: ToChild) => void) => void
  /** Calls `sent` once the message has left. */
  readonly send: (message: ToParent, sent: () => void) => void
  /** Ends the process or worker. */
  readonly exit: () => void
}

type Handler = (params: Json, context: Identity & { readonly signal: AbortSignal }) => unknown

/** Effect takes time to load, so we ask it only about a value that may be one of its own. */
const isEffect = async (u: unknown): Promise<boolean> =>
  typeof Object(u).pipe === "function" && (await import("effect/Effect")).isEffect(u)

export const run = async (module: string, name: string, port: Port): Promise<void> => {
  const controller = new AbortController()
  let handler: Handler | undefined
  port.onMessage((message) => {
    if (message.type === "stop") controller.abort(message.reason)
    else if (handler !== undefined) {
      const once = handler
      handler = undefined
      void answer(once, message.params, message.identity, controller.signal).then((answer) => {
        port.send(answer, port.exit)
      })
    }
  })
  const found = await load(module, name)
  if (typeof found !== "function") {
    port.send(found, port.exit)
    return
  }
  handler = found
  port.send({ type: "ready" }, () => {})
}

const load = async (module: string, name: string): Promise<Handler | ToParent> => {
  let exports: Record<string, unknown>
  try {
    exports = (await import(module)) as Record<string, unknown>
  } catch (error) {
    const { message, name: type } = encode(error)
    return { type: "unusable", why: "load", message: `${type}: ${message}` }
  }
  if (typeof exports[name] === "function") return exports[name] as Handler
  const functions = Object.keys(exports).filter((key) => typeof exports[key] === "function")
  return {
    type: "unusable",
    why: "export",
    message:
      functions.length === 0
        ? "it exports no function"
        : `it exports ${functions.map((key) => JSON.stringify(key)).join(", ")}`
  }
}

const answer = async (handler: Handler, params: Json, identity: Identity, signal: AbortSignal): Promise<Answer> => {
  try {
    const returned = await handler(params, { ...identity, signal })
    if (await isEffect(returned)) return await runEffect(returned as Effect.Effect<unknown, unknown>, signal)
    return valueOf(await toEnd(returned))
  } catch (error) {
    return signal.aborted && isAbort(error, signal.reason)
      ? { type: "stopped" }
      : { type: "error", error: encode(error) }
  }
}

/** Runs a generator as the core does, which this process does not load. */
const toEnd = async (returned: unknown): Promise<unknown> => {
  if (!isGeneratorObject(returned)) return returned
  for (let last: unknown; ;) {
    const next = await (returned as unknown as AsyncGenerator<unknown, unknown>).next()
    if (next.done === true) return next.value === undefined ? last : next.value
    last = next.value
  }
}

const runEffect = async (effect: Effect.Effect<unknown, unknown>, signal: AbortSignal): Promise<Answer> => {
  // imported only when needed: it takes time to load, and most functions return no Effect
  const [{ runPromiseExit }, Cause] = await Promise.all([import("effect/Effect"), import("effect/Cause")])
  const exit = await runPromiseExit(effect, { signal })
  if (exit._tag === "Success") return valueOf(exit.value)
  const { reasons } = exit.cause
  const [fail, ...fails] = reasons.filter(Cause.isFailReason)
  const die = reasons.find(Cause.isDieReason)
  if (fail !== undefined) {
    // a contract judges errors by their tags, so one error for each tag is enough
    const others = [...new Map(fails.map(({ error }) => [tagOf(error), error])).values()].map((error) => encode(error))
    return {
      type: "error",
      error: encode(fail.error),
      others,
      ...(die === undefined ? {} : { defect: encode(die.defect) })
    }
  }
  if (die === undefined && signal.aborted) return { type: "stopped" }
  return { type: "died", error: encode(die === undefined ? new Error("the Effect interrupted itself") : die.defect) }
}

const tagOf = (error: unknown): unknown => (error as { readonly _tag?: unknown } | null | undefined)?._tag

const valueOf = (value: unknown): Answer => {
  if (value === undefined) return { type: "value" }
  try {
    return { type: "value", value: JSON.parse(stringify(value)) as Json }
  } catch (error) {
    return { type: "notJson", message: (error as Error).message }
  }
}

/** True if the error is the abort itself: the reason of the signal, or an error that a library made from it. */
const isAbort = (error: unknown, reason: unknown): boolean => {
  try {
    return error === reason || (error instanceof Error && (error.name === "AbortError" || error.cause === reason))
  } catch {
    return false
  }
}
