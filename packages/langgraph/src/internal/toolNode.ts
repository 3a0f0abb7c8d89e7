/**
 * `ToolNode`. LangGraph's own node reads the input and merges `Command`s. We run each call in its turn, and keep the node from giving up at the first
 * error or interrupt.
 */
import { type ToolCall, ToolMessage } from "@langchain/core/messages"
import { GraphInterrupt, isGraphInterrupt, type LangGraphRunnableConfig as Config } from "@langchain/langgraph"
import { ToolNode as Stock, type ToolNodeOptions } from "@langchain/langgraph/prebuilt"
import { type Options, Turns } from "@toolscope/adapter"
import { isOnceContract, refuseToolscopeTool } from "@toolscope/adapter/internal/shared/portable"
import { parametersOf } from "./input.ts"
import { errorOf, howToStore, join, type Joining } from "./join.ts"
import { type Output, readMore } from "./messages.ts"
import {
  checkBareAnswer,
  checkConfig,
  checkStrictness,
  checkVersion,
  hasBareAnswer,
  limitBareAnswer,
  reliesOnStrictness,
  storedTaskOf
} from "./private.ts"
import { asTask, identityOf } from "./tasks.ts"

/**
 * The options of a {@link ToolNode}.
 *
 * @since 0.2.0
 */
export interface NodeOptions extends ToolNodeOptions, Options {
  /**
   * Whether each call of a step with several calls becomes a task of LangGraph, if there is a checkpointer. Default `true`. A node that
   * `interruptAfter` names needs `false`. Interrupts then appear one at a time, and finished calls run again after an answer, as in
   * LangGraph's own node.
   */
  readonly tasks?: boolean
}

/** One execution of the node. Calls are numbered from 0, in the order of the model. */
interface Execution {
  count: number
  /** The errors that calls have thrown, by call number. */
  readonly thrown: Map<number, unknown>
  /** The calls that have no stored result. */
  readonly open: Array<number>
}

/** Where a call runs. */
interface Place extends Pick<Joining, "alone" | "once" | "own"> {
  readonly onStart?: () => void
}

/**
 * Replaces LangGraph's `ToolNode`, and accepts its options beside those of Toolscope. The calls of a step run as one fan-out. With a checkpointer, every
 * `interrupt()` of the step appears and gets its own answer, and a call that has finished does not run again.
 *
 * The constructor throws a `TypeError` if an option is misspelt or wrong, and an `Error` if the installed LangGraph is not supported.
 *
 * With a checkpointer, each of several calls of a `ToolNode` becomes a task of LangGraph. A task adds a chunk with empty
 * `messages` to the `updates` stream, and appears under the name of its node in `tasks`, `debug` and `streamEvents`.
 * Its result and answers belong to the name and arguments of its call: a call that has changed since runs anew, and
 * asks again.
 *
 * Here and in the middleware, a thread is a conversation, and the `Send`s of one step are one turn. `Command`,
 * `ToolRuntime`, subgraphs, checkpointers and stream modes work as before. A call without a value gets a `ToolMessage`
 * with `status: "error"`, whose `metadata.toolscope` has its `outcome`. A tool that returns such a message itself has
 * failed.
 *
 * With `log` and a checkpointer, a write whose tool calls `interrupt` runs once, even if its approval is sent twice. Give the tool `once`
 * if an earlier node asks, if two processes may get the approval at the same moment, or if the node has no tasks.
 *
 * LangGraph imposes these limits:
 *
 * - A node that `interruptAfter` names can start no task. It throws before any call starts, unless you pass `tasks:
 *   false`.
 * - Without tasks, interrupts appear one at a time and finished calls run again, as in LangGraph's own node.
 *   `handleToolErrors: false` uses none either, because a task that throws bypasses the `retryPolicy` of its node. Nor
 *   does `createAgent` with `version: "v1"`.
 * - Under `once`, a shared result has the `content` and the `artifact` of the first call's message, as JSON, and
 *   `metadata.toolscope.shared`. A `Command` is not applied again. Such a tool must call `interrupt` before it acts, and only
 *   in a task of its own.
 * - Tools have no output schema. Use `result` in `settings`.
 * - A subgraph has a budget of its own for each of its runs.
 * - The adapter needs private keys of LangGraph. With a version that lacks them, it throws before any tool starts.
 *
 * @example
 * ```ts
 * import { AIMessage } from "@langchain/core/messages"
 * import { tool } from "@langchain/core/tools"
 * import { ToolNode } from "@toolscope/langgraph"
 * import * as z from "zod"
 *
 * const greet = tool(({ name }) => `Hello, ${name}`, { name: "greet", schema: z.object({ name: z.string() }) })
 * const node = new ToolNode([greet], { contracts: { greet: "readOnly" }, timeout: "5 seconds" })
 * const asked = new AIMessage({ content: "", tool_calls: [{ id: "1", name: "greet", args: { name: "Ada" } }] })
 * console.log((await node.invoke([asked]))[0].content) // => Hello, Ada
 * ```
 *
 * @category Connect the framework
 * @since 0.2.0
 */
export class ToolNode<T = any> extends Stock<T> {
  private readonly turns: Turns
  private readonly tasks: boolean
  private readonly contracts: Options["contracts"]
  private readonly executions = new WeakMap<Config, Execution>()

  constructor(tools: Stock["tools"], options: NodeOptions = {}) {
    checkVersion()
    for (const tool of tools) refuseToolscopeTool("new ToolNode()", tool)
    const needsReadMore = options.resultLimits !== undefined && !tools.includes(readMore)
    super(needsReadMore ? [...tools, readMore] : tools, options)
    const further = ["name", "tags", "handleToolErrors", "tasks"]
    const framework = { options: further, tools: tools.map(({ name }) => name), howToStore }
    this.contracts = options.contracts
    this.turns = new Turns("new ToolNode()", options, framework)
    for (const tool of tools) this.turns.describe(tool.name, { parameters: () => parametersOf(tool) })
    for (const { name } of tools) this.turns.refuseMisspeltKey(name)
    const { tasks = true } = options
    if (typeof tasks !== "boolean") throw new TypeError("new ToolNode(): tasks must be true or false")
    this.tasks = tasks
  }

  /** Waits until no call runs or is being undone. Does not wait for what was left behind. */
  drained(): Promise<void> {
    return this.turns.drained()
  }

  /**
   * Closes a write in doubt by its idempotency key, after you have asked a person. After `"notHappened"`, a model may repeat the call. Returns whether
   * that write was in doubt.
   *
   * @since 0.4.0
   */
  closeDoubt(key: string, as: "happened" | "notHappened"): boolean {
    return this.turns.closeDoubt(key, as)
  }

  /** Forgets what a thread has used of its budget. */
  end(threadId: string): void {
    this.turns.end(threadId)
  }

  protected override async run(input: unknown, given: Config): Promise<T> {
    checkConfig(given)
    if (reliesOnStrictness(given)) await checkStrictness()
    if (hasBareAnswer(given)) await checkBareAnswer(given)
    const config = { ...given }
    const execution: Execution = { count: 0, thrown: new Map(), open: [] }
    this.executions.set(config, execution)
    const output = await super.run(input, config)
    if (execution.thrown.size === 0) return output
    const thrown = [...execution.thrown].sort(([a], [b]) => a - b).map(([, error]) => error)
    if (!thrown.every(isGraphInterrupt)) throw thrown.find((error) => !isGraphInterrupt(error))
    // without tasks, the interrupts of a node share one id
    throw this.handleToolErrors && this.tasks
      ? new GraphInterrupt(thrown.flatMap(({ interrupts }) => interrupts))
      : thrown[0]
  }

  protected override async runTool(call: ToolCall, config: Config, state: unknown): Promise<Output> {
    const execution = this.executions.get(config)
    // a subclass calls this with a config of its own, and handles what it throws
    if (execution === undefined)
      return this.runCall(call, config, state, { alone: config, once: undefined, own: undefined })
    const number = execution.count++
    // LangGraph starts all calls at once, so `count` is complete after this
    await Promise.resolve()
    // A task that throws fails the graph, past the `retryPolicy` of its node.
    const own = execution.count === 1 ? config : undefined
    // Calls that share a task get its answers in the order in which they ask, so none of them may be left out.
    const stored = this.handleToolErrors && (this.tasks || own !== undefined) ? storedTaskOf(config) : undefined
    const identity = stored === undefined ? undefined : identityOf(call, config)
    const place = { alone: execution, once: identity === undefined ? undefined : `${stored}/${identity.key}`, own }
    try {
      if (identity === undefined || own !== undefined) return await this.runCall(call, config, state, place)
      return await asTask(call, config, identity, (own) => {
        execution.open.push(number)
        const onStart = () => limitBareAnswer(own, number === Math.min(...execution.open))
        return this.runCall(call, config, state, { ...place, own, onStart })
      })
    } catch (error) {
      execution.thrown.set(number, error)
      return new ToolMessage({ content: "", tool_call_id: call.id ?? "" })
    }
  }

  private async runCall(call: ToolCall, config: Config, state: unknown, place: Place): Promise<Output> {
    const tool = this.tools.find(({ name }) => name === call.name)
    if (tool === undefined) return super.runTool(call, config, state)
    const { output, result } = await join(this.turns, {
      ...place,
      call,
      tool,
      config,
      state,
      mayBeShared: isOnceContract(this.contracts?.[call.name]),
      run: (call, tool) => {
        place.onStart?.()
        return super.runTool.call({ tools: [tool], handleToolErrors: false }, call, place.own ?? config, state)
      }
    })
    const error: any = this.handleToolErrors ? undefined : errorOf(result)
    if (error !== undefined) throw error
    return output
  }
}
