/**
 * A `ReplyTracker` follows the turns of one reply of the agent, and drives the SDK's callbacks for them. A
 * `Generation` stands for one call of `streamText`, and a message that arrives during the reply begins a new one.
 *
 * The agent calls the methods of `Steps`. When it replays stored turns after a restart, it calls only those that begin
 * with `on`.
 */
import type { End } from "@toolscope/agent"
import {
  type Answer,
  asJson,
  type Chunk,
  withoutOwnWaitParams,
  type Page,
  type Prompt,
  type Result,
  type Steps,
  waitResultToText,
  waitName
} from "@toolscope/agent/internal/shared/chats"
import type { ModelMessage, PrepareStepResult, ToolSet } from "ai"
import { type ChatContext, currentChat } from "../context.ts"
import type { AsyncContexts, RunInContext } from "../asyncContexts.ts"
import type { ChatsOptions } from "../types.ts"
import { makeWriter } from "../writer.ts"
import { Generation, callSafely } from "./generation.ts"
import { type StepFacts, toModelMessages, type Step, unwrapValue } from "./results.ts"

/** The parts of the service that every reply uses. */
export interface ServiceParts {
  readonly options: ChatsOptions
  readonly asyncContexts: AsyncContexts
  /** The tools of the AI SDK among the option `tools`. */
  readonly sdkTools: ReadonlyMap<string, ToolSet[string]>
  /** The name of the provider's wait tool among them. */
  readonly waitToolName: string | undefined
  readonly rename: (chat: string, title: string) => Promise<void>
}

/** One call of the model, with all its attempts. */
export interface Turn {
  readonly number: number
  readonly history: Prompt.Prompt
  /** The tools of the model's calls, by id. */
  readonly toolNameByCallId: Map<string, string>
  /** The calls whose whole value the page has. */
  readonly shownCallIds: Set<string>
  messages?: Array<ModelMessage>
  /** The result of `prepareStep`, which further attempts reuse. */
  prepared?: Promise<PrepareStepResult<ToolSet, ChatContext>> | undefined
  /** The model for which `prepareStep` has run, and what the steps before had left it. */
  preparedFor?: { readonly model: object; readonly overrides: Generation["overrides"] }
  /** The event of `onStepStart`. */
  stepStartEvent?: object
  /** The tools that the model may call, if the step restricts them. */
  callableTools?: ReadonlyArray<string>
  /**
   * The tools with `deferLoading` that `prepareStep` has left active. A tool search may run after a restart, so the
   * response stores them, as `searched`.
   */
  searchableTools?: ReadonlyArray<string> | undefined
  /** The tools whose declarations the model has got. */
  declaredTools?: ReadonlyArray<string>
  /** Whether `activeTools` or `offer` has switched the wait tool off. */
  isWaitOff?: boolean
  /** What the step has beyond its messages, such as its usage. */
  facts?: StepFacts
  request?: Step["request"]
  /** The error of the last attempt, as the provider has thrown it. */
  error?: unknown
}

/** The options that read the facts of a step. Without any of them, the facts need not be stored. */
const optionsThatReadSteps = [
  "messageMetadata",
  "onAbort",
  "onChunk",
  "onEnd",
  "onStepEnd",
  "onStepStart",
  "prepareStep",
  "stopWhen"
] as const

/** The end of a reply waits at most this long for the title. */
const titleTimeoutMillis = 10_000

const isBuiltInTool = (name: string): boolean => /^(fanout$|run_code$|toolscope_)/.test(name)

export class ReplyTracker implements Steps {
  readonly service: ServiceParts
  readonly page: Page
  generation!: Generation
  turn!: Turn
  /** Runs code of the application in the async context of the chat's own request. */
  runInChatContext: RunInContext = (run) => run()
  /** The deferred tools that the searches of this reply have found. The model may have read only an excerpt of their results. */
  readonly foundToolNames: Set<string> = new Set()
  /** The generations that a message has ended, and whose `onEnd` is due. */
  private supersededGenerations: Array<Generation> = []
  /** `"stopped"`: the application has ended the reply, so the model was not asked in the last turn. */
  private state: "notStarted" | "running" | "stopped" = "notStarted"
  /** By id: the calls without a result. An async call may start and end in a later turn than its own. */
  private readonly openCalls = new Map<string, { readonly turn: Turn; readonly input: unknown }>()
  private titleStored: Promise<void> | undefined

  constructor(service: ServiceParts, page: Page) {
    this.service = service
    this.page = page
  }

  /** The conversation that the model has answered in this turn. */
  get messages(): Array<ModelMessage> {
    return this.getMessages(this.turn)
  }

  getMessages(turn: Turn): Array<ModelMessage> {
    return (turn.messages ??= toModelMessages(turn.history, this.service.waitToolName).filter(
      ({ role }) => role !== "system"
    ))
  }

  get hasOpenCalls(): boolean {
    return this.openCalls.size > 0
  }

  findTurnOfCall(callId: string): Turn {
    return this.openCalls.get(callId)?.turn ?? this.turn
  }

  /** `hasNewMessage`: the agent has read a message since the turn before, which begins a new generation. */
  onTurn(number: number, history: Prompt.Prompt, hasNewMessage: boolean): void {
    const previousGeneration = this.state === "notStarted" ? undefined : this.generation
    previousGeneration?.closeStep(history)
    this.state = "running"
    this.turn = { number, history, toolNameByCallId: new Map(), shownCallIds: new Set() }
    if (previousGeneration !== undefined && !hasNewMessage) return
    if (previousGeneration !== undefined) this.supersededGenerations.push(previousGeneration)
    this.generation = new Generation(this.service.options, this.page, currentChat(), this.service.waitToolName)
    this.runInChatContext = this.service.asyncContexts.forChat(this.generation.chat)
  }

  onAnswer(answer: Answer): void {
    const { toolNameByCallId, history, request = {} } = this.turn
    this.supersededGenerations = []
    this.turn.searchableTools = (answer.step as { readonly searched?: ReadonlyArray<string> } | undefined)?.searched
    // An `isUnasked` response only records that the application ended the reply without asking the model.
    if (answer.isUnasked === true) this.state = "stopped"
    // A response without `step` comes from an earlier release. Leave its calls out, so that their `execute` gets the
    // same `toolCallId`, the idempotency key, as before.
    if (answer.step !== undefined) for (const { id, name } of answer.calls) toolNameByCallId.set(id, name)
    for (const { id, name, params } of answer.calls)
      this.openCalls.set(id, {
        turn: this.turn,
        input: this.isProviderWaitCall(name) ? withoutOwnWaitParams(params) : params
      })
    this.generation.onAnswer(answer, history.content.length, request)
  }

  private isProviderWaitCall(tool: string): boolean {
    return tool === waitName && this.service.waitToolName !== undefined
  }

  /**
   * Sends the page the whole values of which the model reads only an excerpt or a conversion. The tools of the AI SDK
   * do that themselves. Plans and programs are left out, because their results hold errors.
   */
  onResults(wholeResults: ReadonlyArray<Result>, resultsAsRead: ReadonlyArray<Result>): void {
    const { sdkTools, options, waitToolName } = this.service
    const renamedResults = wholeResults.map((result) =>
      this.isProviderWaitCall(result.name)
        ? { ...result, name: waitToolName!, result: waitResultToText(result.result) }
        : result
    )
    this.generation.onResults(renamedResults, (id) => this.openCalls.get(id)?.input)
    for (const [index, result] of wholeResults.entries()) {
      const { id, isFailure, modelOutput, name } = result
      const turn = this.findTurnOfCall(id)
      this.openCalls.delete(id)
      const showOnPage = (output: unknown) =>
        this.page.write(
          asJson({ type: "tool-output-available", toolCallId: id, output }) as Chunk,
          `${turn.number} ${id}`
        )
      if (this.isProviderWaitCall(name)) showOnPage(renamedResults[index]!.result)
      if (isFailure || turn.shownCallIds.has(id) || isBuiltInTool(name)) continue
      // A result that was cut has the `texts` from which the model can read the rest.
      const wasCut = resultsAsRead[index]?.texts !== undefined
      const mustShow = modelOutput === undefined ? wasCut : options.showValues === true && !sdkTools.has(name)
      if (mustShow) showOnPage(unwrapValue(result))
    }
  }

  /** Runs before each attempt of the model. `false` ends the reply, because `stopWhen` holds. */
  mayAsk(): Promise<boolean> {
    return this.runInChatContext(async () => {
      if (this.turn.number === 1) this.titleStored ??= callSafely("title", () => this.makeTitle(), undefined)
      for (const earlier of this.supersededGenerations.splice(0)) await earlier.finish("model")
      await this.generation.reportLastStep()
      // If `prepareStep` has run, this is a further attempt, and `stopWhen` was checked before the first.
      return this.turn.prepared !== undefined || !(await this.generation.meetsStopCondition())
    })
  }

  private async makeTitle(): Promise<void> {
    const { options, rename } = this.service
    const { chat } = this.generation
    const userMessages = this.turn.history.content.filter((message) => message.role === "user")
    if (options.title === undefined) return
    // Earlier exchanges in the first turn show that the chat was imported, and so has its title.
    const isImported =
      userMessages.length > 1 && options.prompt === undefined && this.messages.length > userMessages.length
    if (isImported) return
    const text = userMessages
      .at(-1)!
      .content.flatMap((part) => (part.type === "text" ? part.text : []))
      .join("\n")
    await rename(chat.chatId, await options.title({ text, chat, writer: makeWriter(this.page) }))
  }

  listDeclared(): ReadonlyArray<string> {
    return this.turn.declaredTools ?? []
  }

  /** What the agent stores with the response, so that a replay gives the same step. */
  decided(): Pick<Answer, "active" | "holdsCalls" | "step"> {
    const { callableTools, facts = {}, isWaitOff, searchableTools } = this.turn
    const areFactsRead =
      this.generation.observesToolCalls || optionsThatReadSteps.some((name) => this.service.options[name])
    return {
      ...(callableTools && { active: callableTools }),
      // Without a wait tool, the turn waits for all its calls, so none becomes async.
      ...(isWaitOff && { holdsCalls: true }),
      step: areFactsRead ? asJson({ ...facts, searched: searchableTools }) : {}
    }
  }

  /** `end` says why the reply has ended. Without one, a later run of the chat continues it. */
  async end(end: End.End | undefined): Promise<void> {
    if (this.state === "notStarted") return
    const { generation, turn } = this
    this.service.asyncContexts.forget(generation.chat, this.runInChatContext)
    if (end === undefined) return generation.pauseTrace(turn.history)
    generation.closeStep(end.history)
    await this.runInChatContext(() => callSafely("the report of an answer's end", () => this.reportEnd(end), undefined))
    if (this.titleStored === undefined || this.service.options.title === undefined) return
    const timedOut = Promise.withResolvers<undefined>()
    const timer = setTimeout(timedOut.resolve, titleTimeoutMillis, undefined)
    await Promise.race([this.titleStored, timedOut.promise])
    clearTimeout(timer)
  }

  private async reportEnd(end: End.End): Promise<void> {
    const { generation, turn } = this
    for (const earlier of this.supersededGenerations.splice(0)) await earlier.finish("model")
    if (end._tag === "Stopped") return generation.abort()
    if (end._tag !== "ModelFailed")
      return generation.finish(this.state === "stopped" || end._tag === "TurnsExceeded" ? "stop-condition" : "model")
    const error = turn.error ?? end.error
    if (turn.stepStartEvent !== undefined) await generation.notify("onStepError", { ...turn.stepStartEvent, error })
    await generation.fail(error)
  }
}
