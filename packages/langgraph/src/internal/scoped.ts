/**
 * `scoped`: the config of a run whose calls end before its graph does.
 */
import type { LangGraphRunnableConfig as Config } from "@langchain/langgraph"
import { Stop } from "@toolscope/adapter"
import { strictAnswers } from "./private.ts"

/** LangGraph keeps keys with two underscores out of checkpoints and traces. */
const key = "__toolscope_stop"

/**
 * Returns the config for `invoke` or `stream`, with two changes.
 *
 * - If `signal` aborts while tools run, their calls are stopped and awaited, and the checkpoint gets a message for each. The graph then starts no further
 *   step, and rejects with `GraphDrained` if one was left. Without `scoped`, LangGraph rejects at once and drops the results.
 * - An answer that names no open question, or that has no id while several are open, is refused with an `UnknownInterruptError`.
 *
 * Without `scoped`:
 *
 * - `invoke` cannot wait after an abort. Every `atomic` is undone, and the thread's next turn waits for the calls.
 *   Await `drained()` of the node or the middleware.
 * - Once a step has asked several questions, an answer without an id fails the run before a call starts, even if only one of
 *   them is still open. Answer by id to continue. A call that asks one question after the other accepts such answers while they differ.
 * - An answer with an unknown id is ignored.
 *
 * @example
 * ```ts
 * import { scoped } from "@toolscope/langgraph"
 *
 * const config = scoped({ signal: AbortSignal.timeout(60_000), configurable: { thread_id: "1" } })
 * console.log(config.configurable.thread_id) // => 1
 * ```
 *
 * @category Define tools
 * @since 0.2.0
 */
export const scoped = <const C extends object>(config: C): C => {
  const { configurable, signal } = config as Config
  if (signal === undefined) return { ...config, configurable: { ...configurable, ...strictAnswers } }
  const stop = new Stop(signal)
  return { ...config, signal: stop.signal, configurable: { ...configurable, ...strictAnswers, [key]: stop } }
}

export const stopOf = ({ configurable }: Config): Stop | undefined => configurable?.[key]
