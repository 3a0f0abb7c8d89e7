/**
 * The paths on which somebody else runs the model: the AI SDK, the `Turns` that the other adapters share, and a host of the gateway.
 */
import { Client } from "@modelcontextprotocol/client"
import { InMemoryTransport } from "@modelcontextprotocol/server"
import { currentContext, Turns } from "@toolscope/adapter"
import { contextOf, type Options, toolscope } from "@toolscope/ai-sdk"
import { Log as CoreLog, Inbox } from "@toolscope/core"
import { Gateway } from "@toolscope/mcp"
import { all, atomic, inboxOf, type Log, openLog, type Plan } from "@toolscope/promise"
import { generateText, isStepCount, type ModelMessage, tool, type ToolSet } from "ai"
import { MockLanguageModelV4 } from "ai/test"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { coreLog } from "../../../promise/src/internal/durable/logOf.ts"
import { type Call, parameters, type Path, planOf, settle, type Setup, type Spec, timeoutOf, toolOf } from "./path.ts"

const byName = <A>(tools: ReadonlyArray<Spec>, make: (spec: Spec) => A) =>
  Object.fromEntries(tools.map((spec) => [spec.name, make(spec)]))

const optionsOf = ({ authorize, budget, isAtomic, resultLimits, tools }: Setup) => ({
  contracts: byName(tools, ({ contract }) => contract),
  settings: byName(tools, ({ cost, limit, ...spec }) => ({
    ...timeoutOf(spec),
    ...(cost && { cost }),
    ...(limit && { limit })
  })),
  ...(authorize && { authorize }),
  ...(budget && { budget }),
  ...(resultLimits && { resultLimits }),
  ...(isAtomic && { plan: (calls: ReadonlyArray<{ plan: Plan }>) => atomic(all(calls.map(({ plan }) => plan))) })
})

const aiToolOf = ({ execute, toModelOutput }: Spec) =>
  tool({
    inputSchema: parameters,
    execute: (params, options) => execute(params, contextOf(options)!),
    ...(toModelOutput && { toModelOutput: ({ output }) => ({ type: "text", value: toModelOutput(output) }) })
  })

type More = Pick<Options<ToolSet>, "conversation" | "log" | "onRepeat" | "signal">

const withInbox = (log: Log | undefined) =>
  log && { log: coreLog(log), inbox: async () => (await inboxOf(log).list()).items }

const adaptSdkTools = async (setup: Setup, more: More) => ({
  ts: await toolscope<ToolSet>(byName(setup.tools, aiToolOf), { ...optionsOf(setup), ...more }),
  toolApproval: byName(setup.tools, ({ approval }) => (approval ? ("user-approval" as const) : undefined))
})

const adaptOwnTools: typeof adaptSdkTools = async (setup, more) => {
  const options = { ...optionsOf(setup), contracts: {}, settings: {}, ...more }
  return { ts: await toolscope<ToolSet>(byName(setup.tools, toolOf) as never, options), toolApproval: {} }
}

const openAiSdk = async (setup: Setup, adapt: typeof adaptSdkTools, route?: More) => {
  const stop = new AbortController()
  const repeats: Array<(approved: boolean) => void> = []
  const onRepeat = () => new Promise<boolean>((resolve) => repeats.push(resolve))
  const more = { ...route, signal: stop.signal, ...(setup.asksRepeats && { onRepeat }) }
  const { toolApproval, ts } = await adapt(setup, more)
  const messages: Array<ModelMessage> = []
  let read = ""
  let page = ""
  let approvalIds: ReadonlyArray<string> = []
  const generate = async (message: ModelMessage, calls: ReadonlyArray<Call>) => {
    const turn = messages.push(message)
    const model = new MockLanguageModelV4({
      doGenerate: async ({ prompt }) => {
        const last = prompt.at(-1)!
        read += JSON.stringify(last)
        const made = calls.map(({ call, params }, i) => ({
          type: "tool-call" as const,
          toolCallId: `call_${turn}_${i}`,
          toolName: call,
          input: JSON.stringify(params)
        }))
        return {
          content: last.role === "user" ? made : [{ type: "text", text: "Done." }],
          finishReason: { unified: last.role === "user" ? "tool-calls" : "stop", raw: undefined },
          usage: { inputTokens: { total: 1 }, outputTokens: { total: 1 } } as never,
          warnings: []
        }
      }
    })
    const { tools } = route === undefined ? ts : (await adapt(setup, more)).ts
    const result = await generateText({ model, messages, tools, toolApproval, stopWhen: isStepCount(2) })
    page += JSON.stringify(result.steps.flatMap(({ toolResults }) => toolResults))
    messages.push(...result.responseMessages)
    approvalIds = result.content.flatMap((part) => (part.type === "tool-approval-request" ? part.approvalId : []))
  }
  const act = async (message: ModelMessage, calls: ReadonlyArray<Call> = []) => {
    const settled = settle()
    await Promise.race([generate(message, calls), settled])
    await settled
  }
  return {
    turn: (...calls: ReadonlyArray<Call>) => {
      read = ""
      return act({ role: "user", content: "Do it" }, calls)
    },
    read: () => read,
    page: async () => page,
    stop: () => (stop.abort(), settle()),
    approve: (approved: boolean) => {
      if (repeats.length > 0) return (repeats.pop()!(approved), settle())
      if (approvalIds.length === 0) throw new Error("no approval is open")
      // the later ones only ask to stay behind the first
      const type = "tool-approval-response" as const
      const content = approvalIds.map((approvalId, i) => ({ type, approvalId, approved: approved || i > 0 }))
      return act({ role: "tool", content })
    },
    usage: ts.usage,
    ...withInbox(route?.log),
    [Symbol.asyncDispose]: ts.close
  }
}

const throughAiSdk = (adapt: typeof adaptSdkTools): Path => ({
  open: (setup) => openAiSdk(setup, adapt),
  usageOf: async (setup, calls) => {
    await using conversation = await openAiSdk(setup, adapt)
    await conversation.turn(...calls)
    return conversation.usage()
  }
})

export const aiSdk: Path = throughAiSdk(adaptSdkTools)
export const ownInAiSdk: Path = throughAiSdk(adaptOwnTools)

/** Makes its tools for each request. */
export const aiSdkRoute = (hasLog: boolean): Path => ({
  hasLog,
  open: async (setup) =>
    openAiSdk(setup, adaptSdkTools, { conversation: crypto.randomUUID(), ...(hasLog && { log: await openLog() }) })
})

export const turns = (hasLog: boolean): Path => ({
  hasLog,
  open: async (setup) => {
    const open: Array<(approved: boolean) => void> = []
    const onApproval = () => new Promise<boolean>((resolve) => open.push(resolve))
    const [conversation, log] = [crypto.randomUUID(), hasLog ? await openLog() : undefined]
    const turns = new Turns("paths", {
      ...optionsOf(setup),
      ...(log && { log }),
      ...(setup.asksRepeats && { onRepeat: onApproval }),
      ...(setup.authorize && { onApproval })
    })
    const stop = new AbortController()
    let read = ""
    const join = async (turn: object, { call, params }: Call, i: number) => {
      const { execute } = setup.tools.find(({ name }) => name === call)!
      const request = {
        ...{ conversation, turn, prompt: () => turn, id: `call_${i}`, tool: call, input: params },
        signal: stop.signal,
        run: async () => execute(params, currentContext()!)
      }
      const { message, value } = await turns.join(request)
      read += JSON.stringify([message, turns.fit(request, value)])
    }
    return {
      turn: (...calls) => {
        read = ""
        calls.forEach((call, i) => void join(calls, call, i))
        return settle()
      },
      read: () => read,
      stop: () => (stop.abort(), settle()),
      approve: (isApproved) => (open.pop()!(isApproved), settle()),
      ...withInbox(log),
      [Symbol.asyncDispose]: () => (stop.abort(), turns.drained())
    }
  }
})

/** The host calls a single tool by its name, and several with `fanout`. */
export const gateway = (hasLog: boolean): Path => ({
  hasLog,
  fixedLimit: 4 * 1024 * 1024,
  open: async ({ asksRepeats, authorize, isAtomic, tools }) => {
    const scope = Scope.makeUnsafe()
    const [ours, theirs] = InMemoryTransport.createLinkedPair()
    const log = CoreLog.memory()
    const stored = hasLog && { conversation: crypto.randomUUID(), log }
    await Effect.runPromise(
      Scope.provide(
        Gateway.serve(ours, { tools: tools.map(toolOf), ...stored, ...(authorize && { authorize }) }),
        scope
      )
    )
    const asks = asksRepeats === true || authorize !== undefined || tools.some(({ approval }) => approval !== undefined)
    const host = new Client({ name: "host", version: "1.0.0" }, { capabilities: asks ? { elicitation: {} } : {} })
    const open: Array<(approved: boolean) => void> = []
    if (asks)
      host.setRequestHandler("elicitation/create", async () => {
        const approved = await new Promise<boolean>((resolve) => open.push(resolve))
        return { action: "accept", content: { approved } }
      })
    await host.connect(theirs)
    const stop = new AbortController()
    let read = ""
    return {
      turn: (...calls) => {
        read = ""
        const request =
          calls.length === 1
            ? { name: calls[0]!.call, arguments: calls[0]!.params }
            : { name: "fanout", arguments: { plan: planOf(calls, isAtomic) } }
        void host.callTool(request, { signal: stop.signal }).then(
          (result) => (read = JSON.stringify(result)),
          (error: unknown) => (read = String(error))
        )
        return settle()
      },
      read: () => read,
      stop: () => (stop.abort(), settle()),
      approve: (isApproved) => (open.pop()!(isApproved), settle()),
      ...(hasLog && { log, inbox: async () => (await Effect.runPromise(Inbox.list(log))).items }),
      [Symbol.asyncDispose]: async () => {
        await host.close()
        await Effect.runPromise(Scope.close(scope, Exit.void))
      }
    }
  }
})
