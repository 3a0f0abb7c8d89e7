// The parts of ADK that this package uses, so that it builds without ADK. Users get the real types, against which
// `tsconfig.frameworks.json` checks the same sources.
declare module "@google/adk" {
  interface FunctionCall {
    id?: string
    name?: string
    args?: Record<string, unknown>
  }
  export interface Event {
    id: string
    content?: object
    author?: string
    branch?: string
    errorCode?: string
    actions: object
    customMetadata?: Record<string, unknown>
  }
  export interface LlmRequest {
    toolsDict: Record<string, BaseTool>
  }
  export interface LlmResponse {
    content?: object
    customMetadata?: object
  }
  export class BaseTool {
    readonly name: string
    readonly isLongRunning: boolean
    _getDeclaration(): { parameters?: unknown; parametersJsonSchema?: unknown } | undefined
    runAsync(request: { args: Record<string, unknown>; toolContext: Context }): Promise<unknown>
  }
  export class FunctionTool extends BaseTool {
    constructor(options: object)
  }
  export class InvocationContext {
    readonly invocationId: string
    readonly agent?: BaseAgent
    readonly branch?: string
    readonly abortSignal?: AbortSignal
    readonly session: {
      appName: string
      userId: string
      id: string
      events: Array<Event>
    }
    readonly pluginManager: Record<
      "runBeforeToolCallback" | "runAfterToolCallback" | "runOnToolErrorCallback",
      (params: object) => Promise<Record<string, unknown> | undefined>
    > & { runOnEventCallback(params: object): Promise<Event | undefined> }
    endInvocation: boolean
    clone(overrides: object): InvocationContext
  }
  export class Context {
    readonly invocationContext: InvocationContext
    readonly functionCallId?: string
    readonly toolConfirmation?: { confirmed: boolean }
    readonly actions: Record<"requestedToolConfirmations" | "requestedAuthConfigs", Record<string, unknown>> & {
      skipSummarization?: boolean
    }
  }
  type Hook = Promise<Record<string, unknown> | undefined>
  export class BasePlugin {
    constructor(name: string)
    readonly name: string
    beforeRunCallback(params: { invocationContext: InvocationContext }): Promise<object | undefined>
    onEventCallback(params: { invocationContext: InvocationContext; event: Event }): Promise<Event | undefined>
    beforeModelCallback(params: { callbackContext: Context; llmRequest: LlmRequest }): Promise<LlmResponse | undefined>
    beforeToolCallback(params: { tool: BaseTool; toolArgs: Record<string, unknown>; toolContext: Context }): Hook
    afterToolCallback(params: {
      tool: BaseTool
      toolArgs: Record<string, unknown>
      toolContext: Context
      result: any
    }): Hook
  }
  export abstract class BaseAgent {
    constructor(config: { name: string; subAgents?: Array<BaseAgent> })
    readonly name: string
    readonly subAgents: Array<BaseAgent>
    runAsync(context: InvocationContext): AsyncGenerator<Event, void, void>
    protected abstract runAsyncImpl(context: InvocationContext): AsyncGenerator<Event, void, void>
    protected abstract runLiveImpl(context: InvocationContext): AsyncGenerator<Event, void, void>
  }
  export abstract class LlmAgent extends BaseAgent {}
  export function isAgentTool(u: unknown): boolean
  export function createEvent(fields: object): Event
  export function getFunctionCalls(event: Event): Array<FunctionCall>
  export function getFunctionResponses(event: Event): Array<{ id?: string; name?: string }>
}
