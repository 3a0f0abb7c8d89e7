/**
 * Plays turns through a graph with `@toolscope/langgraph`. Claims come only from the messages in the checkpointer.
 */
import { AIMessage, type BaseMessage } from "@langchain/core/messages"
import { tool } from "@langchain/core/tools"
import { interrupt, MemorySaver } from "@langchain/langgraph"
import * as z from "zod"
import { capabilities } from "../src/internal/runnerChecks.ts"
import { Claims, describe, make, type Returned, type Runner, type Turn } from "./common.ts"
import { questionsOf, resumeWith, waiting } from "./langchain-shared.ts"
import { callOf, idOf, settings, statusOf } from "./toolscope-shared.ts"

export const adapter = await import("@toolscope/langgraph")
export const checkpointer = new MemorySaver()

export const toolsOf = ({ tools }: Turn) =>
  tools.map(({ asks, description, execute, name }) =>
    tool(
      async (params, { signal }) =>
        asks && interrupt({ call: name }) !== true ? "denied" : execute(params, { signal }),
      { name, description, schema: z.object({}) }
    )
  )

export const modelOf =
  ({ calls }: Turn, forEver: boolean) =>
  (messages: ReadonlyArray<BaseMessage>) =>
    forEver || messages.length === 1
      ? new AIMessage({
          content: "",
          tool_calls: calls.map(({ id, tool }) => ({ id: idOf(id), name: tool, args: {} }))
        })
      : new AIMessage("done")

export const runnerOf = (name: string, version: string, graphOf: (turn: Turn, forEver: boolean) => any): Runner => {
  const play = async (turn: Turn, thread: string, input: unknown, forEver = false): Promise<Returned> => {
    const graph = graphOf(turn, forEver)
    const configurable = { thread_id: thread }
    let error: string | undefined
    const state = await graph
      .invoke(input, adapter.scoped({ configurable, signal: turn.signal }))
      .catch(async (thrown: Error) => {
        if (thrown.name === "UnknownInterruptError") throw thrown
        error = describe(thrown)
        return (await graph.getState({ configurable })).values
      })
    const claims = new Claims()
    for (const { content, metadata, tool_call_id: id } of state.messages ?? []) {
      if (id === undefined) continue
      const { isRunning, outcome = content === "denied" ? "Denied" : "Succeeded" } = metadata?.toolscope ?? {}
      // a warning stands in a line before the value
      claims.add({
        call: callOf(id),
        status: statusOf[outcome as "Failed"],
        value: content.split("\n").at(-1),
        running: isRunning
      })
    }
    const questions = questionsOf(state.__interrupt__)
    waiting(questions).forEach(claims.add)
    return { claims: claims.all, questions, state: thread, error }
  }
  const go = () => ({ messages: [{ role: "user", content: "go" }] })
  return make({
    name,
    version,
    settings: `${settings}; scoped()`,
    can: capabilities,
    turn: (turn) => play(turn, crypto.randomUUID(), go()),
    loop: (turn) => play(turn, crypto.randomUUID(), go(), true),
    resume: (turn, thread, answers) => play(turn, thread as string, resumeWith(answers))
  })
}
