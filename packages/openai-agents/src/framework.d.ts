// The parts of the Agents SDK that this package uses, so that it builds without the SDK. Users get the real types, against which
// `tsconfig.frameworks.json` checks the same sources.
declare module "@openai/agents" {
  export class RunContext<Context = unknown> {
    context: Context
    approveTool(item: RunToolApprovalItem): void
  }
  export class Agent {
    constructor(options: { name: string })
    name: string
  }
  export class RunToolApprovalItem {
    constructor(call: object, agent: Agent)
    agent: Agent
  }
  export interface FunctionTool<Context = unknown, Parameters = unknown, Result = unknown> {
    type: "function"
    name: string
    parameters: Parameters
    invoke: (context: RunContext<Context>, input: string, details?: any) => Promise<Result>
  }
  export type Tool<Context = unknown> = FunctionTool<Context> | { type: "hosted_tool"; name: string }
  export interface MCPServer {
    readonly name: string
    readonly toolFilter?: object | ((context: any, tool: any) => Promise<boolean>)
    listTools(): Promise<Array<unknown>>
  }
  export class ToolTimeoutError extends Error {
    constructor(fields: { toolName: string; timeoutMs: number })
  }
  export function getCurrentSpan(): { setError(error: { message: string; data: object }): void } | null
  export class NoopTrace {
    readonly traceId: string
  }
  export function withTrace<A>(trace: NoopTrace, run: () => Promise<A>): Promise<A>
  export function tool(options: any): FunctionTool
  export function getAllMcpTools<Context>(options: any): Promise<Array<Tool<Context>>>
}
