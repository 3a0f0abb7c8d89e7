/**
 * Follows the journal of an agent. Its one call says little to a person, so we show the calls of its turns instead.
 */
import type { Journal } from "@toolscope/core"
import * as Outline from "@toolscope/trace/Outline"
import { Scene, type Unfinished } from "../run/scene.ts"
import { modelTool } from "./agentReport.ts"

/** Lists the unfinished calls of the turns, for a command that must end at once. */
export class AgentScene extends Scene {
  private top: string | undefined
  /** By run, for all runs below the agent's call. */
  private readonly turns = new Map<string, Scene>()

  override note(event: Journal.Event): void {
    super.note(event)
    if (event.type === "fanout.opened") {
      this.top ??= event.run
      if (event.run !== this.top) this.turns.set(event.run, new Scene())
    }
    this.turns.get(event.run)?.note(event)
  }

  override unfinished(): ReadonlyArray<Unfinished> {
    return [...this.turns.values()].flatMap((turn) => turn.unfinished()).filter(({ tool }) => tool !== modelTool)
  }

  override get running(): number {
    return this.unfinished().length
  }
}

/** Keeps the events of the tools' calls, and names each call with its tool. */
export const toolEvents = (): ((event: Journal.Event) => Journal.Event | undefined) => {
  let top: string | undefined
  /** By run, then by path. */
  const tools = new Map<string, ReadonlyMap<string, string>>()
  return (event) => {
    if (event.type === "fanout.opened") {
      top ??= event.run
      const items = Outline.read(event.plan, event.contracts, event.inside?.call)
      tools.set(event.run, new Map(items.flatMap(({ call, path }) => (call === undefined ? [] : [[path, call.tool]]))))
    }
    if (event.type === "journal.dropped") return event
    if (!("call" in event) || event.run === top) return undefined
    const tool = tools.get(event.run)?.get(event.call)
    if (tool === modelTool) return undefined
    return tool === undefined ? event : { ...event, call: `${event.call} ${tool}` }
  }
}
