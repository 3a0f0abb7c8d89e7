/**
 * The stored field `shown` of a message that came through the routes. It holds display data: everything that a page
 * needs beside the message's text and files.
 */
import * as Schema from "effect/Schema"
import { Chunk } from "../provider/passed.ts"

export const Shown = Schema.Struct({
  metadata: Schema.optionalKey(Schema.Json),
  /** The parts as they came, unless they are plain files and one text. Files have no `url`. */
  parts: Schema.optionalKey(Schema.Array(Chunk)),
  /** The messages with which an imported message was answered. */
  answers: Schema.optionalKey(
    Schema.Array(Schema.StructWithRest(Schema.Struct({ parts: Schema.Array(Chunk) }), [Schema.JsonObject]))
  ),
  /** An imported chat may begin with a greeting, which answers nothing. */
  isHidden: Schema.optionalKey(Schema.Boolean),
  /** The message only replies to approvals of the provider, so the last answer continues. */
  replies: Schema.optionalKey(Schema.Array(Chunk))
})
export type Shown = typeof Shown.Type

const isShown = Schema.is(Shown)

/** An application may store any JSON in `shown`, so a value of another shape counts as empty. */
export const readDisplayData = ({ shown }: { readonly shown?: unknown }): Shown => (isShown(shown) ? shown : {})

const isPlainPart = (part: Chunk, index: number, { length }: ReadonlyArray<Chunk>): boolean =>
  (part.type === "file" || (part.type === "text" && index === length - 1)) &&
  Object.keys(part).every((key) => ["type", "text", "url", "mediaType", "filename"].includes(key))

export const toDisplayData = ({
  metadata,
  parts
}: {
  readonly metadata?: Schema.Json
  readonly parts: ReadonlyArray<Chunk>
}): Shown => ({
  ...(metadata !== undefined && { metadata }),
  ...(!parts.every(isPlainPart) && { parts: parts.map((part) => (part.type === "file" ? { ...part, url: "" } : part)) })
})
