/**
 * Everything that we read or write of LangGraph's private state, and the checks that this version has it.
 */
import { AsyncLocalStorageProviderSingleton as Ambient } from "@langchain/core/singletons"
import { LangChainTracer } from "@langchain/core/tracers/tracer_langchain"
import * as LangGraph from "@langchain/langgraph"
import type { LangGraphRunnableConfig as Config } from "@langchain/langgraph"
import { ToolNode } from "@langchain/langgraph/prebuilt"
import { isDeepStrictEqual } from "node:util"

/** LangGraph finds the stored answers, subgraphs and tasks of a node by counting them. */
const counters = ["interruptCounter", "subgraphCounter", "callCounter"] as const

const unsupported = (missing: ReadonlyArray<string>): Error =>
  new Error(
    `@toolscope/langgraph does not support this version of @langchain/langgraph, which lacks ${missing.join(", ")}. Install @langchain/langgraph 1.7.5, or a newer @toolscope/langgraph`
  )

/** Throws if the installed LangGraph is not the one that we know. */
export const checkVersion = (): void => {
  const exported: Record<string, unknown> = LangGraph
  const methods = ToolNode.prototype as unknown as Record<string, unknown>
  const missing = [
    // the error came with `__pregel_strict_resume`
    ...["task", "RunControl", "UnknownInterruptError"].filter((name) => exported[name] === undefined),
    ...["run", "runTool"].filter((name) => typeof methods[name] !== "function").map((name) => `ToolNode.${name}`),
    // an interrupt shows these only when it is answered, which is too late
    ...["nullResume", "__pregel_checkpointer"].filter((key) => !String(exported["interrupt"]).includes(key))
  ]
  if (missing.length > 0) throw unsupported(missing)
}

/** Throws if a graph runs the node without the keys that we need. Call it before any tool starts. */
export const checkConfig = ({ configurable = {}, metadata }: Config): void => {
  if (metadata?.["langgraph_node"] === undefined) return
  const keys = ["__pregel_task_id", "__pregel_scratchpad", "checkpoint_map", "checkpoint_ns"]
  const missing = keys.filter((key) => !(key in configurable))
  if (missing.length === 0) missing.push(...counters.filter((key) => !(key in configurable["__pregel_scratchpad"])))
  if (missing.length > 0) throw unsupported(missing)
}

/** Whether a `Send` has started this task, so that no other call shares it. */
export const isSent = ({ metadata }: Config): boolean => {
  if (metadata?.["langgraph_node"] === undefined) return false
  const [start] = (metadata["langgraph_path"] ?? []) as ReadonlyArray<unknown>
  if (start !== "__pregel_push" && start !== "__pregel_pull") throw unsupported(["__pregel_push"])
  return start === "__pregel_push"
}

const ambientConfig = Symbol.for("lc:child_config")

/**
 * Makes the config ambient for a function that reads it at once and then calls `runWithConfig` itself. A second `runWithConfig` would build another run
 * tree, which costs as much as the rest of a call, so we use it only if LangChain keeps the config elsewhere.
 */
export const lendConfig = <A>(config: Config, run: () => A): A => {
  const storage = Ambient.getInstance()
  // the store is also the run tree for tracing, and holds the variables of the context
  const around = storage.getStore() ?? {}
  const extra = { ...around.extra, [ambientConfig]: config }
  const store: unknown = Object.assign(Object.create(Object.getPrototypeOf(around)), around, { extra })
  const isRead = storage.run(store, () => Ambient.getRunnableConfig() === config)
  return isRead ? storage.run(store, run) : Ambient.runWithConfig(config, run)
}

/** Makes LangGraph refuse an answer that names no open question, or that has no id while several are open. */
export const strictAnswers = { __pregel_strict_resume: true }

/** Gives a graph of our own an answer to a question that it has not asked. */
const tryWrongAnswer = async (): Promise<void> => {
  const options = { name: "toolscope_version_check", checkpointer: new LangGraph.MemorySaver() }
  const sample = LangGraph.entrypoint(options, (_: object) => LangGraph.interrupt("sample"))
  // a run that has a tracer gets none from the environment, so LangSmith never hears of this one
  const client = { createRun: () => Promise.resolve(), updateRun: () => Promise.resolve() }
  const config = {
    callbacks: [new LangChainTracer({ client })],
    configurable: { thread_id: "sample", ...strictAnswers }
  }
  await sample.invoke({}, config)
  const answer = new LangGraph.Command({ resume: { ["0".repeat(32)]: true } })
  const ended: unknown = await sample.invoke(answer, config).catch((error: unknown) => error)
  if (Object(ended).name !== "UnknownInterruptError") throw unsupported(Object.keys(strictAnswers))
}

let strictnessChecked: Promise<void> | undefined

/** Whether this task has an answer without an id. */
export const hasBareAnswer = ({ configurable }: Config): boolean =>
  configurable?.["__pregel_scratchpad"]?.nullResume !== undefined

/** Whether this task has an answer without an id, which LangGraph should have refused if several questions were open. */
export const reliesOnStrictness = (config: Config): boolean =>
  config.configurable?.["__pregel_strict_resume"] === true && hasBareAnswer(config)

/** Rejects if this LangGraph ignores `strictAnswers`. The sample runs once, outside of the application's graph. */
export const checkStrictness = (): Promise<void> =>
  (strictnessChecked ??= Ambient.getInstance().run(undefined, tryWrongAnswer))

/** The id of the task, if a checkpointer stores it. LangGraph runs a task again under the same id. */
export const storedTaskOf = ({ configurable }: Config): string | undefined =>
  configurable?.["__pregel_checkpointer"] ? configurable["__pregel_task_id"] : undefined

/** An object that lives as long as one run of a node, with all its attempts. */
export const runOf = ({ configurable }: Config): object => configurable!["__pregel_scratchpad"]

/** The id of the next task that the node starts follows from this number, and not from how many it has started. */
export const withTaskNumber = <A>({ configurable }: Config, number: number, start: () => A): A => {
  const scratchpad = configurable!["__pregel_scratchpad"]
  const { callCounter } = scratchpad
  scratchpad.callCounter = number
  try {
    return start()
  } finally {
    scratchpad.callCounter = callCounter
  }
}

/**
 * The config for a call that runs as a task. `getCurrentTaskInput()` returns the input of its node. Its namespace is as deep as that of its node,
 * because a subgraph with `checkpointer: true` finds its memory there.
 */
export const configOfCall = (node: Config, { configurable: own }: Config): Config => {
  own!["__pregel_scratchpad"].currentTaskInput = node.configurable!["__pregel_scratchpad"].currentTaskInput
  const namespace = String(node.configurable!["checkpoint_ns"]).replace(/:[^:|]*$/, "")
  return { ...node, configurable: { ...own, checkpoint_ns: `${namespace}:${own!["__pregel_task_id"]}` } }
}

/** The id that the first unanswered `interrupt()` gets under this config. */
export const nextInterruptId = ({ configurable }: Config): string => {
  const { resume } = configurable!["__pregel_scratchpad"]
  const asking = { ...configurable, __pregel_scratchpad: { resume, interruptCounter: resume.length } }
  return Ambient.runWithConfig({ configurable: asking }, () => {
    try {
      LangGraph.interrupt(undefined)
    } catch (error) {
      if (LangGraph.isGraphInterrupt(error)) return error.interrupts[0]!.id!
    }
    throw unsupported(["the ids of interrupts"])
  })
}

export type Counts = Readonly<Record<(typeof counters)[number], number>>

/** Returns `undefined` outside of a graph. */
export const countsOf = (config: Config | undefined): Counts | undefined => {
  const scratchpad = config?.configurable?.["__pregel_scratchpad"]
  if (scratchpad === undefined) return undefined
  const { callCounter, interruptCounter, subgraphCounter } = scratchpad
  return { callCounter, interruptCounter, subgraphCounter }
}

/** How many further calls of `interrupt()` under this config would get an answer. */
export const countOpenAnswers = ({ configurable }: Config): number => {
  const { interruptCounter = -1, nullResume, resume = [] } = configurable?.["__pregel_scratchpad"] ?? {}
  return Math.max(0, resume.length - interruptCounter - 1) + (nullResume === undefined ? 0 : 1)
}

/** Lets `interrupt()` give the same answers again, as it does in a retry of LangGraph's own. */
export const rewind = ({ configurable }: Config, { interruptCounter }: Counts): void => {
  configurable!["__pregel_scratchpad"].interruptCounter = interruptCounter
}

/** Counts as a call did that does not run again. Otherwise the next call of its node would get its answers. */
export const skip = (config: Config, before: Counts, after: Counts): void => {
  const scratchpad = config.configurable!["__pregel_scratchpad"]
  scratchpad.subgraphCounter += after.subgraphCounter - before.subgraphCounter
  scratchpad.callCounter += after.callCounter - before.callCounter
  for (let i = before.interruptCounter; i < after.interruptCounter; i++) {
    try {
      Ambient.runWithConfig(config, () => LangGraph.interrupt(undefined))
    } catch {
      // an abort has lost the answer, and nobody needs it
    }
  }
}

const isKeyedByInterrupts = (value: unknown): boolean => {
  const keys = typeof value === "object" && value !== null ? Object.keys(value) : []
  return keys.length > 0 && keys.every((key) => /^[\da-f]{32}$/.test(key))
}

/** Also finds the answers by their shape, because under a new name an old answer would approve another call. */
const hasAnswersById = (configurable: Record<string, unknown>): boolean =>
  Boolean(configurable["__pregel_resume_map"]) ||
  Object.entries(configurable).some(([key, value]) => key.startsWith("__") && isKeyedByInterrupts(value))

/**
 * LangGraph offers an answer without an id to every task, and again with later answers that have ids. It is meant for the first open question
 * alone.
 */
export const limitBareAnswer = ({ configurable }: Config, isFirst: boolean): void => {
  if (!isFirst || hasAnswersById(configurable!)) delete configurable!["__pregel_scratchpad"].nullResume
}

type Write = readonly [task: string, channel: string, value: unknown]

interface Checkpointer {
  getTuple(config: object): Promise<{ pendingWrites?: ReadonlyArray<Write> } | undefined>
}

const readWrites = async (
  { configurable }: Config,
  namespace: string,
  checkpoint: string
): Promise<ReadonlyArray<Write>> => {
  const checkpointer: Checkpointer = configurable!["__pregel_checkpointer"]
  const stored = await checkpointer.getTuple({
    configurable: { ...configurable, checkpoint_ns: namespace, checkpoint_id: checkpoint }
  })
  return stored?.pendingWrites ?? []
}

/** Counts the questions of one step, including those that have been answered. The questions of one task count as one. */
const countQuestions = (writes: ReadonlyArray<Write>): number => {
  const questions = writes.flatMap(([, channel, value]) => (channel === "__interrupt__" ? value : []))
  return new Set(questions.map((question) => Object(question).id)).size
}

const channelsOfUnfinishedTasks = ["__interrupt__", "__resume__", "__error__"]

/** The answers that tasks have taken before they asked again. */
const listUsedAnswers = (writes: ReadonlyArray<Write>): ReadonlyArray<unknown> => {
  const isAsking = (task: string): boolean => {
    const channels = writes.flatMap(([writer, channel]) => (writer === task ? channel : []))
    return channels.includes("__interrupt__") && channels.every((name) => channelsOfUnfinishedTasks.includes(name))
  }
  return writes.flatMap(([task, channel, value]) => (channel === "__resume__" && isAsking(task) ? value : []))
}

/**
 * Rejects an answer without an id if its step has asked several questions, here or in a graph around this one. LangGraph stores such an
 * answer, and offers it again whenever the step continues. So it stays ambiguous when only one of those questions is left.
 * For the same reason, an answer that a task has already used may not be meant for its next question.
 */
export const checkBareAnswer = async (config: Config): Promise<void> => {
  limitBareAnswer(config, /* isFirst */ true)
  if (!hasBareAnswer(config) || storedTaskOf(config) === undefined) return
  const answer: unknown = config.configurable!["__pregel_scratchpad"].nullResume
  for (const [namespace, checkpoint] of Object.entries<string>(config.configurable!["checkpoint_map"])) {
    const writes = await readWrites(config, namespace, checkpoint)
    const count = countQuestions(writes)
    if (count > 1 && !reliesOnStrictness(config))
      throw new Error(
        `this step has asked ${count} questions, so an answer without an id could approve the wrong call, and none has started. Answer each by its id: new Command({ resume: { [id]: answer } })`
      )
    if (listUsedAnswers(writes).some((used) => isDeepStrictEqual(used, answer)))
      throw new Error(
        "an earlier question of this step has got the same answer without an id, so it may not be meant for this one, and no call has started. Answer by its id: new Command({ resume: { [id]: answer } })"
      )
  }
}
