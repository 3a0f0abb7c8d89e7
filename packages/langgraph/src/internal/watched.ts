/**
 * Lets us wait for the function of a tool. LangChain's `tool()` rejects as soon as `config.signal` aborts, and drops a late answer, so we hide the
 * signal from that wrapper. The function still gets it, from the ambient config.
 */
import { tool } from "@langchain/core/tools"
import type { LangGraphRunnableConfig as Config } from "@langchain/langgraph"
import { lendConfig } from "./private.ts"

let wrapper: string | undefined

/** The wrapper has no mark, so we recognise its source text. */
const isWrapper = (func: unknown): boolean =>
  String(func) ===
  (wrapper ??= String(
    Reflect.get(
      tool(() => "", { name: "any", schema: { type: "object" } }),
      "func"
    )
  ))

/** The tool for one attempt: it runs with this signal, and passes what its function returned to `onAnswer`. */
export const watched = <T extends object>(original: T, signal: AbortSignal, onAnswer: (answer: unknown) => void): T => {
  const given = original as any
  const func = async (input: unknown, manager: unknown, config: Config) => {
    const run = () => given.func(input, manager, { ...config, signal: undefined })
    const answer: unknown = await lendConfig({ ...config, signal }, run)
    // a generator has not answered yet, and a pair holds an artifact
    if (!(Symbol.asyncIterator in Object(answer)) && given.responseFormat !== "content_and_artifact") onAnswer(answer)
    return answer
  }
  const target = isWrapper(given.func) ? Object.create(original, { func: { value: func } }) : given
  const invoke = (input: unknown, config: Config & { readonly config?: Config }) =>
    target.invoke(input, { ...config, signal, ...(config.config && { config: { ...config.config, signal } }) })
  return Object.create(original, { invoke: { value: invoke } })
}
