/**
 * A `Follower` owns the turns of one answer of the agent. A message that arrives meanwhile begins a new `Generation`.
 */
import type { End } from "@toolscope/agent"
import {
  type Answer,
  asJson,
  type Chunk,
  inputOfWait,
  type Page,
  type Prompt,
  type Result,
  type Steps,
  textOfWait,
  waitName
} from "@toolscope/agent/internal/shared/chats"
import type { ModelMessage, PrepareStepResult, ToolSet } from "ai"
import { type ChatContext, currentChat } from "../context.ts"
import type { Stores, Within } from "../stores.ts"
import type { ChatsOptions } from "../types.ts"
import { writerFor } from "../writer.ts"
import { Generation, quietly } from "./generation.ts"
import { type Facts, modelMessagesOf, type Step, valueIn } from "./results.ts"

/** The parts of the service that every answer uses. */
export interface Shared {
  readonly options: ChatsOptions
  readonly stores: Stores
  /** The tools of the AI SDK among the option `tools`. */
  readonly definitions: ReadonlyMap<string, ToolSet[string]>
  /** The name of the provider's wait tool among them. */
  readonly wait: string | undefined
  readonly rename: (chat: string, title: string) => Promise<void>
}

/** One call of the model, with all its attempts. */
export interface Turn {
  readonly number: number
  readonly history: Prompt.Prompt
  /** The tools of the model's calls, by id. */
  readonly calls: Map<string, string>
  /** The calls whose whole value the page has. */
  readonly shown: Set<string>
  messages?: Array<ModelMessage>
  prepared?: Promise<PrepareStepResult<ToolSet, ChatContext>> | undefined
  /** The model for which `prepareStep` has run, and what the steps before had left it. */
  preparedFor?: { readonly model: object; readonly carried: Generation["carried"] }
  /** The event of `onStepStart`. */
  started?: object
  active?: ReadonlyArray<string>
  /** The deferred tools that `prepareStep` has left active. A search may run after a restart, so the answer stores them. */
  searched?: ReadonlyArray<string> | undefined
  declared?: ReadonlyArray<string>
  isWaitOff?: boolean
  facts?: Facts
  request?: Step["request"]
  /** The error of the last attempt, as the provider has thrown it. */
  error?: unknown
}

const readers = [
  "messageMetadata",
  "onAbort",
  "onChunk",
  "onEnd",
  "onStepEnd",
  "onStepStart",
  "prepareStep",
  "stopWhen"
] as const

/** The end of an answer waits at most so many milliseconds for the title. */
const titleWait = 10_000

export class Follower implements Steps {
  readonly shared: Shared
  readonly page: Page
  generation!: Generation
  turn!: Turn
  /** Runs code of the application in the async context of the chat's own request. */
  within: Within = (run) => run()
  /** The deferred tools that the searches of this answer have found. The model may have read only an excerpt of their results. */
  readonly found: Set<string> = new Set()
  /** The generations that a message has ended, and whose `onEnd` is due. */
  private overtaken: Array<Generation> = []
  private state: "unasked" | "asked" | "stopped" = "unasked"
  /** By id: the calls without a result. An async call may start and end in a later turn than its own. */
  private readonly open = new Map<string, { readonly turn: Turn; readonly input: unknown }>()
  private titled: Promise<void> | undefined

  constructor(shared: Shared, page: Page) {
    this.shared = shared
    this.page = page
  }

  /** The conversation that the model has answered in this turn. */
  get messages(): Array<ModelMessage> {
    return this.messagesOf(this.turn)
  }

  messagesOf(turn: Turn): Array<ModelMessage> {
    return (turn.messages ??= modelMessagesOf(turn.history, this.shared.wait).filter(({ role }) => role !== "system"))
  }

  get hasOpenCalls(): boolean {
    return this.open.size > 0
  }

  turnOf(call: string): Turn {
    return this.open.get(call)?.turn ?? this.turn
  }

  onTurn(number: number, history: Prompt.Prompt, isNew: boolean): void {
    const before = this.state === "unasked" ? undefined : this.generation
    before?.closeStep(history)
    this.state = "asked"
    this.turn = { number, history, calls: new Map(), shown: new Set() }
    if (before !== undefined && !isNew) return
    if (before !== undefined) this.overtaken.push(before)
    this.generation = new Generation(this.shared.options, this.page, currentChat(), this.shared.wait)
    this.within = this.shared.stores.of(this.generation.chat)
  }

  onAnswer(answer: Answer): void {
    const { calls, history, request = {} } = this.turn
    this.overtaken = []
    this.turn.searched = (answer.step as Pick<Turn, "searched"> | undefined)?.searched
    if (answer.isUnasked === true) this.state = "stopped"
    // a call that an earlier release has begun keeps the key that it had
    if (answer.step !== undefined) for (const { id, name } of answer.calls) calls.set(id, name)
    for (const { id, name, params } of answer.calls)
      this.open.set(id, { turn: this.turn, input: this.isProvidersWait(name) ? inputOfWait(params) : params })
    this.generation.onAnswer(answer, history.content.length, request)
  }

  private isProvidersWait(tool: string): boolean {
    return tool === waitName && this.shared.wait !== undefined
  }

  /** The tools of the AI SDK show their whole values themselves. The results of plans and programs hold errors. */
  onResults(whole: ReadonlyArray<Result>, read: ReadonlyArray<Result>): void {
    const { definitions, options, wait } = this.shared
    const named = whole.map((one) =>
      this.isProvidersWait(one.name) ? { ...one, name: wait!, result: textOfWait(one.result) } : one
    )
    this.generation.onResults(named, (id) => this.open.get(id)?.input)
    for (const [i, result] of whole.entries()) {
      const { id, isFailure, modelOutput, name } = result
      const turn = this.turnOf(id)
      this.open.delete(id)
      const show = (output: unknown) =>
        this.page.write(
          asJson({ type: "tool-output-available", toolCallId: id, output }) as Chunk,
          `${turn.number} ${id}`
        )
      if (this.isProvidersWait(name)) show(named[i]!.result)
      if (isFailure || turn.shown.has(id) || /^(fanout$|run_code$|toolscope_)/.test(name)) continue
      const isShown =
        modelOutput === undefined ? read[i]?.texts !== undefined : options.showValues === true && !definitions.has(name)
      if (isShown) show(valueIn(result))
    }
  }

  mayAsk(): Promise<boolean> {
    return this.within(async () => {
      if (this.turn.number === 1) this.titled ??= quietly("title", () => this.makeTitle(), undefined)
      for (const earlier of this.overtaken.splice(0)) await earlier.finish("model")
      await this.generation.report()
      return this.turn.prepared !== undefined || !(await this.generation.isStopped())
    })
  }

  private async makeTitle(): Promise<void> {
    const { options, rename } = this.shared
    const { chat } = this.generation
    const said = this.turn.history.content.filter((message) => message.role === "user")
    // an imported chat has its title
    if (
      options.title === undefined ||
      (said.length > 1 && options.prompt === undefined && this.messages.length > said.length)
    )
      return
    const text = said
      .at(-1)!
      .content.flatMap((part) => (part.type === "text" ? part.text : []))
      .join("\n")
    await rename(chat.chatId, await options.title({ text, chat, writer: writerFor(this.page) }))
  }

  listDeclared(): ReadonlyArray<string> {
    return this.turn.declared ?? []
  }

  decided(): Pick<Answer, "active" | "holdsCalls" | "step"> {
    const { active, facts = {}, isWaitOff, searched } = this.turn
    const isRead = this.generation.watchesCalls || readers.some((name) => this.shared.options[name])
    return {
      ...(active && { active }),
      ...(isWaitOff && { holdsCalls: true }),
      step: isRead ? asJson({ ...facts, searched }) : {}
    }
  }

  async end(end: End.End | undefined): Promise<void> {
    if (this.state === "unasked") return
    const { generation, turn } = this
    this.shared.stores.forget(generation.chat, this.within)
    if (end === undefined) return generation.pause(turn.history)
    generation.closeStep(end.history)
    await this.within(() => quietly("the report of an answer's end", () => this.conclude(end), undefined))
    if (this.titled === undefined || this.shared.options.title === undefined) return
    const late = Promise.withResolvers<undefined>()
    const timer = setTimeout(late.resolve, titleWait, undefined)
    await Promise.race([this.titled, late.promise])
    clearTimeout(timer)
  }

  private async conclude(end: End.End): Promise<void> {
    const { generation, turn } = this
    for (const earlier of this.overtaken.splice(0)) await earlier.finish("model")
    if (end._tag === "Stopped") return generation.abort()
    if (end._tag !== "ModelFailed")
      return generation.finish(this.state === "stopped" || end._tag === "TurnsExceeded" ? "stop-condition" : "model")
    const error = turn.error ?? end.error
    if (turn.started !== undefined) await generation.notify("onStepError", { ...turn.started, error })
    await generation.fail(error)
  }
}
