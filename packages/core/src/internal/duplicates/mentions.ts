/**
 * Words the earlier calls that an approval warns of, and words them again after their entries were closed. Pure.
 *
 * - **The layout is stored.** A revision finds the stored lines by making them again. If it cannot, the warning stays.
 * - **A yes covers what it showed.** Only words change. A doubt that is ruled out blocks nothing, and for one that has
 *   happened, the check after the approval still counts the yes as one to "may have happened".
 */
import type { InboxClosing, Question } from "../../Format.ts"
import type { Mention } from "../plan/duplicateDecision.ts"

/** A prompt lists at most so many warnings of one kind. */
const most = 5

export const settledFate = "has happened"

const linesOf = (mentions: ReadonlyArray<Mention>, kind: Mention["as"]): ReadonlyArray<string> => {
  const all = mentions.flatMap(({ as, fate, subject }) => (as === kind ? [`${subject} ${fate}.`] : []))
  const lines = kind === "match" ? [...new Set(all)] : all
  return lines.length <= most ? lines : [...lines.slice(-most), `${lines.length - most} earlier ones are not listed.`]
}

/** The warning of an approval that would allow a duplicate. */
export const warningOf = (mentions: ReadonlyArray<Mention>): string => linesOf(mentions, "match").join("\n")

/** The lines that follow the prompt of an approval, each after a line break. */
export const appendixOf = (mentions: ReadonlyArray<Mention>): string =>
  (["match", "success", "other"] as const)
    .flatMap((kind) => linesOf(mentions, kind))
    .map((line) => `\n${line}`)
    .join("")

export type Words = Pick<Question, "prompt" | "warning">

const afterClosing = (mention: Mention, closing: InboxClosing | undefined): ReadonlyArray<Mention> => {
  if (closing === undefined) return [mention]
  const isGone = closing.as === "notHappened" || closing.as === "undone"
  return isGone ? [] : [{ ...mention, fate: settledFate }]
}

/** Returns `undefined` if the stored words are still true. */
export const revise = (
  { prompt, warning }: Words,
  mentions: ReadonlyArray<Mention>,
  closingOf: (entry: NonNullable<Mention["entry"]>) => InboxClosing | undefined
): Words | undefined => {
  const left = mentions.flatMap((mention) => afterClosing(mention, mention.entry && closingOf(mention.entry)))
  const stored = appendixOf(mentions)
  const current = appendixOf(left)
  const at = prompt.lastIndexOf(stored)
  if (current === stored || at === -1) return undefined
  const stillWarns = warning !== undefined && left.some(({ as }) => as === "match")
  return {
    prompt: prompt.slice(0, at) + current + prompt.slice(at + stored.length),
    ...(stillWarns && { warning: warningOf(left) })
  }
}
