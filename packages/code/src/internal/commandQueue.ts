/**
 * Holds a program's calls of `Shell` until the earlier writes on their resource have ended. Each call is a run of its own, so the core
 * would let a command overtake one that waits for its approval.
 *
 * - **Only taken events move the queue.** Their order is stored, so a replay starts the same calls in the same order.
 */
import type { Tool } from "@toolscope/core"
import { isShellCommand } from "@toolscope/core/internal/shared/tools"
import type { Command, Event } from "./protocol.ts"

type CallCommand = Extract<Command, { readonly op: "call" }>

export interface Queued {
  readonly command: CallCommand
  readonly resource: string
  readonly isCommand: boolean
  isHeld: boolean
  /** The tool of a call ahead that has no answer of its own. */
  brokenBy?: string
}

const hasAnswered = ({ isCommand }: Queued, { isOk, json }: Event): boolean => {
  if (isOk) return true
  const { details, name } = JSON.parse(json) as { readonly name: string; readonly details?: unknown }
  return name === "Failed" && (!isCommand || "exitCode" in Object(details))
}

export class CommandQueue {
  private readonly tools: ReadonlyMap<string, Tool.Any>
  private readonly resources: ReadonlySet<unknown>
  private readonly open: Array<Queued> = []

  constructor(tools: ReadonlyMap<string, Tool.Any>) {
    this.tools = tools
    this.resources = new Set(
      [...tools.values()].flatMap(({ contract }) => (isShellCommand(contract) ? [contract.resource] : []))
    )
  }

  /** Notes a call, and returns whether it must wait. Another write waits only so that it overtakes no command. */
  holds(command: CallCommand): boolean {
    const contract = this.tools.get(command.tool)?.contract
    if (contract === undefined || contract.effect === "none" || command.block !== 0) return false
    const { resource } = contract
    if (typeof resource !== "string" || !this.resources.has(resource)) return false
    const isCommand = isShellCommand(contract)
    const isHeld = this.open.some((ahead) => ahead.resource === resource && (isCommand || ahead.isHeld))
    this.open.push({ command, resource, isCommand, isHeld })
    return isHeld
  }

  /** Returns whether the call was still held. It then waits only for the event of its stop. */
  withdraw(id: number): boolean {
    const held = this.open.find(({ command, isHeld }) => isHeld && command.id === id)
    if (held !== undefined) held.isHeld = false
    return held !== undefined
  }

  /** Returns the call whose turn has come with this event. */
  take(event: Event): Queued | undefined {
    const at = this.open.findIndex(({ command }) => command.id === event.id)
    if (at < 0) return undefined
    const [ended] = this.open.splice(at, 1) as [Queued]
    const isOnResource = ({ resource }: Queued): boolean => resource === ended.resource
    if (!hasAnswered(ended, event))
      for (const behind of this.open.slice(at).filter(isOnResource))
        if (behind.isCommand) behind.brokenBy ??= ended.command.tool
    const first = this.open.find(isOnResource)
    if (first?.isHeld !== true) return undefined
    first.isHeld = false
    return first
  }
}
