/**
 * An **agent** is a language model in a loop. The tool calls of each turn run in parallel, as one fan-out of a session.
 *
 * - The model can declare which calls are essential, or write a whole plan; or the application makes the plan (`plan`).
 *   By default, every call runs to its end.
 * - The model is called again only when all calls of the turn have ended, or were left behind and are reported as such.
 * - Every call has exactly one result. If a call did not succeed, the model reads what is known, and what to do.
 * - One bad call never fails the run. Every way to end has a tag ({@link End}).
 * - Under `Session.run`, an agent survives its process: the log has every answer of the model and every result, so
 *   nothing is asked, charged or run twice.
 *
 * @since 0.1.0
 */
import {
  type Budget,
  type Log,
  type Plan,
  type PlanError,
  Session,
  type SessionError,
  type Tool
} from "@toolscope/core"
import * as Effect from "effect/Effect"
import type * as Duration from "effect/Duration"
import type * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import type * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { End } from "./End.ts"
import type { Event } from "./Event.ts"
import type { AiError, AnyToolkit, AiTool, LanguageModel, Prompt, Toolkit } from "./internal/ai.ts"
import { messageOf } from "./internal/chat.ts"
import * as Legacy from "./internal/legacy/resume.ts"
import { loader as makeLoader } from "./internal/loaders.ts"
import { begin } from "./internal/loop.ts"
import type { BrokenArguments } from "./internal/received.ts"
import { type NoAnswer, subAgent } from "./internal/subAgent.ts"
import { summarize as makeSummarize } from "./internal/summarize.ts"

export type { Event } from "./Event.ts"
export type { BrokenArguments } from "./internal/received.ts"
export { NoAnswer } from "./internal/subAgent.ts"

/**
 * A list of tools, an Effect that returns the present list, or a toolkit of `effect/ai` with its handlers.
 *
 * @since 0.1.0
 */
export type Tools = ReadonlyArray<Tool.Any> | AnyToolkit<any> | Effect.Effect<ReadonlyArray<Tool.Any>, never, any>

/**
 * The services that the handlers of these tools require.
 *
 * @since 0.1.0
 */
export type Services<T> =
  T extends ReadonlyArray<infer U>
    ? U extends Tool.Tool<any, any, any, any, infer R>
      ? R
      : never
    : T extends Toolkit.Toolkit<infer All>
      ? AiTool.HandlersFor<All> | AiTool.HandlerServices<All[keyof All]>
      : T extends Toolkit.WithHandler<infer All>
        ? AiTool.HandlerServices<All[keyof All]>
        : T extends Effect.Effect<infer L extends ReadonlyArray<Tool.Any>, never, infer R>
          ? R | Services<L>
          : never

/**
 * A call that the model made, as the option `plan` receives it.
 *
 * @since 0.1.0
 */
export interface Call<R = any> {
  /** The id that the provider gave to the call. */
  readonly id: string
  readonly name: string
  /** `undefined` if the call is a plan that the model wrote. */
  readonly tool: Tool.Any | undefined
  /** JSON that fits the schema of the tool. */
  readonly params: unknown
  /** The policy that the model declared with the call. */
  readonly policy: "essential" | "advisory" | undefined
  /** The call as a plan. Put it into the plan of the turn, once. */
  readonly plan: Plan.Plan<unknown, unknown, R>
}

/**
 * @since 0.1.0
 */
export interface Options<T extends Tools> {
  /**
   * Names the agent in its span, `invoke_agent NAME`.
   *
   * @since 0.2.0
   */
  readonly name?: string
  /** The start of the conversation: text, messages, or the `history` of an earlier run. A `chat` needs none. */
  readonly prompt?: Prompt.RawInput
  /**
   * Lets people talk to the agent: it answers the messages that they send with {@link send}. Run it under `Session.run`, as
   * the last part of the program. Default `false`.
   */
  readonly chat?: boolean
  /**
   * The agent reads this list before each turn, so tools can come and go while it runs. Pass `servers.tools` of
   * `@toolscope/mcp` to follow MCP servers that change their tools.
   */
  readonly tools: T
  /**
   * Turns on code mode: pass `CodeMode.tool` of `@toolscope/code`, or `(tools) => CodeMode.tool(tools, options)`. The model then gets one tool,
   * `run_code`, and writes programs that call `tools`. Called again whenever the list of tools changes. Default: the model calls the tools itself.
   *
   * @since 0.2.0
   */
  readonly code?: (tools: ReadonlyArray<Tool.Any>) => Tool.Any
  /**
   * Makes one plan of the calls of a turn. A call that the plan leaves out does not run, and the model learns that.
   * Default: the plan that the model declared; calls without a declaration run to their end.
   */
  readonly plan?: (calls: ReadonlyArray<Call<Services<T>>>) => Plan.Plan<unknown, unknown, Services<T>>
  /** How the model may declare a policy. Default: in both ways, but not at all if you pass `plan` or `code`. */
  readonly declares?: {
    /** Whole plans, with a tool named `fanout`. */
    readonly plans?: boolean
    /** Whether a call is essential or advisory, with a parameter `toolscope_policy` that every tool gets. */
    readonly policies?: boolean
  }
  /**
   * Whether the model writes parameters in strict mode, wherever their schema allows that; see `StrictSchema`. Default
   * `true`.
   */
  readonly strict?: boolean
  /**
   * Repairs arguments that are not JSON, and returns them as an object or as JSON text. It must be synchronous.
   * If it returns `undefined`, the call does not run, and the model reads what is wrong.
   * Not called for half a call that the provider may have cut off.
   */
  readonly repair?: (broken: BrokenArguments) => { readonly [name: string]: unknown } | string | undefined
  /**
   * How much the model reads of the result of a call (default 50,000 characters), and of all results of a turn (default
   * 200,000). Longer texts lose their middle, which the model can read with the tool `toolscope_read_more`.
   */
  readonly resultLimits?: { readonly call?: number; readonly turn?: number }
  /**
   * Shortens the conversation for the model, before each of its answers. The conversation itself (`history`) stays whole. Keep the results of calls
   * together with the calls. Default: the model reads everything.
   *
   * A prompt that you return applies to one answer. The result of an Effect, such as that of {@link summarize}, is stored: from then on, `shorten`
   * receives the `system` messages, that result, and the messages since. The Effect runs within the call of the model, under its timeout and retries.
   */
  readonly shorten?: Shorten
  /** How often the model may answer; in a chat, to each message. Default 20. */
  readonly maxTurns?: number
  /** A session, or the options of a new one. Its budget limits the whole run, including the calls of the model. */
  readonly session?: Session.Session | Session.Options
  /** Settings for the tool calls of every turn. */
  readonly fanout?: Session.FanoutOptions
  readonly model?: {
    /** The most that one call of the model may cost, reserved before the call. Default: `{ tokens: 1 }`. */
    readonly ceiling?: Budget.Amounts
    /**
     * Computes the actual cost of a call. The tokens that were read from the provider's cache, or written to it, are parts of
     * `inputTokens`, and absent if zero. Default: `{ tokens: inputTokens + outputTokens }`.
     */
    readonly charge?: (usage: {
      readonly inputTokens: number
      readonly outputTokens: number
      readonly cacheReadTokens?: number
      readonly cacheWriteTokens?: number
    }) => Budget.Amounts
    /** How long the model may stay silent. Every streamed part of its answer restarts this time. Default 2 minutes. */
    readonly timeout?: Duration.Input
    /**
     * How many further attempts may follow an error that the provider marks as temporary, after 0.5 s, 1 s, 2 s, … If the
     * provider says how long to wait, none follows earlier. None follows once text has been streamed. Default 2.
     */
    readonly retries?: number
    /**
     * Puts a rate limit in front of the model: `RateLimit.tool({ key: "openai", limit: 60, window: "1 minute" })` of
     * `@toolscope/node`. All agents of this process whose limit has the same key share it. Default: no limit.
     */
    readonly limit?: (model: Tool.Any) => Tool.Any
  }
}

/**
 * Chooses what the model reads of a conversation; see the option `shorten`.
 *
 * @since 0.2.0
 */
export type Shorten = (
  history: Prompt.Prompt
) => Prompt.Prompt | Effect.Effect<Prompt.Prompt, AiError.AiError, LanguageModel.LanguageModel>

/**
 * The options of {@link summarize}. Lengths are in characters, and count neither files nor `system` messages.
 *
 * @since 0.2.0
 */
export interface SummarizeOptions {
  /** A longer conversation is summarised. Default 200,000, which is about 50,000 tokens. */
  readonly above?: number
  /** How much of the latest messages stays as it is; the last one always does. At most half of `above`. Default: a quarter. */
  readonly keep?: number
  /** The system message of the model that summarises. Default: keep goals, decisions, ids, changes and open work. */
  readonly instructions?: string
  /** Default: the model of the agent. */
  readonly languageModel?: Layer.Layer<LanguageModel.LanguageModel>
}

/**
 * Makes a `shorten` that has a model summarise the older messages whenever the conversation grows too long.
 *
 * Each summary is stored, and includes the one before it. Its tokens count in the budget and in `tokens`. If the model fails to write it, the run ends as
 * `ModelFailed` and no message is lost. Throws a `RangeError` if `above` or `keep` is out of range.
 *
 * @example
 * ```ts
 * import { Agent, ScriptedModel } from "@toolscope/agent"
 * import * as Effect from "effect/Effect"
 *
 * const model = ScriptedModel.make(["Ada plans a garden.", "In May."])
 * const prompt = [
 *   { role: "user", content: "I am Ada. ".repeat(100) },
 *   { role: "user", content: "When do I sow beans?" }
 * ] as const
 * const agent = Agent.run({ prompt, tools: [], shorten: Agent.summarize({ above: 1_000 }) })
 * await Effect.runPromise(Effect.provide(agent, model.layer))
 * console.log(JSON.stringify(model.prompts()[1]).includes("I am Ada")) // => false
 * ```
 *
 * @since 0.2.0
 */
export const summarize = (options: SummarizeOptions = {}): Shorten => makeSummarize(options)

/**
 * The options of {@link loader}.
 *
 * @since 0.2.0
 */
export interface LoaderOptions<T extends ReadonlyArray<Tool.Any>, P, R> {
  /** Tells the model which tools it can load. */
  readonly description?: string
  /** The tools that it can load. They may be loaders too. */
  readonly tools: T
  /** Default: none. */
  readonly parameters?: Schema.Codec<P, any>
  /** Chooses the names of the tools to load, for example by a search. Default: all. */
  readonly select?: (params: P) => Effect.Effect<ReadonlyArray<string>, never, R>
}

/**
 * Makes a tool that gives the agent more tools, from its next turn on. The model sees them only once it has called the loader.
 *
 * The log stores the names, so the tools are there after a restart, and for the rest of a chat. A tool whose name the agent already has is not loaded.
 * Throws a `TypeError` unless `tools` is an array of tools. An agent with `code` refuses loaders.
 *
 * @example
 * ```ts
 * import { Agent, ScriptedModel } from "@toolscope/agent"
 * import { Contract, Tool } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const Invoices = Tool.make("invoices", { contract: Contract.readOnly, handler: () => Effect.sync(() => console.log("read")) })
 * const Billing = Agent.loader("load_billing", { description: "Loads the tools for invoices", tools: [Invoices] })
 *
 * const model = ScriptedModel.layer([[{ call: "load_billing" }], [{ call: "invoices" }], "All are paid."])
 * await Effect.runPromise(Agent.run({ prompt: "Any debts?", tools: [Billing] }).pipe(Effect.provide(model))) // => read
 * ```
 *
 * @since 0.2.0
 */
export const loader = <
  const Name extends string,
  T extends ReadonlyArray<Tool.Any>,
  P = Record<string, never>,
  R = never
>(
  name: Name,
  options: LoaderOptions<T, P, R>
): Tool.Tool<Name, P, { readonly loaded: ReadonlyArray<string> }, never, Services<T> | R> =>
  makeLoader(name, options) as never

/**
 * A fault of the tools or options, or a session that cannot be used.
 *
 * @since 0.1.0
 */
export type RunError = PlanError.PlanError | SessionError.SessionError

/**
 * Runs an agent until it answers, or until one of the other {@link End}s.
 *
 * @example
 * ```ts
 * import { Agent, ScriptedModel } from "@toolscope/agent"
 * import { Contract, Tool } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 * import * as Schema from "effect/Schema"
 *
 * const Weather = Tool.make("weather", {
 *   parameters: Schema.Struct({ city: Schema.String }),
 *   contract: Contract.readOnly,
 *   handler: ({ city }) => Effect.succeed(`rain in ${city}`)
 * })
 * const model = ScriptedModel.layer([[{ call: "weather", params: { city: "Rome" } }], "Take an umbrella."])
 * const end = await Effect.runPromise(Agent.run({ prompt: "Rome?", tools: [Weather] }).pipe(Effect.provide(model)))
 * console.log(end._tag, end.turns) // => Answered 2
 * ```
 *
 * @since 0.1.0
 */
export const run = <T extends Tools>(
  options: Options<T>
): Effect.Effect<End, RunError, Services<T> | LanguageModel.LanguageModel> =>
  Effect.scoped(begin(options as Options<any>, undefined)) as never

/**
 * The options of {@link asTool}: those of an agent, and those of the tool around it.
 *
 * @since 0.2.0
 */
export interface AsToolOptions<T extends ReadonlyArray<Tool.Any>, R> extends Omit<
  Options<T>,
  "name" | "prompt" | "chat" | "session"
> {
  /** Tells the calling model what the agent is for. */
  readonly description?: string
  /** The system message of the agent. */
  readonly instructions?: string
  /** The options of the session that each call opens, such as its budget. */
  readonly session?: Session.Options
  /** Default: the model of the caller. */
  readonly languageModel?: Layer.Layer<LanguageModel.LanguageModel, never, R>
  /** How long the agent may stay silent. Default: no limit, because its model and its tools have their own. */
  readonly timeout?: Duration.Input
  /** How long one call may take, whatever happens in it. Default: no limit. */
  readonly totalTimeout?: Duration.Input
  /** Whether a person must agree before the agent starts. Its tools ask for their own approvals. Default `"never"`. */
  readonly approval?: Tool.Approval<{ readonly task: string }>
  readonly approvalExpires?: Duration.Input
}

/**
 * Makes a sub-agent: a tool that takes a `task`, runs an agent with its own tools, and returns its answer.
 *
 * This is a `Tool.composite`, so its contract follows from `tools`, and it can be suspended, recovered and undone. If the agent ends without an answer,
 * the call fails with {@link NoAnswer}, and the calling model reads what its calls did. Throws a `TypeError` if a tool is named `model`.
 *
 * @example
 * ```ts
 * import { Agent, ScriptedModel } from "@toolscope/agent"
 * import { Contract, Fanout, Plan, Tool } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const Search = Tool.make("search", { contract: Contract.readOnly, handler: () => Effect.succeed("three papers") })
 * const Research = Agent.asTool("research", { description: "Researches a topic", tools: [Search] })
 *
 * const model = ScriptedModel.layer([[{ call: "search" }], "I found three papers."])
 * const answer = Fanout.run(Plan.call(Research, { task: "Find papers on batteries" }))
 * console.log(await Effect.runPromise(Effect.provide(answer, model))) // => I found three papers.
 * ```
 *
 * @since 0.2.0
 */
export const asTool = <const Name extends string, T extends ReadonlyArray<Tool.Any>, R = LanguageModel.LanguageModel>(
  name: Name,
  options: AsToolOptions<T, R>
): Tool.Tool<Name, { readonly task: string }, string, NoAnswer, Services<T> | R> =>
  subAgent(name, options as AsToolOptions<any, any>) as never

/**
 * @since 0.1.0
 */
export interface SendOptions {
  /** Stops the model and the running calls first. Otherwise, the model reads the message with their results. Default `false`. */
  readonly stop?: boolean
  /** Names the message, so that you may send it again after an error: the agent reads the first message with each key. */
  readonly key?: string
}

/**
 * Sends a message to a chat, whether it runs or not, and returns the number of the message: text, or a list of texts and files. Then run the session:
 * `Session.run` returns the answer.
 *
 * @example
 * ```ts
 * import { Agent, ScriptedModel } from "@toolscope/agent"
 * import { Log, Session } from "@toolscope/core"
 * import * as Effect from "effect/Effect"
 *
 * const log = Log.memory() // in a service: SqliteLog or PostgresLog
 * const agent = Agent.run({ chat: true, tools: [] })
 * const post = (id: string, text: string) =>
 *   Effect.andThen(Agent.send(log, id, text), Session.run(agent, { id, log, ifRunning: "wait" }))
 *
 * const model = ScriptedModel.layer(["Hello Ada!", "You are Ada."])
 * await Effect.gen(function* () {
 *   yield* post("chat-1", "I am Ada")
 *   const end = yield* post("chat-1", "Who am I?")
 *   console.log(end._tag === "Answered" && end.text) // => You are Ada.
 * }).pipe(Effect.provide(model), Effect.runPromise)
 * ```
 *
 * @since 0.1.0
 */
export const send = (
  log: Log.Log,
  id: string,
  message: Tool.ModelOutput,
  options: SendOptions = {}
): Effect.Effect<number, Log.LogError> => Effect.suspend(() => Session.send(log, id, messageOf(message, options)))

/**
 * Runs an agent like {@link run}, and emits everything that happens, in order: what the model writes, what becomes of its
 * calls, what they ask, and what agents inside of them do. `Ended` is the last event. If you stop reading, the run is stopped
 * and drained.
 *
 * An agent that continues under `Session.run` emits its events from the start. Each answer that the log has is one `Text`.
 * Earlier answers of a chat are emitted as `Message` and `Text` only.
 *
 * @since 0.1.0
 */
export const stream = <T extends Tools>(
  options: Options<T>
): Stream.Stream<Event, RunError, Services<T> | LanguageModel.LanguageModel> =>
  streamed((reader) => begin(options as Options<any>, reader)) as never

const streamed = <E>(
  run: (reader: (event: Event) => void) => Effect.Effect<End, E, any>
): Stream.Stream<Event, E, any> =>
  Stream.callback<Event, E, any>(
    (queue) => Effect.andThen(Effect.scoped(run((event) => void Queue.offerUnsafe(queue, event))), Queue.end(queue)),
    { bufferSize: Infinity }
  )

/**
 * The options of {@link resume}. Pass the `tools`, `plan` and `declares` of the run that was suspended.
 *
 * @deprecated Run the agent under `Session.run`, which stores it in a log.
 * @since 0.1.0
 */
export interface ResumeOptions<T extends Tools> extends Omit<Options<T>, "prompt" | "chat">, Legacy.Replies {}

/**
 * @deprecated Run the agent under `Session.run`, which stores it in a log.
 * @since 0.1.0
 */
export type ResumeError = Legacy.ResumeError

/**
 * Continues the `state` of a `Suspended`, with replies to its questions: see `Fanout.resume`. Calls that have ended do
 * not run again, and `maxTurns` counts the earlier turns too.
 *
 * @deprecated Run the agent under `Session.run`, which stores it in a log.
 * @since 0.1.0
 */
export const resume = <T extends Tools>(
  state: unknown,
  options: ResumeOptions<T>
): Effect.Effect<End, ResumeError, Services<T> | LanguageModel.LanguageModel> =>
  Effect.scoped(Legacy.resumed(state, options as ResumeOptions<any>, undefined)) as never

/**
 * Does what {@link resume} does, and streams the events.
 *
 * @deprecated Run the agent under `Session.run`, which stores it in a log.
 * @since 0.1.0
 */
export const resumeStream = <T extends Tools>(
  state: unknown,
  options: ResumeOptions<T>
): Stream.Stream<Event, ResumeError, Services<T> | LanguageModel.LanguageModel> =>
  streamed((reader) => Legacy.resumed(state, options as ResumeOptions<any>, reader)) as never
