/**
 * Runs a call as a task of LangGraph. It then has its own interrupt id and answers, and the checkpointer keeps its result while others wait.
 *
 * A node may run again with other calls, because it asks its model itself or because a person has edited them. So a call is known by its content,
 * and not by its position: a result or an answer never goes to another call.
 */
import type { ToolCall } from "@langchain/core/messages"
import { AsyncLocalStorageProviderSingleton as Ambient } from "@langchain/core/singletons"
import {
  Command,
  isCommand,
  isGraphInterrupt,
  type LangGraphRunnableConfig as Config,
  task
} from "@langchain/langgraph"
import { jsonOf } from "@toolscope/adapter/internal/shared/portable"
import { createHash } from "node:crypto"
import { type Output, readdressed } from "./messages.ts"
import { configOfCall, nextInterruptId, runOf, withTaskNumber } from "./private.ts"

/** Both are the same when LangGraph runs the node again for a continued thread. */
export interface Identity {
  /** Also the same in each attempt of the node's `retryPolicy`. */
  readonly key: string
  /** Differs in each attempt, so that a call that changed nothing can run again. */
  readonly taskNumber: number
}

/** How often each run of a node has made each call. */
const counts = new WeakMap<object, Map<string, number>>()

export const identityOf = ({ args, name }: ToolCall, config: Config): Identity => {
  const run = runOf(config)
  const made = counts.get(run) ?? new Map<string, number>()
  counts.set(run, made)
  const content = hashOf(JSON.stringify([name, jsonOf(args)]))
  const attempt = `${config.executionInfo?.nodeAttempt ?? 1}/${content}`
  const count = made.get(attempt) ?? 0
  made.set(attempt, count + 1)
  return { key: `${content}/${count}`, taskNumber: Number.parseInt(hashOf(`${attempt}/${count}`).slice(0, 13), 16) }
}

const hashOf = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 16)

export const asTask = async (
  { id }: ToolCall,
  config: Config,
  { taskNumber }: Identity,
  run: (own: Config) => Promise<Output>
): Promise<Output> => {
  const node = String(config.metadata?.["langgraph_node"])
  const start = task(node, async () => {
    const ofTask: Config = Ambient.getRunnableConfig()
    const own = configOfCall(config, ofTask)
    const output = await run(own).catch((error: unknown) => {
      // LangGraph looks for an answer under the id of the task
      const asked = isGraphInterrupt(error) ? error.interrupts.find(({ id }) => id === nextInterruptId(own)) : undefined
      if (asked !== undefined) asked.id = nextInterruptId(ofTask)
      throw error
    })
    // The stream of updates shows this value, so it must not look like a second copy of the message. A stored `Command` loses its class.
    if (!isCommand(output)) return { messages: [], toolscope: { id, output } }
    const { goto, graph, resume, update } = output
    return { messages: [], toolscope: { id, command: { goto, graph, resume, update } } }
  })
  const stored = (await withTaskNumber(config, taskNumber, start)) as Awaited<ReturnType<typeof start>> | undefined
  if (stored === undefined)
    throw new Error(
      `LangGraph starts no task inside a node that interruptAfter names, so no call of ${JSON.stringify(node)} has run. Pass { tasks: false } to its ToolNode, or use interruptBefore on the next node`
    )
  const { command, id: earlier, output } = stored.toolscope
  return readdressed(output ?? new Command(command as never), earlier, id)
}
