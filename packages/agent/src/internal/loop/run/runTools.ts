/**
 * Reads the tools of a run, and keeps them current. In a chat, they may depend on the services of the user.
 */
import type { Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import type { Options } from "../../options/agent.ts"
import * as Ai from "../../provider/ai.ts"
import { type AgentTools, resolveAgentTools } from "../../tools/agentTools.ts"
import { withLoadedTools } from "../../tools/loaders.ts"
import { resolveResultLimits } from "../../turn/resultLimits.ts"
import { controls, waitControl } from "../async/controls.ts"
import { hasAsyncAfter } from "../async/runMaybeAsync.ts"
import type { ChatHooks } from "../chat/chatHooks.ts"
import type { LoopEffect, LoopReturn } from "../next.ts"
import type { AgentRun, AgentState } from "./runState.ts"

export interface FirstTools {
  /** Whether `tools` is empty for now, because the application's list needs the services of a user who is not yet known. */
  readonly hasStaleTools: boolean
  readonly tools: AgentTools
  /** `tools`, and all that their loaders can add. */
  readonly loadable: ReadonlyArray<Tool.Any>
  /** Whether the application's list cannot gain tools later, so that a session may check its limits against `loadable`. */
  readonly isComplete: boolean
}

export function* readFirstTools(options: Options<any>, chatHooks: ChatHooks | undefined): LoopReturn<FirstTools> {
  const hasStaleTools = chatHooks?.isPersonal === true && !Array.isArray(options.tools)
  const tools = yield* hasStaleTools
    ? resolveAgentTools([], [], declarationOptionsOf({ tools: [] }))
    : resolveAgentTools(options.tools, [], declarationOptionsOf(options))
  const loadable = withLoadedTools([...tools.byName.values()])
  const isFromEffect = Effect.isEffect(options.tools) && !Ai.isToolkit(options.tools)
  return { hasStaleTools, tools, loadable, isComplete: !hasStaleTools && !isFromEffect }
}

/** Every tool that the agent could call now, including those that its loaders can add. */
export const listCallableTools = (options: Options<any>): LoopEffect<ReadonlyArray<Tool.Any>> =>
  Effect.map(resolveAgentTools(options.tools, [], declarationOptionsOf(options)), ({ byName }) =>
    withLoadedTools([...byName.values()])
  )

/**
 * The features that the tools' declarations offer the model: `plans` that it writes itself, and `policies`, a parameter by
 * which it marks a call as essential or advisory.
 */
const declarationOptionsOf = ({
  code,
  declares = {},
  plan,
  resultLimits,
  strict = true
}: Omit<Options<any>, "prompt">) => ({
  plans: declares.plans ?? (plan ?? code) === undefined,
  policies: declares.policies ?? (plan ?? code) === undefined,
  showsPolicies: declares.policies === true,
  fullSchema: declares.fullSchema === true,
  strict,
  code,
  mayCut: Object.values(resolveResultLimits(resultLimits)).some((limit) => limit < Infinity)
})

/** Gives an effect the services of the chat's user. */
export const withUserServices = <A, E>(run: AgentRun, state: AgentState, effect: LoopEffect<A, E>): LoopEffect<A, E> =>
  run.chatHooks === undefined
    ? effect
    : Effect.flatMap(run.chatHooks.servicesFor(state.messages.lastPersonMessage?.context), (services) => {
        // the handlers of a toolkit come from these services
        if (run.services !== undefined && run.services !== services)
          run.hasStaleTools ||= Ai.isToolkit(run.options.tools)
        run.services = services
        return Effect.provideContext(effect, services)
      })

/** Reads the application's tools again, and adds those for async calls and for the rest of long results. */
export const refreshTools = (run: AgentRun, readMoreTool = () => run.cutTexts.makeReadMoreTool()): LoopEffect<void> =>
  Effect.suspend(() => {
    // Without `asyncAfter`, only tools that are marked as async outlive a turn. As under the AI SDK's `streamText`, the
    // model can wait for those, but not stop them.
    const hasOnlyMarkedTools = !hasAsyncAfter(run) && run.chatHooks?.markedTools !== undefined
    // after a deploy has removed the option, stored calls may still run
    const isAsync = hasAsyncAfter(run) || !run.asyncTurns.isEmpty
    const builtIn = [
      ...(hasOnlyMarkedTools ? [waitControl] : isAsync ? controls : []),
      ...(run.cutTexts.size === 0 ? [] : [readMoreTool()])
    ]
    const previousTools = run.hasStaleTools ? undefined : run.tools
    return Effect.map(
      resolveAgentTools(
        run.options.tools,
        builtIn,
        declarationOptionsOf(run.options),
        previousTools,
        run.loadedTools.names
      ),
      (tools) => {
        run.tools = tools
        run.hasStaleTools = false
      }
    )
  })
