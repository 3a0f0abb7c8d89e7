/**
 * One step of an agent over HTTP, with the real provider packages: the model streams its calls, they run, and the model answers.
 */
import { createOpenAI } from "@ai-sdk/openai"
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import { Agent } from "@toolscope/agent"
import { Contract, Tool } from "@toolscope/core"
import { stepCountIs, streamText, tool } from "ai"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as z from "zod"

export type Read = (params: { readonly millis: number }) => Promise<string>

/** Rejects unless the model has given its final answer. */
export type Step = (prompt: string) => Promise<void>

const sdk = (url: string, execute: Read): Step => {
  const model = createOpenAI({ baseURL: url, apiKey: "none" }).chat("scripted")
  const tools = { read: tool({ inputSchema: z.object({ millis: z.number() }), execute }) }
  return async (prompt) => {
    const result = streamText({ model, tools, prompt, stopWhen: stepCountIs(2) })
    for await (const part of result.stream) if (part.type === "error") throw part.error
    const reason = await result.finishReason
    if (reason !== "stop") throw new Error(`streamText ended with ${reason}`)
  }
}

const agent =
  (options: { readonly early?: boolean }) =>
  (url: string, execute: Read): Step => {
    // one client for all steps, as in a server
    const runtime = ManagedRuntime.make(
      OpenAiLanguageModel.layer({ model: "scripted" }).pipe(
        Layer.provide(OpenAiClient.layer({ apiUrl: url })),
        Layer.provide(FetchHttpClient.layer)
      )
    )
    const parameters = Schema.Struct({ millis: Schema.Number })
    const tools = [Tool.fromPromise("read", { parameters, contract: Contract.readOnly, execute })]
    return async (prompt) => {
      const last = Option.getOrThrow(
        await runtime.runPromise(Stream.runLast(Agent.stream({ prompt, tools, ...options })))
      )
      const end = last._tag === "Ended" ? last.end._tag : last._tag
      if (end !== "Answered") throw new Error(`the agent ended as ${end}`)
    }
  }

export const contenders = { sdk, agent: agent({}), early: agent({ early: true }) }

export type Name = keyof typeof contenders
