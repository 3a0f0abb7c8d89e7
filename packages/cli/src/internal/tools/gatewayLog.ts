/**
 * Opens the log of `toolscope mcp`, and refuses the tools that need one if there is none.
 */
import type { Log, Tool } from "@toolscope/core"
import { isOnce, onceNeedsLogMessage } from "@toolscope/core/internal/shared/repeats"
import type { Config } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { McpFlags } from "../args/arguments.ts"
import { fault, Refusal } from "../refusal.ts"
import { openLog } from "../sessions/logs.ts"

/** The servers start later, so we read their configuration. */
const listConfigured = ({ mcpServers }: Config.Config): ReadonlyArray<string> =>
  Object.values(mcpServers).flatMap(({ disabled, excludeTools, includeTools, toolscope }) => {
    const isOffered = (tool: string): boolean =>
      disabled !== true && includeTools?.includes(tool) !== false && excludeTools?.includes(tool) !== true
    const said = Object.entries(toolscope?.tools ?? {})
    return said.flatMap(([tool, one]) =>
      typeof one === "object" && one.once === true && isOffered(tool) ? [tool] : []
    )
  })

const refuse = (messages: ReadonlyArray<string>): Refusal =>
  new Refusal({ faults: messages.map((message) => fault(message, "BadUsage")) })

/** Returns the options for the gateway. */
export const openGatewayLog = (
  { conversation, log }: McpFlags,
  own: ReadonlyArray<Tool.Any>,
  config: Config.Config | undefined
): Effect.Effect<{ readonly conversation?: string; readonly log?: Log.Log }, Refusal, Scope.Scope> => {
  if (conversation === "") return Effect.fail(refuse(["--conversation needs a name"]))
  if (log !== undefined) return Effect.map(openLog(log), (log) => ({ conversation: conversation ?? "mcp", log }))
  if (conversation !== undefined) return Effect.fail(refuse(["use --conversation with --log FILE"]))
  const names = own.filter(({ contract }) => isOnce(contract)).map(({ name }) => name)
  const needing = [...names, ...(config === undefined ? [] : listConfigured(config))]
  if (needing.length === 0) return Effect.succeed({})
  return Effect.fail(refuse(needing.map((tool) => onceNeedsLogMessage(tool, "add --log FILE, or leave the tool out"))))
}
