/**
 * A server that speaks the chat completions protocol, as a stream. Each request gets the next answer of a script.
 */
import { OpenAiClient, OpenAiLanguageModel } from "@effect/ai-openai-compat"
import { OpenRouterClient, OpenRouterLanguageModel } from "@effect/ai-openrouter"
import * as Effect from "effect/Effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import type * as Scope from "effect/Scope"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"

export interface Call {
  readonly id: string
  readonly name: string
  /** JSON, as the model writes it. */
  readonly arguments: string
  /** Gemini signs its thinking on a call. */
  readonly signature?: string
}

/** An answer of the model, or a fault of the server. */
export type Answer =
  | {
      readonly text?: string
      readonly calls?: ReadonlyArray<Call>
      readonly finish?: "stop" | "length" | "tool_calls" | "content_filter" | "eos"
      readonly reasoning?: string
      /** Anthropic signs its thinking, and OpenRouter passes that on. */
      readonly signature?: string
      /** Sent in place of the end, as vLLM does. */
      readonly error?: { readonly code: number; readonly message: string }
      /** Splits arguments into pieces of so many characters. */
      readonly pieces?: number
      /** Closes the connection before the end. */
      readonly isBroken?: boolean
    }
  | { readonly status: number; readonly headers?: Record<string, string>; readonly message?: string }

export interface Message {
  readonly role: string
  readonly content: string | null
  readonly tool_call_id?: string
  readonly tool_calls?: ReadonlyArray<{
    readonly id: string
    readonly function: { readonly name: string; readonly arguments: string }
  }>
}

export interface Request {
  readonly messages: ReadonlyArray<Message>
  readonly tools?: ReadonlyArray<{ readonly function: { readonly name: string; readonly parameters: unknown } }>
}

const chunk = (fields: object): string =>
  `data: ${JSON.stringify({ id: "c", object: "chat.completion.chunk", created: 0, model: "m", ...fields })}\n\n`
const delta = (content: object, finish: string | null = null): string =>
  chunk({ choices: [{ index: 0, delta: content, finish_reason: finish }] })

export const send = (response: ServerResponse, answer: Answer): void => {
  if ("status" in answer) {
    response.writeHead(answer.status, { "content-type": "application/json", ...answer.headers })
    response.end(JSON.stringify({ error: { message: answer.message ?? "not now" } }))
    return
  }
  const { calls = [], finish = calls.length > 0 ? "tool_calls" : "stop", isBroken, pieces = Infinity, text } = answer
  response.writeHead(200, { "content-type": "text/event-stream" })
  if (answer.reasoning !== undefined) response.write(delta({ role: "assistant", reasoning: answer.reasoning }))
  if (answer.signature !== undefined) {
    const detail = { type: "reasoning.text", text: "Hm.", signature: answer.signature, format: "anthropic-claude-v1" }
    response.write(delta({ role: "assistant", reasoning_details: [detail] }))
  }
  if (text !== undefined) response.write(delta({ role: "assistant", content: text }))
  calls.forEach(({ arguments: all, id, name, signature }, index) => {
    const signed = signature === undefined ? {} : { extra_content: { google: { thought_signature: signature } } }
    response.write(
      delta({ tool_calls: [{ index, id, type: "function", function: { name, arguments: "" }, ...signed }] })
    )
    for (let at = 0; at < all.length; at += pieces)
      response.write(delta({ tool_calls: [{ index, function: { arguments: all.slice(at, at + pieces) } }] }))
  })
  if (isBroken === true) {
    // the client reads what has been sent before it sees the end of the connection
    setImmediate(() => response.destroy())
    return
  }
  if (answer.error !== undefined) {
    response.end(`data: ${JSON.stringify({ error: answer.error })}\n\ndata: [DONE]\n\n`)
    return
  }
  response.write(delta({}, finish))
  response.end(
    `${chunk({ choices: [], usage: { prompt_tokens: 11, completion_tokens: 7, total_tokens: 18 } })}data: [DONE]\n\n`
  )
}

/** Serves on this machine until the scope closes. `answer` is called with each request. */
export const serve = (answer: (request: Request, count: number) => Answer): Effect.Effect<string, never, Scope.Scope> =>
  listen((request, response, count) => {
    send(response, answer(request, count))
  })

/** Serves requests with a JSON body until the scope closes, and returns the base URL. */
export const listen = (
  respond: (request: any, response: ServerResponse, count: number) => void
): Effect.Effect<string, never, Scope.Scope> =>
  Effect.gen(function* () {
    let count = 0
    const server = createServer((request, response) => {
      if (request.method !== "POST") return void response.writeHead(404).end()
      let text = ""
      request.setEncoding("utf8").on("data", (part: string) => (text += part))
      request.on("end", () => {
        respond(JSON.parse(text), response, ++count)
      })
    })
    yield* Effect.acquireRelease(
      Effect.callback<void>((resume) => {
        server.listen(0, "127.0.0.1", () => {
          resume(Effect.void)
        })
      }),
      () =>
        Effect.callback<void>((resume) => {
          server.close(() => {
            resume(Effect.void)
          })
          server.closeAllConnections()
        })
    )
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`
  })

/** The model of such a server, through the provider packages of Effect. */
export const models = {
  "@effect/ai-openai-compat": (apiUrl: string) =>
    OpenAiLanguageModel.layer({ model: "m" }).pipe(
      Layer.provide(OpenAiClient.layer({ apiUrl })),
      Layer.provide(FetchHttpClient.layer)
    ),
  "@effect/ai-openrouter": (apiUrl: string) =>
    OpenRouterLanguageModel.layer({ model: "m" }).pipe(
      Layer.provide(OpenRouterClient.layer({ apiUrl, apiKey: Redacted.make("key") })),
      Layer.provide(FetchHttpClient.layer)
    )
}
