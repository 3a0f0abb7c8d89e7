import { AIMessage, ToolMessage } from "@langchain/core/messages"
import { tool } from "@langchain/core/tools"
import { Annotation, Command, interrupt, MemorySaver, MessagesAnnotation, StateGraph } from "@langchain/langgraph"
import { quorum } from "@toolscope/promise"
import { setTimeout as sleep } from "node:timers/promises"
import * as z from "zod"

export const make = (name: string, run: (config: any) => unknown) =>
  tool(async (_, config) => run(config), { name, description: name, schema: z.object({}) })

/** Tools, and a log of what they did. */
export const world = () => {
  const log: Array<string> = []
  return {
    log,
    acts: (name: string, millis = 0) => make(name, async () => (await sleep(millis), log.push(name), name)),
    asks: (name: string) => make(name, () => (log.push(`${name}=${String(interrupt(name))}`), name))
  }
}
export const slow = (name: string, millis = 60_000) => make(name, ({ signal }) => sleep(millis, name, { signal }))

export const State = Annotation.Root({ ...MessagesAnnotation.spec, user: Annotation<string>() })
export const asking = (...names: Array<string>) =>
  new AIMessage({ content: "", tool_calls: names.map((name) => ({ id: `id_${name}`, name, args: {} })) })
export const input = (...names: Array<string>) => ({ messages: [asking(...names)], user: "Ada" })
export const graphOf = (node: any, options = {}) =>
  new StateGraph(State)
    .addNode("tools", node, options)
    .addEdge("__start__", "tools")
    .compile({ checkpointer: new MemorySaver() })
export const thread = () => ({ configurable: { thread_id: crypto.randomUUID() } })
export const said = ({ messages }: any): Array<string> =>
  messages.filter(ToolMessage.isInstance).map(({ content }: any) => content)
export const asked = (state: any) => (state.__interrupt__ ?? []).map(({ value }: any) => value)
export const resume = (answer: unknown) => new Command({ resume: answer }) as any
export const answering = (state: any, ...names: Array<string>) =>
  resume(
    Object.fromEntries(
      state.__interrupt__.flatMap(({ id, value }: any) => (names.includes(value) ? [[id, `for ${value}`]] : []))
    )
  )
export const needing = (need: number) => (calls: ReadonlyArray<any>) =>
  quorum(
    need,
    calls.map(({ plan }) => plan)
  )
export const rejection = (promise: Promise<unknown>): Promise<Error> =>
  promise.then(
    () => Promise.reject(new Error("it did not reject")),
    (error) => error
  )
