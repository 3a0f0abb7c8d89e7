/**
 * `ToolNode`. LangGraph's own node reads the input and merges `Command`s. We run each call in its turn, and keep the node from giving up at the first
 * error or interrupt.
 */
import { type ToolCall, ToolMessage } from "@langchain/core/messages"
import { AsyncLocalStorageProviderSingleton as Ambient } from "@langchain/core/singletons"
import {
  Command,
  GraphInterrupt,
  isCommand,
  isGraphInterrupt,
  type LangGraphRunnableConfig as Config,
  task
} from "@langchain/langgraph"
import { ToolNode as Stock, type ToolNodeOptions } from "@langchain/langgraph/prebuilt"
import { type Options, Turns } from "@toolscope/adapter"
import { join, type Joining } from "./join.ts"
import { type Output, readMore } from "./messages.ts"
import { checkConfig, checkVersion, limitBareAnswer, shareInput, storedTaskOf } from "./private.ts"

/** One execution of the node. Calls are numbered from 0, in the order of the model. */
interface Execution {
  count: number
  /** What calls have thrown, by their numbers. */
  readonly thrown: Map<number, unknown>
  /** The calls that have no stored result. */
  readonly open: Array<number>
}

/** Where a call runs. */
interface Place extends Pick<Joining, "alone" | "once"> {
  /** The config of its task. That of the node names its turn. */
  readonly own?: Config
  readonly onStart?: () => void
}

/**
 * Replaces LangGraph's `ToolNode`, and accepts its options beside those of Toolscope. The calls of a step run as one fan-out. With a checkpointer, every
 * `interrupt()` of the step appears and gets its own answer, and a call that has finished does not run again.
 *
 * The constructor throws a `TypeError` if an option is misspelt or wrong, and an `Error` if the installed LangGraph is not supported.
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
 * @since 0.2.0
 */
export class ToolNode<T = any> extends Stock<T> {
  private readonly turns: Turns
  private readonly executions = new WeakMap<Config, Execution>()

  constructor(tools: Stock["tools"], options: ToolNodeOptions & Options = {}) {
    checkVersion()
    const needsReadMore = options.resultLimits !== undefined && !tools.includes(readMore)
    super(needsReadMore ? [...tools, readMore] : tools, options)
    const framework = { options: ["name", "tags", "handleToolErrors"], tools: tools.map(({ name }) => name) }
    this.turns = new Turns("new ToolNode()", options, framework)
  }

  /** Waits until no call runs or is being undone. Does not wait for what was left behind. */
  drained(): Promise<void> {
    return this.turns.drained()
  }

  /** Forgets what a thread has used of its budget. */
  end(threadId: string): void {
    this.turns.end(threadId)
  }

  protected override async run(input: unknown, given: Config): Promise<T> {
    checkConfig(given)
    const config = { ...given }
    const execution: Execution = { count: 0, thrown: new Map(), open: [] }
    this.executions.set(config, execution)
    const output = await super.run(input, config)
    if (execution.thrown.size === 0) return output
    const thrown = [...execution.thrown].sort(([a], [b]) => a - b).map(([, error]) => error)
    if (!thrown.every(isGraphInterrupt)) throw thrown.find((error) => !isGraphInterrupt(error))
    // without tasks, the interrupts of a node share one id
    throw this.handleToolErrors ? new GraphInterrupt(thrown.flatMap(({ interrupts }) => interrupts)) : thrown[0]
  }

  protected override async runTool(call: ToolCall, config: Config, state: unknown): Promise<Output> {
    const execution = this.executions.get(config)
    // a subclass calls this with a config of its own, and handles what it throws
    if (execution === undefined) return this.runCall(call, config, state, { alone: config, once: undefined })
    const number = execution.count++
    // LangGraph starts all calls at once, so `count` is complete after this
    await Promise.resolve()
    // A task that throws fails the graph, past the `retryPolicy` of its node.
    const stored = this.handleToolErrors ? storedTaskOf(config) : undefined
    const place = { alone: execution, once: stored === undefined ? undefined : `${stored}/${number}` }
    try {
      if (stored === undefined || execution.count === 1) return await this.runCall(call, config, state, place)
      return await asTask(config, (own) => {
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
      config,
      state,
      run: (watch) => {
        place.onStart?.()
        return super.runTool.call({ tools: [watch(tool)], handleToolErrors: false }, call, place.own ?? config, state)
      }
    })
    const { cause, message, outcome, reply, stands } = result
    // a call that the plan did not need is no error of its tool
    const isError = !stands && (outcome === "Failed" || outcome === "Unknown") && reply?.kind !== "failed"
    if (isError && !this.handleToolErrors) throw reply?.value ?? cause ?? new Error(message)
    return output
  }
}

/** Runs a call as a task of LangGraph. It then has its own interrupt id and answers, and the checkpointer keeps its result while others wait. */
const asTask = async (config: Config, run: (own: Config) => Promise<Output>): Promise<Output> => {
  const { toolscope } = await task(String(config.metadata?.["langgraph_node"]), async () => {
    const own = { ...config, configurable: Ambient.getRunnableConfig().configurable }
    shareInput(config, own)
    const output = await run(own)
    // The stream of updates shows this value, so it must not look like a second copy of the message. A stored `Command` loses its class.
    if (!isCommand(output)) return { messages: [], toolscope: { output } }
    const { goto, graph, resume, update } = output
    return { messages: [], toolscope: { command: { goto, graph, resume, update } } }
  })()
  return toolscope.output ?? new Command(toolscope.command as never)
}
