/**
 * Lets us stop a tool, and wait for its function. LangChain's `tool()` rejects as soon as `config.signal` aborts, and drops a late answer, so we hide
 * the signal from that wrapper. The function still gets it, from the ambient config.
 *
 * Middleware may recognise a tool by its identity, so we pass on the tool itself, with an `invoke` that differs only inside our attempts.
 */
import { tool } from "@langchain/core/tools"
import type { LangGraphRunnableConfig as Config } from "@langchain/langgraph"
import { withoutClients } from "@toolscope/adapter/internal/shared/portable"
import { AsyncLocalStorage } from "node:async_hooks"
import type { Invocations } from "./invocations.ts"
import { lendConfig } from "./private.ts"

/** One attempt of a tool. */
export interface Watch {
  readonly signal: AbortSignal
  readonly invocations: Invocations
  /** How far the tool has come. Only a tool of LangChain's `tool()` shows that it has accepted its input and started. */
  stage: "waiting" | "invoked" | "started"
  /** Receives the signal that the node passes to the tool. */
  readonly onSignal: (signal: AbortSignal) => void
  /** Receives what the function of the tool returned. */
  readonly onAnswer: (answer: unknown) => void
}

let wrapper: string | undefined

/** The CommonJS build of LangChain differs only in the prefixes of its imports. */
const sourceOf = (func: unknown): string => String(func).replaceAll(/\brequire_[\w$]+\./g, "")

/** The wrapper has no mark, so we recognise its source text. */
const isWrapper = (func: unknown): boolean => {
  wrapper ??= sourceOf(
    Reflect.get(
      tool(() => "", { name: "any", schema: { type: "object" } }),
      "func"
    )
  )
  return String(func) === wrapper || sourceOf(func) === wrapper
}

type Invoke = (this: object, input: unknown, config?: Config & { readonly config?: Config }) => unknown

const current = new AsyncLocalStorage<{ readonly tool: object; readonly watch: Watch } | undefined>()
const ours = new WeakSet<Invoke>()

/** Runs `use` with the tool. While it runs, the tool gets the signal of `watch`. */
export const watching = <T extends object, A>(original: T, watch: Watch, use: (tool: T) => A): A => {
  const { invoke } = original as { readonly invoke?: Invoke }
  if (invoke === undefined) return use(original)
  let tool = original
  if (!ours.has(invoke)) {
    const property = { value: watched(original, invoke), configurable: true, writable: true }
    // a frozen tool needs a stand-in
    if (!Reflect.defineProperty(original, "invoke", property)) tool = Object.create(original, { invoke: property })
  }
  return current.run({ tool, watch }, use, tool)
}

const watched = (original: object, invoke: Invoke): Invoke => {
  const own: Invoke = function (input, config) {
    const attempt = current.getStore()
    if (attempt?.tool !== this) return invoke.call(this, input, config)
    const { watch } = attempt
    const { signal } = watch
    return watch.invocations.run(input, async () => {
      watch.stage = "invoked"
      // only a node names the call: a signal from other middleware is not meant for the whole turn
      if (config?.signal !== undefined && "toolCallId" in config) watch.onSignal(config.signal)
      const given = { ...config, signal, ...(config?.config && { config: { ...config.config, signal } }) }
      // a tool that calls itself does so without us
      return await current.run(undefined, () => invoke.call(awaited(original, watch), input, given))
    })
  }
  ours.add(own)
  return own
}

/** Changes only `next`, so that LangChain still recognises and closes the generator. */
const eachWithoutClients = (values: AsyncIterable<unknown>): unknown => {
  const next = (values as Partial<AsyncIterator<unknown>>).next?.bind(values)
  return next === undefined ? values : Object.assign(values, { next: async () => withoutClients(await next()) })
}

const awaited = (given: any, watch: Watch): object => {
  const { onAnswer, signal } = watch
  if (!isWrapper(given.func)) return given
  const func = async (input: unknown, manager: unknown, config: Config) => {
    watch.stage = "started"
    const run = () => given.func(input, manager, { ...config, signal: undefined })
    const answer: unknown = await lendConfig({ ...config, signal }, run)
    // a generator has not answered yet, and a pair holds an artifact, which is for the application
    if (Symbol.asyncIterator in Object(answer)) return eachWithoutClients(answer as AsyncIterable<unknown>)
    if (given.responseFormat === "content_and_artifact")
      return Array.isArray(answer) ? answer.map((part, i) => (i === 0 ? withoutClients(part) : part)) : answer
    onAnswer(answer)
    return withoutClients(answer)
  }
  return Object.create(given, { func: { value: func } })
}
