/**
 * The real provider packages in front of a scripted endpoint for chat completions, without a socket.
 */
import { createOpenAI } from "@ai-sdk/openai"
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import { OpenRouterClient, OpenRouterLanguageModel } from "@effect/ai-openrouter"
import { AiSdkModel } from "@toolscope/agent"
import { Effect, Layer, Logger, Redacted } from "effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"

/** The message of the model with its usage, or a refusal. */
export type Reply =
  { readonly message: object; readonly usage?: object; readonly model?: string; readonly finish?: object } | Response

export const says = (content: string, usage?: object): Reply => ({ message: { content }, ...(usage && { usage }) })

export const calling = (...calls: ReadonlyArray<readonly [name: string, params: object | string]>): Reply => ({
  message: {
    tool_calls: calls.map(([name, params], index) => ({
      index,
      id: `call_${index}`,
      type: "function",
      function: { name, arguments: typeof params === "string" ? params : JSON.stringify(params) }
    }))
  }
})

export const refusal = (message: string, status = 400): Reply =>
  Response.json({ error: { message, code: status } }, { status })

/** OpenRouter quotes the provider behind it only in the metadata. */
export const relayedRefusal = (message: string): Reply => {
  const raw = JSON.stringify({ type: "error", error: { type: "invalid_request_error", message } })
  return Response.json({ error: { message: "Provider returned error", code: 400, metadata: { raw } } }, { status: 400 })
}

/** A stream with status 200 and these events. */
export const eventStream = (...events: ReadonlyArray<object>): Reply =>
  new Response(events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(""), {
    headers: { "content-type": "text/event-stream" }
  })

const responseOf = (reply: Reply, isStream: boolean): Response => {
  if (reply instanceof Response) return reply
  const { message, model = "m", usage = { prompt_tokens: 10, completion_tokens: 5, total_tokens: 15 } } = reply
  const common = { id: "r", created: 1, model, system_fingerprint: "f" }
  const finish = { finish_reason: "tool_calls" in message ? "tool_calls" : "stop", ...reply.finish }
  if (!isStream) {
    const choices = [{ index: 0, message: { role: "assistant", ...message }, ...finish }]
    return Response.json({ ...common, object: "chat.completion", choices, usage })
  }
  const chunks = [
    { choices: [{ index: 0, delta: message, finish_reason: null }] },
    { choices: [{ index: 0, delta: {}, ...finish }], usage }
  ].map((fields) => `data: ${JSON.stringify({ ...common, object: "chat.completion.chunk", ...fields })}\n\n`)
  return new Response(`${chunks.join("")}data: [DONE]\n\n`, { headers: { "content-type": "text/event-stream" } })
}

export const endpoint = (reply: (request: any, count: number) => Reply) => {
  const requests: Array<any> = []
  const fetch: typeof globalThis.fetch = async (_, init) => {
    const request = Object(await new Response(init!.body).json())
    return responseOf(reply(request, requests.push(request)), request.stream === true)
  }
  const apiUrl = "http://model.invalid"
  const http = Layer.provide(FetchHttpClient.layer, Layer.succeed(FetchHttpClient.Fetch, fetch))
  const sdkModel = createOpenAI({ baseURL: apiUrl, apiKey: "key", fetch }).chat("local")
  const layers = {
    compat: OpenAiLanguageModel.layer({ model: "m" }).pipe(
      Layer.provide(OpenAiClient.layer({ apiUrl })),
      Layer.provide(http)
    ),
    openRouter: OpenRouterLanguageModel.layer({ model: "m" }).pipe(
      Layer.provide(OpenRouterClient.layer({ apiUrl, apiKey: Redacted.make("key") })),
      Layer.provide(http)
    ),
    sdk: AiSdkModel.layer(sdkModel)
  }
  return { requests, layers, sdkModel, fetch }
}

export const providers = ["compat", "openRouter", "sdk"] as const

/** Returns the value or the error, and the warnings. */
export const run = async (effect: Effect.Effect<any, any, any>, model: Layer.Layer<any>) => {
  const warnings: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => warnings.push(String(message)))])
  const ended = Effect.match(effect, { onSuccess: (value) => ({ value }), onFailure: (error) => ({ error }) })
  const end: { value?: any; error?: any } = await Effect.runPromise(
    Effect.provide(ended, [model, logger]) as Effect.Effect<object>
  )
  return { ...end, warnings }
}
