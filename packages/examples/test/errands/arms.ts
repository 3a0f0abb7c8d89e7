/**
 * The three ways to run an errand: with the AI SDK alone, with an agent and plain contracts, and with the facts of each tool.
 */
import { Agent, AiSdkModel } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { isStepCount, type ModelMessage, streamText, tool, wrapLanguageModel } from "ai"
import { Prompt } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as Stream from "effect/Stream"
import type { Errand, Verdict } from "./errands.ts"
import { definitions, type ToolName } from "./services.ts"

type Model = ReturnType<typeof wrapLanguageModel>

/** Returns the last answer. */
type Arm = (errand: Errand, model: Model) => Promise<string>

const instructions = "You run errands in a back office. Get them done with your tools, and keep your answers short."

const listTools = ({ tools }: Errand) =>
  Object.entries(tools).map(([name, execute]) => ({ name, execute, ...definitions[name as ToolName] }))

const direct: Arm = async (errand, model) => {
  const tools = Object.fromEntries(
    listTools(errand).map(({ description, execute, name, parameters }) => [
      name,
      tool({
        description,
        inputSchema: parameters,
        execute: async (input, { abortSignal }) => execute(input, abortSignal)
      })
    ])
  )
  const messages: Array<ModelMessage> = []
  let answer = ""
  for (const content of errand.messages) {
    messages.push({ role: "user", content })
    const result = streamText({ model, instructions, messages, tools, stopWhen: isStepCount(20) })
    answer = await result.text
    messages.push(...(await result.responseMessages))
  }
  return answer
}

const withAgent =
  (hasFacts: boolean): Arm =>
  async (errand, model) => {
    const undo = { compensate: ({ params }: Contract.Done) => Effect.sync(() => errand.tools.release!(params)) }
    const tools = listTools(errand).map(({ contract, execute, facts, name, ...rest }) =>
      Tool.fromPromise(name, {
        ...rest,
        contract: {
          ...(name === "reserve" ? Contract.compensable(undo) : contract),
          ...(hasFacts && facts)
        } as Contract.Contract,
        execute: async (params, { signal }) => execute(params, signal)
      })
    )
    const Clerk = Agent.make("clerk", { instructions, tools, input: Prompt.Prompt })
    let last = { history: Prompt.empty, output: "" }
    for (const content of errand.messages) {
      const events = Stream.runCollect(Clerk.stream(Prompt.concat(last.history, content)))
      const all = await Effect.runPromise(Effect.provide(events, [AiSdkModel.layer(model), Logger.layer([])]))
      last = all.find((event) => event._tag === "Output")!
    }
    return last.output
  }

export const arms = { direct, agent: withAgent(false), agentWithFacts: withAgent(true) }

export interface Played {
  readonly verdict: Verdict
  readonly turns: number
  /** The length of all requests, as JSON, with their tools. */
  readonly characters: number
  readonly error?: string
}

export const play = async (arm: Arm, errand: Errand, model: Model): Promise<Played> => {
  const sent = { turns: 0, characters: 0 }
  const counted = wrapLanguageModel({
    model,
    middleware: {
      transformParams: async ({ params }) => {
        sent.turns++
        sent.characters += JSON.stringify([params.prompt, params.tools]).length
        return params
      }
    }
  })
  return arm(errand, counted).then(
    (answer) => ({ verdict: errand.judge(answer), ...sent }),
    (error: unknown) => ({ verdict: errand.judge(""), ...sent, error: String(error) })
  )
}
