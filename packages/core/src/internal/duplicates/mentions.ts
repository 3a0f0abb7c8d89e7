/**
 * Formats the earlier calls that an approval warns of, and revises that text after their inbox entries were closed. Each
 * such call is a **mention**: a sentence whose halves are `subject` and `fate`. Pure.
 *
 * - **The layout is stored.** A revision finds the stored lines by making them again. If it cannot, the warning stays.
 * - **A yes covers what it showed.** Only the text changes. A write that is ruled out blocks nothing, and for one that has
 *   happened, the check after the approval still counts the yes as one to "may have happened".
 *
 * The stored field `as` is the kind of a mention: `match` (the call would repeat it), `success` (an equal call has
 * succeeded) or `other` (another unresolved write of the tool).
 */
import type { InboxClosing, Question } from "../../Format.ts"
import type { Mention } from "../plan/duplicateDecision.ts"

/** A prompt lists at most so many warnings of one kind. */
const maxLinesPerKind = 5

export const hasHappenedPhrase = "has happened"

const formatLines = (mentions: ReadonlyArray<Mention>, kind: Mention["as"]): ReadonlyArray<string> => {
  const sentences = mentions.flatMap(({ as: mentionKind, fate, subject }) =>
    mentionKind === kind ? [`${subject} ${fate}.`] : []
  )
  const lines = kind === "match" ? [...new Set(sentences)] : sentences
  return lines.length <= maxLinesPerKind
    ? lines
    : [...lines.slice(-maxLinesPerKind), `${lines.length - maxLinesPerKind} earlier ones are not listed.`]
}

/** The warning of an approval that would allow a duplicate. */
export const formatDuplicateWarning = (mentions: ReadonlyArray<Mention>): string =>
  formatLines(mentions, "match").join("\n")

/** The lines that follow the prompt of an approval, each after a line break. */
export const formatPromptAppendix = (mentions: ReadonlyArray<Mention>): string =>
  (["match", "success", "other"] as const)
    .flatMap((kind) => formatLines(mentions, kind))
    .map((line) => `\n${line}`)
    .join("")

export type QuestionText = Pick<Question, "prompt" | "warning">

const applyClosing = (mention: Mention, closing: InboxClosing | undefined): ReadonlyArray<Mention> => {
  if (closing === undefined) return [mention]
  const isGone = closing.as === "notHappened" || closing.as === "undone"
  return isGone ? [] : [{ ...mention, fate: hasHappenedPhrase }]
}

/**
 * Rewrites the text of a question for the entries that were closed since. Returns `undefined` if the stored text is
 * still true, or if its lines are not in the prompt.
 */
export const reviseQuestionText = (
  { prompt, warning }: QuestionText,
  mentions: ReadonlyArray<Mention>,
  closingOf: (entry: NonNullable<Mention["entry"]>) => InboxClosing | undefined
): QuestionText | undefined => {
  const remainingMentions = mentions.flatMap((mention) =>
    applyClosing(mention, mention.entry && closingOf(mention.entry))
  )
  const storedAppendix = formatPromptAppendix(mentions)
  const currentAppendix = formatPromptAppendix(remainingMentions)
  const appendixStart = prompt.lastIndexOf(storedAppendix)
  if (currentAppendix === storedAppendix || appendixStart === -1) return undefined
  const stillWarns = warning !== undefined && remainingMentions.some(({ as: mentionKind }) => mentionKind === "match")
  return {
    prompt: prompt.slice(0, appendixStart) + currentAppendix + prompt.slice(appendixStart + storedAppendix.length),
    ...(stillWarns && { warning: formatDuplicateWarning(remainingMentions) })
  }
}
