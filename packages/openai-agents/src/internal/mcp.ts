/**
 * Lists the tools of MCP servers, and sees their failures. The SDK turns a rejection into a fixed text, and passes on a result with `isError` like any other.
 */
import { getAllMcpTools, type MCPServer, type RunContext, type Tool } from "@openai/agents"
import { currentContext } from "@toolscope/adapter"

/** The attempts whose server reported an error. */
const failed = new WeakSet<object>()

/** Call this inside an attempt, after the tool has returned. */
export const hasServerFailed = (): boolean => failed.has(currentContext() ?? {})

/** The SDK skips a `toolFilter` that is a function unless it lists tools for a run. So such a filter decides in each run whether a tool is enabled. */
export const toolsOf = async (servers: ReadonlyArray<MCPServer>, options: object): Promise<Array<Tool<any>>> => {
  if (!servers.some(({ toolFilter }) => typeof toolFilter === "function"))
    return getAllMcpTools({ ...options, mcpServers: servers.map((server) => watched(server, {})) })
  const mcpServers: Array<MCPServer> = []
  // one for each tool, in the order of the SDK's list
  const additions: Array<object> = []
  for (const server of servers) {
    const { name: serverName, toolFilter: filter } = server
    const listed = await server.listTools()
    const fixed = watched(server, { cacheToolsList: false, listTools: () => Promise.resolve(listed) })
    mcpServers.push(fixed)
    if (typeof filter !== "function") additions.push(...(await getAllMcpTools({ mcpServers: [fixed] })).map(() => ({})))
    else
      for (const tool of listed) {
        const isEnabled = (runContext: RunContext<any>, agent: any) => filter({ runContext, agent, serverName }, tool)
        additions.push({ isEnabled })
      }
  }
  return (await getAllMcpTools({ ...options, mcpServers })).map((tool, i) => Object.assign(tool, additions[i]))
}

const watched = (server: MCPServer, replaced: object): MCPServer =>
  new Proxy(server, {
    get: (target, key) => {
      if (Object.hasOwn(replaced, key)) return Reflect.get(replaced, key)
      const member: unknown = Reflect.get(target, key)
      if (typeof member !== "function") return member
      if (key !== "callTool" && key !== "callToolResult") return member.bind(target)
      return async (...args: ReadonlyArray<unknown>) => {
        const attempt = currentContext() ?? {}
        failed.add(attempt)
        const result = await member.apply(target, args)
        if (result?.isError !== true && result?.content?.isError !== true) failed.delete(attempt)
        return result
      }
    }
  })
