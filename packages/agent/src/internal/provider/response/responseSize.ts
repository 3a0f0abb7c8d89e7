/**
 * Ends a response that has no end. A model that keeps writing never times out, and we keep all that it writes.
 */
import { scaleToHeap } from "@toolscope/core/internal/shared/data"
import * as Predicate from "effect/Predicate"
import { AiError, type Response } from "../../effectAi.ts"

/** With a heap of 256 MB, these are an eighth: 16 million characters, and 250,000 parts of about one token each. */
const maxCharactersOfFullHeap = 128_000_000
const maxPartsOfFullHeap = 2_000_000

const countCharacters = (value: unknown, levelsLeft = 8): number => {
  if (typeof value === "string" || value instanceof Uint8Array) return value.length
  if (levelsLeft === 0 || !Predicate.isObjectKeyword(value)) return 0
  return Object.values(value).reduce((sum: number, child) => sum + countCharacters(child, levelsLeft - 1), 0)
}

export class ResponseSize {
  private readonly maxCharacters = scaleToHeap(maxCharactersOfFullHeap)
  private readonly maxParts = scaleToHeap(maxPartsOfFullHeap)
  private characters = 0
  private parts = 0

  /** Returns an error if the response is too long with this part. That error is final, because a retry costs as much again. */
  add(part: Response.AnyPart): AiError.AiError | undefined {
    // Other parts may quote the request, which is no part of the response.
    if ("delta" in part) this.characters += part.delta.length
    else if (part.type === "file") this.characters += part.data.length
    else if (part.type === "tool-call") this.characters += countCharacters(part.params)
    else if (part.type === "tool-result") this.characters += countCharacters(part.result)
    if (++this.parts <= this.maxParts && this.characters <= this.maxCharacters) return undefined
    const excess = this.parts > this.maxParts ? `${this.maxParts} parts` : `${this.maxCharacters} characters`
    const description = `the model's response has more than ${excess}: limit the model's output tokens`
    return AiError.make({ module: "Agent", method: "callModel", reason: new AiError.UnknownError({ description }) })
  }
}
