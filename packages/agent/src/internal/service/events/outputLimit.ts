/**
 * Bounds the live output that a chat stores for each call.
 */
import type { Draft } from "./eventLog.ts"

const maxCharacters = 1_000_000
const cutOff = "\n[The rest of this output is not shown live. The result has its end.]\n"

export class OutputLimit {
  private readonly stored = new Map<string, number>()

  /** Returns the part of the event that fits. */
  pass(draft: Draft): ReadonlyArray<Draft> {
    if (draft._tag === "Called") this.stored.delete(draft.id)
    if (draft._tag !== "Progress" || draft.output === undefined) return [draft]
    const room = maxCharacters - (this.stored.get(draft.id) ?? 0)
    if (room < 0) return []
    this.stored.set(draft.id, maxCharacters - room + draft.output.length)
    if (draft.output.length <= room) return [draft]
    return [{ ...draft, output: draft.output.slice(0, room).replace(/\p{Surrogate}$/u, "") + cutOff }]
  }
}
