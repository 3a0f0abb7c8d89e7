/**
 * Lets the application write to the page of a chat.
 *
 * The *page* is the stream of a reply to the browser, and a *chunk* is one element of it. Chunks are stored, and of
 * those with the same key, only the first.
 */
import { asJson, type Chunk, type Page, Scene } from "@toolscope/agent/internal/shared/chats"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"

/**
 * Adds parts to the answer that is being written, like the `writer` of `createUIMessageStream`. The model reads none of them.
 *
 * @since 0.4.0
 */
export interface ChatWriter {
  /**
   * Accepts `data-…`, `source-url`, `source-document`, `file` and `message-metadata`, and throws a `TypeError` for any other chunk. A data part
   * replaces an earlier one with its `id`. A `transient` one reaches `onData`, and no history. After the answer, the log drops bulky ones, except among its last 63 events.
   */
  readonly write: (chunk: { readonly type: string; readonly [field: string]: unknown }) => void
}

/**
 * Checks a chunk before it is stored, because one that `useChat` refuses would fail every later stream of its answer.
 */
const decodeChunk = Schema.decodeUnknownResult(
  Schema.Union([
    Schema.Struct({
      type: Schema.TemplateLiteral(["data-", Schema.String]),
      id: Schema.optionalKey(Schema.String),
      data: Schema.Unknown,
      transient: Schema.optionalKey(Schema.Boolean)
    }),
    Schema.Struct({
      type: Schema.Literal("source-url"),
      sourceId: Schema.String,
      url: Schema.String,
      title: Schema.optionalKey(Schema.String)
    }),
    Schema.Struct({
      type: Schema.Literal("source-document"),
      sourceId: Schema.String,
      mediaType: Schema.String,
      title: Schema.String
    }),
    Schema.Struct({ type: Schema.Literal("file"), mediaType: Schema.String, url: Schema.String }),
    Schema.Struct({ type: Schema.Literal("message-metadata"), messageMetadata: Schema.Unknown })
  ])
)

/** A call that runs again after a crash has the same `callKey`, and so adds its parts once. */
export const makeWriter = (page: Pick<Page, "write">, callKey?: string): ChatWriter => {
  let appendedCount = 0
  return {
    write: (givenChunk) => {
      const { toolCallId: _, ...chunk } = asJson({ ...givenChunk }) as Chunk
      const result = decodeChunk(chunk)
      if (result._tag === "Failure")
        throw new TypeError(
          `write(): the chunk must be a data part, a source, a file or metadata: ${result.failure.message}`
        )
      const appendsPart = chunk["id"] === undefined && chunk["transient"] !== true && chunk.type !== "message-metadata"
      page.write(chunk, appendsPart && callKey !== undefined ? `${callKey} ${appendedCount++}` : undefined)
    }
  }
}

/** The writer of each event that we have passed to a callback, for `writerOf(event)`. */
export const writerOfEvent: WeakMap<object, ChatWriter> = new WeakMap()

export const writerKey: unique symbol = Symbol.for("@toolscope/ai-sdk/writer")

/**
 * Returns the writer of the chat for which a tool runs. Pass the options of an AI SDK tool's `execute`, or the event of a callback. In a tool of
 * `@toolscope/promise`, pass nothing, and call it before the first `await`. Throws anywhere else.
 *
 * @category In a handler
 * @since 0.4.0
 */
export const writerOf = (options: object = {}): ChatWriter => {
  if (writerKey in options) return options[writerKey] as ChatWriter
  if (writerOfEvent.has(options)) return writerOfEvent.get(options)!
  const scene = Fiber.getCurrent()?.getRef(Scene)
  if (scene === undefined)
    throw new Error("writerOf(): this code does not run for a chat of createChats: pass the options of execute")
  return makeWriter(scene.page)
}
