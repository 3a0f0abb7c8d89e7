/**
 * A language model that follows a script, for tests and examples. It needs no network.
 *
 * @since 0.1.0
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { type AiError, LanguageModel, type Prompt } from "./internal/effectAi.ts"
import { type AnswerPart, finishPart, type StreamedPart } from "./internal/provider/ai.ts"

/**
 * A call that the model makes. The default `id` consists of the turn and the position: `call_2_1`.
 *
 * @since 0.1.0
 */
export interface ScriptedCall {
  readonly call: string
  readonly params?: unknown
  readonly id?: string
  /** Whether the provider ran the tool itself. */
  readonly providerExecuted?: boolean
  /**
   * How long the model takes to write this call, after the one before. Default 0.
   *
   * @since 0.3.0
   */
  readonly after?: Duration.Input
}

/**
 * One answer of the model: text, calls, or both; or a failure.
 *
 * @since 0.1.0
 */
export type Turn =
  | string
  | ReadonlyArray<ScriptedCall>
  | {
      readonly text?: string
      readonly calls?: ReadonlyArray<ScriptedCall>
      /** Default: `tool-calls` where there are calls, else `stop`. */
      readonly finish?: "stop" | "length" | "content-filter" | "tool-calls" | "error" | "pause" | "other" | "unknown"
      /** Default 10 and 5. */
      readonly tokens?: { readonly input: number; readonly output: number }
      readonly after?: Duration.Input
    }
  | { readonly fail: AiError.AiError; readonly after?: Duration.Input }

/**
 * The answers in order, of which the last one repeats; or a function that answers a conversation.
 *
 * @since 0.1.0
 */
export type Script = ReadonlyArray<Turn> | ((prompt: Prompt.Prompt, turn: number) => Turn)

interface Answer {
  readonly parts: ReadonlyArray<AnswerPart>
  /** The time before each part, if a call has one. */
  readonly pauses: ReadonlyArray<Duration.Input | undefined>
  readonly text: string
  readonly after: Duration.Input
}

const answerOf = (turn: Turn, number: number): Effect.Effect<Answer, AiError.AiError> => {
  const scripted =
    typeof turn === "string"
      ? { text: turn }
      : Array.isArray(turn)
        ? { calls: turn as ReadonlyArray<ScriptedCall> }
        : turn
  if ("fail" in scripted) return Effect.delay(Effect.fail(scripted.fail), scripted.after ?? 0)
  const {
    after = 0,
    calls = [],
    text = "",
    tokens = { input: 10, output: 5 }
  } = scripted as Exclude<Turn, string | ReadonlyArray<ScriptedCall> | { readonly fail: unknown }>
  const { finish = calls.length > 0 ? "tool-calls" : "stop" } = scripted as { readonly finish?: "stop" }
  const parts = calls.map(({ call: name, id, params = {}, providerExecuted = false }, i): AnswerPart => ({
    type: "tool-call",
    id: id ?? `call_${number}_${i + 1}`,
    name,
    params,
    providerExecuted
  }))
  return Effect.succeed({
    parts: [...parts, finishPart(finish, tokens)],
    pauses: calls.map(({ after }) => after),
    text,
    after
  })
}

/**
 * Provides the model.
 *
 * @example
 * ```ts
 * import { ScriptedModel } from "@toolscope/agent"
 * import * as Effect from "effect/Effect"
 * import { LanguageModel } from "effect/ai"
 *
 * const hello = LanguageModel.generateText({ prompt: "Hello" }).pipe(Effect.provide(ScriptedModel.layer(["Good day."])))
 * console.log((await Effect.runPromise(hello)).text) // => Good day.
 * ```
 *
 * @since 0.1.0
 */
export const layer = (script: Script): Layer.Layer<LanguageModel.LanguageModel> => make(script).layer

/**
 * Provides the model, and records the conversations that it receives.
 *
 * @since 0.1.0
 */
export const make = (
  script: Script
): {
  readonly layer: Layer.Layer<LanguageModel.LanguageModel>
  readonly prompts: () => ReadonlyArray<Prompt.Prompt>
} => {
  const prompts: Array<Prompt.Prompt> = []
  const next = (prompt: Prompt.Prompt): Effect.Effect<Answer, AiError.AiError> =>
    Effect.suspend(() => {
      prompts.push(prompt)
      const turn =
        typeof script === "function"
          ? script(prompt, prompts.length)
          : (script[prompts.length - 1] ?? script.at(-1) ?? "")
      return Effect.flatMap(answerOf(turn, prompts.length), (answer) =>
        Effect.delay(Effect.succeed(answer), answer.after)
      )
    })
  const service = LanguageModel.make({
    generateText: ({ prompt }) =>
      Effect.map(next(prompt), ({ parts, text }) => [
        ...(text === "" ? [] : [{ type: "text" as const, text }]),
        ...parts
      ]),
    streamText: ({ prompt }) =>
      Stream.unwrap(
        Effect.map(next(prompt), ({ parts, pauses, text }) => {
          const words = text === "" ? [] : text.split(/(?<= )/)
          const deltas = words.map((delta): StreamedPart => ({ type: "text-delta", id: "text", delta }))
          const start: StreamedPart = { type: "text-start", id: "text" }
          const end: StreamedPart = { type: "text-end", id: "text" }
          const said = words.length === 0 ? [] : [start, ...deltas, end]
          const streamed = Stream.fromIterable([...said, ...(parts as ReadonlyArray<StreamedPart>)])
          if (pauses.every((pause) => pause === undefined)) return streamed
          return Stream.mapEffect(Stream.rechunk(streamed, 1), (part, i) =>
            Effect.as(Effect.sleep(pauses[i - said.length] ?? 0), part)
          )
        })
      )
  })
  return { layer: Layer.effect(LanguageModel.LanguageModel, service), prompts: () => [...prompts] }
}
