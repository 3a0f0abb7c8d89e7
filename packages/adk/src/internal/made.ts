/**
 * Remembers the calls that each agent's model has just made. The session cannot tell us: another plugin may have changed the event that it stores,
 * and a workflow stores events only after their calls have started.
 */
import { type Event, getFunctionCalls, type InvocationContext } from "@google/adk"
import type { ToolCall } from "./callbacks.ts"

export type Calls = ReturnType<typeof getFunctionCalls>

interface Latest {
  calls: Calls
  onChange: (() => void) | undefined
}

/** How many milliseconds we wait for an event. An agent above may keep it from the runner. */
const patience = 1_000

export class Made {
  /** By session, then by agent and branch. */
  private readonly latest = new WeakMap<object, Map<string, Latest>>()

  note({ session }: InvocationContext, event: Event): void {
    const calls = getFunctionCalls(event)
    if (calls.length === 0) return
    const latest = this.of(session, event.author, event.branch)
    latest.calls = calls
    latest.onChange?.()
  }

  /** The calls of an earlier answer must not be taken for those of the next, whose ids may be the same. */
  forget({ agent, branch, session }: InvocationContext): void {
    this.of(session, agent?.name, branch).calls = []
  }

  /** This call and those after it, or none if its event has not reached the runner. */
  async from({ toolArgs, toolContext }: ToolCall, waits: boolean): Promise<Calls> {
    const { agent, branch, session } = toolContext.invocationContext
    const latest = this.of(session, agent?.name, branch)
    if (waits && latest.calls.length === 0) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const timer = setTimeout(resolve, patience)
      latest.onChange = resolve
      await promise
      clearTimeout(timer)
    }
    const at = latest.calls.findIndex(
      ({ args = toolArgs, id }) => id === toolContext.functionCallId && args === toolArgs
    )
    return at < 0 ? [] : latest.calls.slice(at)
  }

  private of(session: object, agent: string | undefined, branch: string | undefined): Latest {
    const byAgent = this.latest.get(session) ?? new Map<string, Latest>()
    this.latest.set(session, byAgent)
    const key = JSON.stringify([agent, branch])
    if (!byAgent.has(key)) byAgent.set(key, { calls: [], onChange: undefined })
    return byAgent.get(key)!
  }
}
