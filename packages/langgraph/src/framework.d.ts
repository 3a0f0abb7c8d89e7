// The parts of LangGraph that this package uses, so that it builds without LangGraph. Users get the real types, against which
// `tsconfig.frameworks.json` checks the same sources.
declare module "@langchain/core/messages" {
  export interface ToolCall {
    id?: string
    name: string
    args: Record<string, any>
  }
  export class ToolMessage {
    constructor(fields: { content: any; tool_call_id: string; [field: string]: unknown })
    static isInstance(u: unknown): u is ToolMessage
    content: string | Array<any>
    tool_call_id: string
    id?: string
    name?: string
    status?: "success" | "error"
    artifact?: any
    metadata?: Record<string, unknown>
    additional_kwargs: Record<string, any>
    response_metadata: Record<string, any>
  }
}

declare module "@langchain/core/tracers/tracer_langchain" {
  export const LangChainTracer: new (fields: { client: object }) => object
}

declare module "@langchain/core/singletons" {
  export const AsyncLocalStorageProviderSingleton: {
    getInstance(): { getStore(): any; run<A>(store: any, run: () => A): A }
    getRunnableConfig(): any
    runWithConfig<A>(config: any, run: () => A): A
  }
}

declare module "@langchain/core/tools" {
  export interface StructuredToolInterface {
    name: string
  }
  export class ToolInputParsingException extends Error {}
  export function tool(run: (input: any) => unknown, fields: object): StructuredToolInterface
}

declare module "@langchain/core/utils/json_schema" {
  export function toJsonSchema(schema: any): unknown
}

declare module "@langchain/core/utils/types" {
  export function isInteropZodSchema(schema: unknown): boolean
  export function interopParseAsync(schema: any, input: unknown): Promise<unknown>
}

declare module "@langchain/langgraph" {
  export interface LangGraphRunnableConfig {
    configurable?: Record<string, any>
    metadata?: Record<string, unknown>
    signal?: AbortSignal
    executionInfo?: { nodeAttempt: number }
    control?: { requestDrain(reason: string): void }
  }
  export class Command {
    constructor(fields: any)
    goto?: unknown
    graph?: string
    resume?: unknown
    update?: unknown
  }
  export class GraphInterrupt extends Error {
    constructor(interrupts: Array<unknown>)
    interrupts: Array<{ id?: string }>
  }
  export class MemorySaver {
    storage: object
  }
  export function entrypoint(
    options: object,
    run: (input: object) => unknown
  ): { invoke(input: object, config: LangGraphRunnableConfig): Promise<unknown> }
  export function interrupt(value: unknown): unknown
  export function isCommand(u: unknown): u is Command
  export function isGraphInterrupt(u: unknown): u is GraphInterrupt
  export function task<A>(name: string, run: () => Promise<A>): () => Promise<A>
}

declare module "@langchain/langgraph/prebuilt" {
  import type { ToolCall, ToolMessage } from "@langchain/core/messages"
  import type { StructuredToolInterface } from "@langchain/core/tools"
  import type { Command, LangGraphRunnableConfig } from "@langchain/langgraph"

  export interface ToolNodeOptions {
    name?: string
    tags?: Array<string>
    handleToolErrors?: boolean
  }
  export class ToolNode<T = any> {
    constructor(tools: Array<StructuredToolInterface>, options?: ToolNodeOptions)
    tools: Array<StructuredToolInterface>
    handleToolErrors: boolean
    protected run(input: unknown, config: LangGraphRunnableConfig): Promise<T>
    protected runTool(call: ToolCall, config: LangGraphRunnableConfig, state: unknown): Promise<ToolMessage | Command>
  }
}
