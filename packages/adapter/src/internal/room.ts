/**
 * Limits how much a model reads of results, and keeps the rest for it.
 */
import { Excerpt } from "@toolscope/promise/internal/shared/adapters"
import { resultJson } from "./json.ts"

/**
 * Shares the limit of a turn among the results of its calls. Short results leave room for later ones.
 */
export class Room {
  private readonly maxCharactersPerCall: number
  private remainingCharacters: number
  /** The calls whose results the model has not read. */
  private readonly unreadCalls = new Set<string>()
  /** How many characters each call was granted, by its id. */
  private readonly shares = new Map<string, number>()

  constructor({ call = Excerpt.defaultLimits.call, turn = Excerpt.defaultLimits.turn }: Partial<Excerpt.Limits>) {
    this.maxCharactersPerCall = call
    this.remainingCharacters = turn
  }

  /** The model will read the result of this call. */
  expect(id: string): void {
    this.unreadCalls.add(id)
    this.shares.delete(id)
  }

  /** How many characters the model may read of a result of this length. Asking again gives the same answer. */
  take(id: string, length: number): number {
    const share =
      this.shares.get(id) ??
      Math.min(this.maxCharactersPerCall, Math.floor(this.remainingCharacters / Math.max(1, this.unreadCalls.size)))
    this.shares.set(id, share)
    if (this.unreadCalls.delete(id)) this.remainingCharacters -= Math.min(length, share)
    return share
  }
}

/** The texts that models have read only in part, oldest first. Their ids are random, so one conversation cannot read those of another. */
const texts = new Map<string, { readonly text: string; readonly maxCharacters: number }>()
const maxStoredCharacters = 50_000_000
let storedCharacters = 0

/** Returns the value itself if it fits, otherwise an excerpt of its JSON. */
export const shortenResult = (value: unknown, room: Room, id: string, maxCharacters: number): unknown => {
  const json = typeof value === "string" ? value : resultJson(value)
  const length = Excerpt.lengthOf(json)
  const share = room.take(id, length)
  if (length <= share) return value
  const excerpt = Excerpt.make(json, share, crypto.randomUUID())
  // Evict the oldest texts until the new one fits.
  for (const [id, { text }] of texts) {
    if (storedCharacters + length <= maxStoredCharacters) break
    texts.delete(id)
    storedCharacters -= text.length
  }
  for (const [id, text] of Object.entries(excerpt.texts)) {
    texts.set(id, { text, maxCharacters })
    storedCharacters += text.length
  }
  return excerpt.value
}

/**
 * The parts of the tool with which a model reads the rest of a result that `resultLimits` has cut. The process keeps the newest 50 million characters.
 */
export const readingOn = {
  name: Excerpt.toolName,
  description: "Reads the part of a long result that was left out",
  parameters: {
    type: "object",
    properties: { id: { type: "string" }, from: { type: "integer" } },
    required: ["id", "from"],
    additionalProperties: false
  },
  execute: ({ from, id }: { readonly id: string; readonly from: number }): string => {
    const stored = texts.get(id)
    return stored === undefined ? `no text has the id ${id}` : Excerpt.read(stored.text, from, stored.maxCharacters, id)
  }
} as const
