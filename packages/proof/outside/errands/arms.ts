/**
 * The three ways to run an errand: with the AI SDK alone, with an agent and plain contracts, and with an agent that has the
 * five kinds of tool, a named conversation and a log.
 */
import { Agent, AiSdkModel, AiTools } from "@toolscope/agent"
import { Contract, Log, Tool } from "@toolscope/core"
import { isStepCount, type ModelMessage, streamText, tool, wrapLanguageModel } from "ai"
import { Prompt } from "effect/ai"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Stream from "effect/Stream"
import { streamAnswer } from "./answers.ts"
import type { Errand, Verdict } from "./errands.ts"
import { definitions, type ToolName } from "./services.ts"

export type Model = ReturnType<typeof wrapLanguageModel>

/** Returns the last answer. */
export type Arm = (errand: Errand, model: Model, clock?: Clock.Clock) => Promise<string>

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

const forSmallModels = { declares: { plans: false }, maxTurns: 6, maxEqualTurns: 2 }

const withAgent =
  (contracts: "plain" | "kind", more?: typeof forSmallModels): Arm =>
  async (errand, model, clock) => {
    const undo = { compensate: ({ params }: Contract.Done) => Effect.sync(() => errand.tools.release!(params)) }
    const tools = listTools(errand).map(({ description, execute, name, parameters, [contracts]: contract }) =>
      Tool.fromPromise(name, {
        description,
        parameters,
        contract: name === "reserve" && contracts === "plain" ? Contract.compensable(undo) : contract,
        execute: async (params, { signal }) => execute(params, signal)
      })
    )
    // a model at the desk answers all conversations before any of them continues
    const Clerk = Agent.make("clerk", {
      instructions,
      tools,
      input: Prompt.Prompt,
      model: { timeout: "1 hour" },
      ...more
    })
    const converse = Effect.gen(function* () {
      let last = { history: Prompt.empty, output: "" }
      for (const content of errand.messages) {
        const events = Stream.runCollect(Clerk.stream(Prompt.concat(last.history, content)))
        const all = yield* contracts === "kind" ? AiTools.conversation("errand")(events) : events
        last = all.find((event) => event._tag === "Output")!
      }
      return last.output
    })
    return converse.pipe(
      Effect.provide([AiSdkModel.layer(model), Logger.layer([]), contracts === "kind" ? Log.layerMemory : Layer.empty]),
      (run) => (clock === undefined ? run : Effect.provideService(run, Clock.Clock, clock)),
      Effect.runPromise
    )
  }

export const arms = { direct, agent: withAgent("plain"), agentWithKinds: withAgent("kind") }

/** `agentWithKinds` with the options that the manual recommends for a small model. Runs only if it is named. */
export const small: Arm = withAgent("kind", forSmallModels)

export interface Played {
  readonly verdict: Verdict
  readonly turns: number
  /** The length of all requests, as JSON, with their tools. */
  readonly characters: number
  readonly error?: string
}

export const play = async (arm: Arm, errand: Errand, model: Model, clock?: Clock.Clock): Promise<Played> => {
  const sent = { turns: 0, characters: 0 }
  const opening = [...(errand.opening ?? [])]
  const counted = wrapLanguageModel({
    model,
    middleware: {
      transformParams: async ({ params }) => {
        sent.turns++
        sent.characters += JSON.stringify([params.prompt, params.tools]).length
        return params
      },
      wrapStream: async ({ doStream }) =>
        opening.length === 0 ? doStream() : { stream: streamAnswer([opening.shift()!], -sent.turns) }
    }
  })
  return arm(errand, counted, clock).then(
    (answer) => ({ verdict: errand.judge(answer), ...sent }),
    (error: unknown) => ({ verdict: errand.judge(""), ...sent, error: String(error) })
  )
}
