/**
 * Bounds the live output that a chat stores for each call.
 */
import type { EventDraft } from "./eventLog.ts"

const maxCharacters = 1_000_000
const truncationNotice = "\n[The rest of this output is not shown live. The result has its end.]\n"

export class OutputLimit {
  private readonly charactersByCall = new Map<string, number>()

  /** Returns the part of the event that fits. */
  truncate(draft: EventDraft): ReadonlyArray<EventDraft> {
    if (draft._tag === "Called") this.charactersByCall.delete(draft.id)
    if (draft._tag !== "Progress" || draft.output === undefined) return [draft]
    const remainingCharacters = maxCharacters - (this.charactersByCall.get(draft.id) ?? 0)
    if (remainingCharacters < 0) return []
    this.charactersByCall.set(draft.id, maxCharacters - remainingCharacters + draft.output.length)
    if (draft.output.length <= remainingCharacters) return [draft]
    return [
      { ...draft, output: draft.output.slice(0, remainingCharacters).replace(/\p{Surrogate}$/u, "") + truncationNotice }
    ]
  }
}
