/**
 * Sees the failures of an MCP server. The SDK turns a rejection into a fixed text, and passes on a result with `isError` like any other.
 */
import type { MCPServer } from "@openai/agents"
import { currentContext } from "@toolscope/adapter"

/** The attempts whose server reported an error. */
const failed = new WeakSet<object>()

/** Call this inside an attempt, after the tool has returned. */
export const hasServerFailed = (): boolean => failed.has(currentContext() ?? {})

export const watched = (server: MCPServer): MCPServer =>
  new Proxy(server, {
    get: (target, key) => {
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
