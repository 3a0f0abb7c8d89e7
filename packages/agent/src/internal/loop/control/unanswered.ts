/**
 * A sub-agent that gets its task again knows nothing of its first try. So we hold the writes of a call without an answer.
 * A replay reads the same reports, and holds the same writes.
 */
import type { Report, Tool } from "@toolscope/core"
import type { Watcher } from "@toolscope/core/internal/shared/turnOptions"

/** Marks the agents of `Agent.make`. A guarded copy keeps the mark. */
export const madeKey: unique symbol = Symbol.for("@toolscope/agent/made")

/** Holds back duplicates of these writes until a person writes again. */
export const holdChanges = ({ memory }: Watcher, held: ReadonlyArray<{ readonly key: string }>): void => {
  const [keys, { heard }] = [new Set(held.map(({ key }) => key)), memory]
  if (keys.size > 0)
    memory.drop(heard, ({ changes }) => memory.heard === heard && changes.some(({ key }) => keys.has(key)))
}

export const holdUnanswered = (
  guard: Watcher,
  { calls }: Pick<Report.Report, "calls">,
  tools: ReadonlyMap<string, Tool.Any>
): void => {
  for (const { effects, outcome, tool } of calls)
    if (outcome._tag !== "Succeeded" && madeKey in (tools.get(tool) ?? {})) holdChanges(guard, effects)
}
