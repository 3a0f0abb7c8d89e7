/**
 * A sub-agent that gets its task again knows nothing of its first attempt. So if its call ends without an answer, the
 * watcher holds back duplicates of its writes. A replay reads the same reports, and holds the same writes.
 */
import type { Report, Tool } from "@toolscope/core"
import type { Watcher } from "@toolscope/core/internal/shared/turnOptions"

/** Marks the agents of `Agent.make`. A copy that `Tool.guarded` makes keeps the mark. */
export const madeAgentKey: unique symbol = Symbol.for("@toolscope/agent/made")

/** Holds back duplicates of these writes until a person writes again. */
export const holdDuplicatesOf = ({ memory }: Watcher, changesToHold: ReadonlyArray<{ readonly key: string }>): void => {
  const keys = new Set(changesToHold.map(({ key }) => key))
  const { lastMessageNumber: messageNumber } = memory
  if (keys.size > 0)
    // the memory treats them like the writes of a reply that an edit has dropped
    memory.recordDroppedReplies(
      messageNumber,
      ({ changes }) => memory.lastMessageNumber === messageNumber && changes.some(({ key }) => keys.has(key))
    )
}

export const holdWritesOfFailedAgents = (
  watcher: Watcher,
  { calls }: Pick<Report.Report, "calls">,
  tools: ReadonlyMap<string, Tool.Any>
): void => {
  for (const { effects, outcome, tool } of calls)
    if (outcome._tag !== "Succeeded" && madeAgentKey in (tools.get(tool) ?? {})) holdDuplicatesOf(watcher, effects)
}
