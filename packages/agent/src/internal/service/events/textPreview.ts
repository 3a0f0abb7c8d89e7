/**
 * Shows a response the text that the log does not have yet. `TextPreview` owns what one response has shown of that.
 *
 * - **Only text.** Calls, results and questions are stored before any client sees them.
 * - **The log wins.** If another process stores something else in its place, the response shows the turn anew.
 */
import * as Context from "effect/Context"
import type { ChatEvent } from "./chatEvent.ts"
import type { Draft } from "./eventLog.ts"

type Prose = Extract<Draft, { readonly _tag: "Text" | "Reasoning" }>
type Passed = Extract<Draft, { readonly _tag: "Passed" }>

/** All that a writer will store next: one text, with its start unless the log has that. */
export interface Unstored {
  readonly after: number
  readonly start: Passed | undefined
  readonly text: Prose
}

/** True where events go to an HTTP response, whose client has no cursor. */
export const IsResponse: Context.Reference<boolean> = Context.Reference<boolean>("@toolscope/agent/IsResponse", {
  defaultValue: () => false
})

/** Whether background calls write such events too. */
export const isShared = ({ _tag }: Draft): boolean => ["Asked", "Closed", "Inner", "Progress", "Shown"].includes(_tag)

const isProse = (draft: Draft | undefined): draft is Prose => draft?._tag === "Text" || draft?._tag === "Reasoning"

const isLike = (draft: Draft | undefined, text: Prose): draft is Prose =>
  draft?._tag === text._tag && draft.turn === text.turn

/** The kind of text for which an event opens a block, or returns to one. */
export const kindOpenedBy = (draft: Draft): string | undefined =>
  draft._tag === "Passed" ? /^(text|reasoning)-(?:start|delta)$/.exec(draft.chunk.type)?.[1] : undefined

const starts = (draft: Draft | undefined, text: Prose): draft is Passed =>
  draft?._tag === "Passed" && draft.turn === text.turn && kindOpenedBy(draft) === text._tag.toLowerCase()

/** `drafts` follow the event `last`, at the cursor `after`. A text without a start is named after its first cursor, so it must wait for that. */
export const findUnstored = (
  after: number,
  last: Draft | undefined,
  drafts: ReadonlyArray<Draft>
): Unstored | undefined => {
  const [first, text] = [drafts[0], drafts.at(-1)]
  if (!isProse(text)) return undefined
  const start = starts(first, text) ? first : undefined
  const pieces = start === undefined ? drafts : drafts.slice(1)
  if (!isLike(last, text) && !starts(start ?? last, text)) return undefined
  if (!pieces.every((piece) => isLike(piece, text))) return undefined
  return { after, start, text: { ...text, delta: pieces.map(({ delta }) => delta).join("") } }
}

/** In milliseconds. Shorter than the pace at which `createChats` joins tokens, so that those need no second timer. */
const pace = 70

export class TextPreview {
  private readonly wake: () => void
  private shown: Omit<Unstored, "after"> | undefined
  private offered: Unstored | undefined
  /** The cursor of the last event that may have changed the text. An earlier offer is out of date. */
  private changedAt: number
  private shownAt = -Infinity
  private timer: ReturnType<typeof setTimeout> | undefined
  private repairs = 0

  constructor(cursor: number, wake: () => void) {
    this.changedAt = cursor
    this.wake = wake
  }

  /** Wakes the response at most once in `pace`. */
  offer(unstored: Unstored): void {
    this.offered = unstored
    const wait = this.shownAt + pace - performance.now()
    if (wait <= 0) return this.wake()
    this.timer ??= setTimeout(() => {
      this.timer = undefined
      this.wake()
    }, wait)
  }

  /** Returns the offered text that is new to a response at this cursor. */
  take(cursor: number): ReadonlyArray<ChatEvent> {
    const { offered, shown } = this
    if (offered === undefined || offered.after > cursor || offered.after < this.changedAt) return []
    const [{ start, text }, known] = [offered, shown?.text.delta ?? ""]
    if (text.delta === known || !text.delta.startsWith(known)) return []
    this.shown = { start: shown === undefined ? start : shown.start, text }
    this.shownAt = performance.now()
    const news = { ...text, delta: text.delta.slice(known.length), cursor }
    return shown === undefined && start !== undefined ? [{ ...start, cursor }, news] : [news]
  }

  /** Returns a stored event without the text that the response has, or `undefined` if it contradicts that text. */
  withoutShown(event: ChatEvent): ChatEvent | undefined {
    if (isShared(event)) return event
    this.changedAt = event.cursor
    if (this.shown === undefined) return event
    const { start, text } = this.shown
    if (start !== undefined) {
      if (!starts(event, text) || event.chunk["id"] !== start.chunk["id"]) return undefined
      this.shown = { start: undefined, text }
      return event
    }
    if (!isLike(event, text) || !text.delta.startsWith(event.delta.slice(0, text.delta.length))) return undefined
    const rest = text.delta.slice(event.delta.length)
    this.shown = rest === "" ? undefined : { start, text: { ...text, delta: rest } }
    return { ...event, delta: event.delta.slice(text.delta.length) }
  }

  /** Returns the events that take the shown text back ("The log wins"). `stored` has the events before the contradiction. */
  retract(stored: ReadonlyArray<ChatEvent>): ReadonlyArray<ChatEvent> {
    const { turn } = this.shown!.text
    this.shown = undefined
    const from = stored.findLastIndex(({ _tag }) => _tag === "Discarded" || _tag === "Message")
    const pieces = stored.slice(from + 1).filter((event) => "turn" in event && event.turn === turn)
    // a view tells a part from the one that it replaces by the cursor at which it began
    const offset = 2 ** -++this.repairs
    return [
      { _tag: "Discarded", turn, cursor: this.changedAt },
      ...pieces.map((piece) => ({ ...piece, cursor: piece.cursor + offset }))
    ]
  }
}
