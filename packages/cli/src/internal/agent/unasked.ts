/**
 * Finds in the journal of an agent the first write that a terminal would have asked about, and that nobody was asked about.
 */
import type { Contract, Journal } from "@toolscope/core"
import * as Outline from "@toolscope/trace/Outline"

const hasNoUndo = ({ compensate, composite, effect }: Contract.Data): boolean =>
  effect !== "none" && compensate === undefined && composite !== true

/** Calls `tell` once, before the handler starts. A continued session recalls earlier events, which do not count. */
export const beforeUnaskedWrite = (tell: (tool: string) => void): ((event: Journal.Event) => void) => {
  const since = Date.now()
  /** The tools of such writes, by run and path. */
  const writes = new Map<string, string>()
  let hasTold = false
  return (event) => {
    if (hasTold) return
    if (event.type === "fanout.opened") {
      for (const { call, path } of Outline.read(event.plan, event.contracts, event.inside?.call))
        if (call !== undefined && hasNoUndo(call.contract)) writes.set(`${event.run} ${path}`, call.tool)
    } else if (event.type === "question.asked" && event.kind === "approval") writes.delete(`${event.run} ${event.call}`)
    else if (event.type === "attempt.started" && event.time >= since) {
      const tool = writes.get(`${event.run} ${event.call}`)
      if (tool === undefined) return
      hasTold = true
      tell(tool)
    }
  }
}
