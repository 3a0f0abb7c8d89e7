/**
 * The notes of one job or handler (the *owner*). A note records that a nested job was abandoned or could not run, which
 * that job's own log does not show. It is stored as a *mark*: a text among the owner's deliveries, for which no replay
 * waits.
 *
 * - **Only once the owner has continued.** The note of an abandoned job waits for the owner's next run, nested job or
 *   success. An owner that ends first has given nothing up, so its next run continues the nested job.
 * - **An error binds only the owner's own runs.** Its note waits for the next of those, which may depend on it. So a
 *   batch that only runs nested jobs tries the failed one again.
 * - **A note is a stored format.** Version 1 is the text `~note1`, its JSON and `~invalid`. Earlier releases skip a
 *   delivery with that suffix.
 */

/** The suffix of every mark. No run id can end in this, because places escape its `~`. */
export const markSuffix = "~invalid"

const versionPrefix = "~note1"

export type Note = {
  readonly place: string
  /** The length of the job's log at that moment, because a later run may continue the job. Absent if the job had not begun. */
  readonly ticks?: number
} & (
  | { readonly is: "abandoned" }
  | { readonly is: "Replaced"; readonly session: string; readonly message: string }
  | { readonly is: "Unavailable"; readonly message: string }
)

const encodeNote = (note: Note): string => versionPrefix + JSON.stringify(note) + markSuffix

export class NestedJobNotes {
  private readonly stored = new Map<string, Note>()
  private pending: Array<Note> = []

  constructor(marks: Iterable<string>) {
    for (const mark of marks) {
      if (!mark.startsWith(`${versionPrefix}{`) || !mark.endsWith(`}${markSuffix}`)) continue
      const note = JSON.parse(mark.slice(versionPrefix.length, -markSuffix.length)) as Note
      this.stored.set(note.place, note)
    }
  }

  /** The note that an earlier process has stored for this place. */
  find(place: string): Note | undefined {
    return this.stored.get(place)
  }

  add(note: Note): void {
    if (!this.stored.has(note.place)) this.pending.push(note)
  }

  /** Returns the marks to store, because the owner begins a run. */
  takeAll(): ReadonlyArray<string> {
    return this.pending.splice(0).map(encodeNote)
  }

  /** Returns the marks to store, because the owner continues without a run ("An error binds only the owner's own runs"). */
  takeAbandoned(): ReadonlyArray<string> {
    const abandoned = this.pending.filter(({ is }) => is === "abandoned")
    this.pending = this.pending.filter(({ is }) => is !== "abandoned")
    return abandoned.map(encodeNote)
  }
}
