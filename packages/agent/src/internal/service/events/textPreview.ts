/**
 * Shows an HTTP response the text that the log does not have yet. `TextPreview` owns what one response has shown of that.
 *
 * A text may have a *start*: a chunk of the AI SDK's message stream that opens a block of text or reasoning. Such chunks
 * arrive in events with the tag `Passed`.
 *
 * The writer *offers* its unstored text, and the response takes the part that it has not shown.
 *
 * - **Only text.** Calls, results and questions are stored before any client sees them.
 * - **The log wins.** If another process stores something else in its place, the response shows the turn anew.
 */
import * as Context from "effect/Context"
import type { ChatEvent } from "./chatEvent.ts"
import type { EventDraft } from "./eventLog.ts"

type Prose = Extract<EventDraft, { readonly _tag: "Text" | "Reasoning" }>
type Passed = Extract<EventDraft, { readonly _tag: "Passed" }>

/** All that a writer will store next: one text, with its start unless the log has that. */
export interface UnstoredText {
  /** The cursor of the last stored event. */
  readonly after: number
  readonly start: Passed | undefined
  readonly text: Prose
}

/** True where events go to an HTTP response, whose client has no cursor. */
export const IsHttpResponse: Context.Reference<boolean> = Context.Reference<boolean>("@toolscope/agent/IsResponse", {
  defaultValue: () => false
})

/** Whether background calls write such events too. */
export const mayComeFromBackground = ({ _tag }: EventDraft): boolean =>
  ["Asked", "Closed", "Inner", "Progress", "Shown"].includes(_tag)

const isProse = (draft: EventDraft | undefined): draft is Prose => draft?._tag === "Text" || draft?._tag === "Reasoning"

const continuesText = (draft: EventDraft | undefined, text: Prose): draft is Prose =>
  draft?._tag === text._tag && draft.turn === text.turn

/** The kind of text for which an event opens a block, or returns to one. */
export const kindOpenedBy = (draft: EventDraft): string | undefined =>
  draft._tag === "Passed" ? /^(text|reasoning)-(?:start|delta)$/.exec(draft.chunk.type)?.[1] : undefined

const startsText = (draft: EventDraft | undefined, text: Prose): draft is Passed =>
  draft?._tag === "Passed" && draft.turn === text.turn && kindOpenedBy(draft) === text._tag.toLowerCase()

/**
 * Returns the drafts as one text, if that is all they are, and it has a start or continues a stored text. They follow
 * the event `last`, at the cursor `after`.
 *
 * A new text without a start cannot be shown early: a client identifies it by the cursor of its first piece, and that
 * piece gets a cursor only when it is stored.
 */
export const findUnstoredText = (
  after: number,
  last: EventDraft | undefined,
  drafts: ReadonlyArray<EventDraft>
): UnstoredText | undefined => {
  const first = drafts[0]
  const text = drafts.at(-1)
  if (!isProse(text)) return undefined
  const start = startsText(first, text) ? first : undefined
  const pieces = start === undefined ? drafts : drafts.slice(1)
  if (!continuesText(last, text) && !startsText(start ?? last, text)) return undefined
  if (!pieces.every((piece) => continuesText(piece, text))) return undefined
  return { after, start, text: { ...text, delta: pieces.map(({ delta }) => delta).join("") } }
}

/** Shorter than the interval at which `createChats` joins tokens, so that those need no second timer. */
const wakeIntervalMillis = 70

export class TextPreview {
  private readonly wake: () => void
  private shown: Omit<UnstoredText, "after"> | undefined
  private offered: UnstoredText | undefined
  /** The cursor of the last event that may have changed the text. An earlier offer is out of date. */
  private lastChangeCursor: number
  private shownAt = -Infinity
  private timer: ReturnType<typeof setTimeout> | undefined
  private retractionCount = 0

  constructor(cursor: number, wake: () => void) {
    this.lastChangeCursor = cursor
    this.wake = wake
  }

  /** Wakes the response at most once in `wakeIntervalMillis`. */
  offer(unstored: UnstoredText): void {
    this.offered = unstored
    const waitMillis = this.shownAt + wakeIntervalMillis - performance.now()
    if (waitMillis <= 0) return this.wake()
    this.timer ??= setTimeout(() => {
      this.timer = undefined
      this.wake()
    }, waitMillis)
  }

  /** Returns the offered text that is new to a response at this cursor. */
  takeNewText(cursor: number): ReadonlyArray<ChatEvent> {
    const { offered, shown } = this
    if (offered === undefined || offered.after > cursor || offered.after < this.lastChangeCursor) return []
    const { start, text } = offered
    const shownText = shown?.text.delta ?? ""
    if (text.delta === shownText || !text.delta.startsWith(shownText)) return []
    this.shown = { start: shown === undefined ? start : shown.start, text }
    this.shownAt = performance.now()
    const newText = { ...text, delta: text.delta.slice(shownText.length), cursor }
    return shown === undefined && start !== undefined ? [{ ...start, cursor }, newText] : [newText]
  }

  /** Returns a stored event without the text that the response has, or `undefined` if it contradicts that text. */
  withoutShown(event: ChatEvent): ChatEvent | undefined {
    if (mayComeFromBackground(event)) return event
    this.lastChangeCursor = event.cursor
    if (this.shown === undefined) return event
    const { start, text } = this.shown
    if (start !== undefined) {
      if (!startsText(event, text) || event.chunk["id"] !== start.chunk["id"]) return undefined
      this.shown = { start: undefined, text }
      return event
    }
    if (!continuesText(event, text) || !text.delta.startsWith(event.delta.slice(0, text.delta.length))) return undefined
    const unstoredRest = text.delta.slice(event.delta.length)
    this.shown = unstoredRest === "" ? undefined : { start, text: { ...text, delta: unstoredRest } }
    return { ...event, delta: event.delta.slice(text.delta.length) }
  }

  /** Returns the events that take the shown text back ("The log wins"). `stored` has the events before the contradiction. */
  retract(stored: ReadonlyArray<ChatEvent>): ReadonlyArray<ChatEvent> {
    const { turn } = this.shown!.text
    this.shown = undefined
    const boundaryIndex = stored.findLastIndex(({ _tag }) => _tag === "Discarded" || _tag === "Message")
    const pieces = stored.slice(boundaryIndex + 1).filter((event) => "turn" in event && event.turn === turn)
    // A client identifies a part by the cursor at which it began. Add a new fraction to each cursor, so that the
    // repeated parts differ from those that they replace.
    this.retractionCount++
    const cursorFraction = 2 ** -this.retractionCount
    return [
      { _tag: "Discarded", turn, cursor: this.lastChangeCursor },
      ...pieces.map((piece) => ({ ...piece, cursor: piece.cursor + cursorFraction }))
    ]
  }
}
