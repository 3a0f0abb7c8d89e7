/**
 * An **excerpt** is what a model reads of a long result: its beginning and its end, and how to read the rest. Adapters for agents use this, so
 * that no result fills the memory of a model.
 *
 * All lengths are in characters, as the model reads them.
 */

/**
 * How much the model reads.
 */
export interface Limits {
  /** The most characters of one result. */
  readonly call: number
  /** The most characters of all results of a turn together. */
  readonly turn: number
}

export const defaultLimits: Limits = { call: 50_000, turn: 200_000 }

/**
 * The name of the tool with which the model reads the rest. Its parameters are `{ id: string, from: number }`.
 */
export const toolName = "toolscope_read_more"

export interface Excerpt {
  /** The result for the model: the same value if it is short enough. */
  readonly value: unknown
  /** The texts that `value` shows only in part, by the ids that it mentions. */
  readonly texts: { readonly [id: string]: string }
}

/** Texts inside a value are not cut shorter than this. The whole value is cut as one text instead. */
const minInnerTextLength = 1_000

/** The text that a model reads of a JSON value. */
const textOf = (value: unknown): string =>
  typeof value === "string" ? value : value === undefined ? "" : JSON.stringify(value)

export const lengthOf = (value: unknown): number => textOf(value).length

/**
 * The longest that each of several results may be, so that together they stay within `total`. Short ones leave room for others.
 */
export const shareOf = (lengths: ReadonlyArray<number>, total: number): number => {
  let remainingLength = total
  const sorted = [...lengths].sort((a, b) => a - b)
  for (const [i, length] of sorted.entries()) {
    const share = Math.max(0, Math.floor(remainingLength / (sorted.length - i)))
    if (length > share) return share
    remainingLength -= length
  }
  return Infinity
}

/**
 * Shortens a JSON value to `most` characters. Long texts inside of it lose their middle, and the fields around them stay. If that is not enough, the
 * value becomes a text that loses its middle. Only the note that says how to read the rest may be longer than `most`.
 *
 * `id` names the value in that note.
 */
export const make = (value: unknown, most: number, id: string): Excerpt => {
  const text = textOf(value)
  if (text.length <= most) return { value, texts: {} }
  return (typeof value === "string" ? undefined : fitByCuttingInnerTexts(value, most, id)) ?? cutMiddle(text, most, id)
}

/**
 * Reads on in a text of an excerpt, up to `most` characters. A note says how to read what follows.
 */
export const read = (text: string, from: number, most: number, id: string): string => {
  const start = toCharacterBoundary(text, Math.max(0, from))
  if (text.length - start <= most) return text.slice(start)
  const end = toCharacterBoundary(
    text,
    start + Math.max(1, most - omissionNotice(text.length, text.length, text, id).length - 1)
  )
  return text.slice(start, end) + omissionNotice(end, text.length, text, id)
}

/** Cuts the long texts inside a value, if enough of them remains. */
const fitByCuttingInnerTexts = (value: unknown, maxLength: number, id: string): Excerpt | undefined => {
  const lengths: Array<number> = []
  const structureLength = JSON.stringify(value, (_, inner: unknown) => {
    if (typeof inner !== "string") return inner
    lengths.push(escapedLength(inner))
    return ""
  }).length
  if (structureLength > maxLength) return undefined
  let share = Math.min(maxLength, shareOf(lengths, maxLength - structureLength))
  while (share >= minInnerTextLength) {
    const excerpt = cutInnerTexts(value, share, id)
    const excess = lengthOf(excerpt.value) - maxLength
    if (excess <= 0) return excerpt
    // Still too long, because the kept characters need more JSON escapes than those that were cut. Try a smaller share.
    share -= excess
  }
  return undefined
}

/** Cuts each text inside a value to `share` characters. `texts` has the whole ones, by the id in their notice. */
const cutInnerTexts = (value: unknown, share: number, id: string): Excerpt => {
  const texts: Record<string, string> = {}
  const shown: unknown = JSON.parse(JSON.stringify(value), (_, inner: unknown) => {
    if (typeof inner !== "string") return inner
    const lengthWithEscapes = escapedLength(inner)
    if (lengthWithEscapes <= share) return inner
    const cutCount = Object.keys(texts).length
    const part = cutMiddle(
      inner,
      Math.floor((share * inner.length) / lengthWithEscapes),
      cutCount === 0 ? id : `${id}#${cutCount + 1}`
    )
    Object.assign(texts, part.texts)
    return part.value
  })
  return { value: shown, texts }
}

/** The length of a text inside a JSON value: with its escapes, but without its quotes. */
const escapedLength = (text: string): number => JSON.stringify(text).length - 2

/** Keeps three quarters of the allowed length at the start, and the rest at the end. */
const cutMiddle = (text: string, maxLength: number, id: string): Excerpt => {
  const keptLength = Math.max(0, maxLength - omissionNotice(text.length, text.length, text, id).length)
  const from = toCharacterBoundary(text, Math.floor(keptLength * 0.75))
  const to = toCharacterBoundary(text, text.length - (keptLength - from))
  return { value: text.slice(0, from) + omissionNotice(from, to, text, id) + text.slice(to), texts: { [id]: text } }
}

const omissionNotice = (from: number, to: number, { length }: string, id: string): string =>
  `\n[Characters ${from} to ${to} of ${length} are left out. To read them: ${toolName}({ "id": ${JSON.stringify(id)}, "from": ${from} })]\n`

/** Moves an index behind a character that consists of two code units. */
const toCharacterBoundary = (text: string, index: number): number => {
  const unit = text.charCodeAt(index)
  return unit >= 0xdc00 && unit <= 0xdfff ? index + 1 : index
}
