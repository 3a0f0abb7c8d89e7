/**
 * Checks the keys of `toolApproval` that name tools of MCP servers, which are known only once the servers have listed them.
 */
import { areNamesAlike } from "@toolscope/core/internal/shared/mistakes"
import { isRestriction } from "../toolApproval.ts"
import type { ChatsOptions } from "./types.ts"

const serverOf = (toolName: string): string => toolName.split("__")[0]!

/**
 * Throws for a key that names no tool, because the tool that it meant would run unasked. Accepts the keys of a server that
 * offers nothing here: it may be disabled, down, or another user's.
 */
export const refuseUnknownApprovalKeys = (
  { mcp, toolApproval = {}, tools = {} }: ChatsOptions,
  mcpTools: ReadonlyArray<{ readonly name: string }>
): void => {
  if (typeof toolApproval === "function") return
  const names = mcpTools.map(({ name }) => name)
  const mayBeConfigured = (server: string): boolean =>
    typeof mcp !== "object" || Object.values(mcp).some((servers) => Object.hasOwn(Object(servers) as object, server))
  for (const [key, entry] of Object.entries(toolApproval)) {
    if (!isRestriction(entry) || Object.hasOwn(tools, key) || names.includes(key)) continue
    const candidates = names.filter((name) => serverOf(name) === serverOf(key) || areNamesAlike(name, key))
    if (candidates.length === 0 && mayBeConfigured(serverOf(key))) continue
    const toolList = (candidates.length > 0 ? candidates : names).join(", ") || "none"
    throw new TypeError(
      `createChats(): toolApproval.${key} names no tool; the MCP tools are: ${toolList}. Correct the key, or make toolApproval a function if the tools vary`
    )
  }
}
