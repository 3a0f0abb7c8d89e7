/**
 * The plugin. ADK runs the calls of a turn one after the other, in a private loop, and asks `beforeToolCallback` before each. We answer every call from
 * there.
 *
 * | the turn has | its calls run |
 * | --- | --- |
 * | no plan, and no tool with a contract | one by one, when ADK reaches them |
 * | a plan, or a tool with a contract | as one fan-out, when ADK reaches the first. Tools without a contract keep their order |
 */
import {
  BasePlugin,
  type BaseTool,
  Context,
  createEvent,
  type Event,
  FunctionTool,
  getFunctionCalls,
  type InvocationContext,
  type LlmRequest
} from "@google/adk"
import { type Framework, type Options, readingOn, Stop, Turns } from "@toolscope/adapter"
import { afterTool, isPassing, type Response, responseOf, type ToolCall } from "./callbacks.ts"
import { type Answer, asksForConfirmation, conversationOf, join } from "./join.ts"

/**
 * Returns the `abortSignal` for a run. When `signal` aborts while tools run, their calls are stopped and awaited, and the session gets a response for each
 * before the run ends. Without `scoped`, ADK drops those responses.
 *
 * @since 0.2.0
 */
export const scoped = (signal: AbortSignal): AbortSignal => new Stop(signal).signal

/**
 * The tool `toolscope_read_more`, with which a model reads the rest of a result that `resultLimits` has cut. Add it to the tools of your agent.
 *
 * @since 0.2.0
 */
export const readMore: BaseTool = new FunctionTool({
  ...readingOn,
  parameters: {
    type: "OBJECT",
    properties: { id: { type: "STRING" }, from: { type: "INTEGER" } },
    required: ["id", "from"]
  }
} as never)

/** A turn of the model, while ADK goes through its calls. */
interface Turn {
  readonly calls: ReturnType<typeof getFunctionCalls>
  readonly ids: ReadonlySet<string | undefined>
  /** The calls that ran as one fan-out and that ADK has not reached, in the order of the model. */
  ran: Array<{ readonly call: ToolCall; readonly answer: Answer }> | undefined
  /** The final responses of the calls that ADK has passed, except those that ask for a confirmation. */
  readonly responses: Array<object>
  passed: number
  asks: boolean
}

/** Tools without a contract change one shared resource, and so keep their order. Reads wait for those before them. */
const keepingOrder: NonNullable<Framework["contractOf"]> = (contract, isStated) =>
  !isStated || (contract.effect === "none" && contract.resource === undefined)
    ? { ...contract, resource: "order of the model" }
    : contract

/**
 * Runs the tool calls of every agent of a runner under plans. It must be the runner's first plugin.
 *
 * The constructor throws a `TypeError` if an option is misspelt or wrong.
 *
 * @example
 * ```ts
 * import { InMemoryRunner, LlmAgent } from "@google/adk"
 * import { ToolscopePlugin } from "@toolscope/adk"
 *
 * const plugin = new ToolscopePlugin({ contracts: { search: "readOnly" }, timeout: "10 seconds" })
 * const runner = new InMemoryRunner({ agent: new LlmAgent({ name: "scout", model: "gemini-2.5-flash" }), plugins: [plugin] })
 * console.log(runner.pluginManager.getPlugin("toolscope") === plugin) // => true
 * ```
 *
 * @since 0.2.0
 */
export class ToolscopePlugin extends BasePlugin {
  private readonly options: Options
  private readonly turns: Turns
  /** The tools of the latest request to each agent's model. */
  private readonly offered = new WeakMap<InvocationContext, LlmRequest["toolsDict"]>()
  private readonly byEvent = new WeakMap<Event, Turn>()
  private readonly byContext = new WeakMap<Context, Turn>()
  private readonly answers = new WeakMap<Context, Answer>()

  constructor(options: Options = {}) {
    super("toolscope")
    this.turns = new Turns("new ToolscopePlugin()", options, { contractOf: keepingOrder, isReadAtEnd: true })
    this.options = options
  }

  /** Waits until no call runs or is being undone. Does not wait for what was left behind. */
  drained(): Promise<void> {
    return this.turns.drained()
  }

  /** Forgets what a session has used of its budget. */
  end(session: { readonly appName: string; readonly userId: string; readonly id: string }): void {
    this.turns.end(conversationOf(session))
  }

  override beforeRunCallback({ invocationContext }: { invocationContext: InvocationContext }): Promise<undefined> {
    const [first = this] = Object(invocationContext.pluginManager).plugins ?? []
    if (first === this) return Promise.resolve(undefined)
    return Promise.reject(
      new Error(`ToolscopePlugin runs the callbacks of the other plugins, so put it before ${first.name} in plugins`)
    )
  }

  override beforeModelCallback(params: { callbackContext: Context; llmRequest: LlmRequest }): Promise<undefined> {
    this.offered.set(params.callbackContext.invocationContext, params.llmRequest.toolsDict)
    return Promise.resolve(undefined)
  }

  override async beforeToolCallback(call: ToolCall): Promise<Response | undefined> {
    const { tool, toolContext } = call
    if (isPassing(toolContext)) return undefined
    const turn = this.turnOf(toolContext)
    if (turn !== undefined) this.byContext.set(toolContext, turn)
    // a callback cannot say "no response yet", so ADK runs long-running tools itself
    if (tool.isLongRunning) return undefined
    const answer = await this.answerOf(call, turn)
    this.answers.set(toolContext, answer)
    return responseOf(answer.output)
  }

  override async afterToolCallback({ tool, toolArgs, toolContext }: ToolCall): Promise<Response | undefined> {
    if (isPassing(toolContext)) return undefined
    const answer = this.answers.get(toolContext)
    // for a long-running tool, `undefined` leaves the other callbacks to ADK
    const response = answer?.finish(await afterTool({ tool, toolArgs, toolContext }, answer.output))
    const turn = this.byContext.get(toolContext)
    if (turn !== undefined) pass(turn, tool.name, toolContext, response)
    return response
  }

  private async answerOf(call: ToolCall, turn: Turn | undefined): Promise<Answer> {
    const { actions, functionCallId, invocationContext } = call.toolContext
    const ran = turn === undefined ? [] : (turn.ran ??= await this.runTogether(turn, invocationContext))
    const [next] = ran
    if (next === undefined || next.call.toolContext.functionCallId !== functionCallId)
      return join(this.turns, call, call.toolContext)
    ran.shift()
    merge(actions, next.call.toolContext.actions)
    return next.answer
  }

  /** A confirmed call has no turn: ADK shows us only one confirmation at a time. */
  private turnOf({
    functionCallId,
    invocationContext: { agent, branch, session },
    toolConfirmation
  }: Context): Turn | undefined {
    if (toolConfirmation !== undefined) return undefined
    const isOwn = (event: any) => event.author === agent?.name && event.branch === branch
    const hasCall = (event: Event) =>
      this.byEvent.get(event)?.ids.has(functionCallId) === true ||
      getFunctionCalls(event).some(({ id }) => id === functionCallId)
    const event = session.events.findLast((each) => isOwn(each) && hasCall(each))
    if (event === undefined) return undefined
    if (!this.byEvent.has(event)) {
      const calls = getFunctionCalls(event)
      const ids = new Set(calls.map(({ id }) => id))
      this.byEvent.set(event, { calls, ids, ran: undefined, responses: [], passed: 0, asks: false })
    }
    return this.byEvent.get(event)
  }

  /** Waits for all calls, so that none still runs if a callback ends ADK's loop. */
  private async runTogether(turn: Turn, invocationContext: InvocationContext): Promise<NonNullable<Turn["ran"]>> {
    const tools = this.offered.get(invocationContext) ?? {}
    const { contracts = {}, plan } = this.options
    // ADK ends the run at a tool that it does not know, and starts no call after it
    const unknown = turn.calls.findIndex(({ name = "" }) => !Object.hasOwn(tools, name))
    const calls = (unknown < 0 ? turn.calls : turn.calls.slice(0, unknown)).flatMap(({ args = {}, id, name }) => {
      const toolContext = new Context({ invocationContext, ...(id ? { functionCallId: id } : {}) })
      return tools[name!]!.isLongRunning ? [] : [{ tool: tools[name!]!, toolArgs: args, toolContext }]
    })
    if (plan === undefined && !calls.some(({ tool }) => Object.hasOwn(contracts, tool.name))) return []
    const ran = calls.map(async (call) => ({ call, answer: await join(this.turns, call, turn) }))
    await Promise.allSettled(ran)
    return Promise.all(ran)
  }
}

/** If one call asks for a confirmation, ADK drops the responses of the others. So we add them as an event, after the last call of the turn. */
const pass = (turn: Turn, name: string, context: Context, response: Response | undefined): void => {
  if (asksForConfirmation(context)) turn.asks = true
  else if (response !== undefined)
    turn.responses.push({ functionResponse: { id: context.functionCallId, name, response } })
  if (++turn.passed < turn.calls.length || !turn.asks || turn.responses.length === 0) return
  const { agent, branch, eventQueue, invocationId } = context.invocationContext
  const content = { role: "user", parts: turn.responses }
  eventQueue?.push(createEvent({ invocationId, author: agent?.name, branch, content } as never))
}

/** Keeps the objects of `actions`, because the state of its context writes into them. */
const merge = (actions: any, more: object): void => {
  for (const [key, value] of Object.entries(more)) {
    if (typeof actions[key] === "object" && actions[key] !== null) Object.assign(actions[key], value)
    else if (value !== undefined) actions[key] = value
  }
}
