/**
 * Lets the application write to the page of a chat.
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

const { String: text } = Schema

/** A stored chunk that `useChat` refuses would fail every later stream of its answer. */
const read = Schema.decodeUnknownResult(
  Schema.Union([
    Schema.Struct({
      type: Schema.TemplateLiteral(["data-", text]),
      id: Schema.optionalKey(text),
      data: Schema.Unknown,
      transient: Schema.optionalKey(Schema.Boolean)
    }),
    Schema.Struct({ type: Schema.Literal("source-url"), sourceId: text, url: text, title: Schema.optionalKey(text) }),
    Schema.Struct({ type: Schema.Literal("source-document"), sourceId: text, mediaType: text, title: text }),
    Schema.Struct({ type: Schema.Literal("file"), mediaType: text, url: text }),
    Schema.Struct({ type: Schema.Literal("message-metadata"), messageMetadata: Schema.Unknown })
  ])
)

/** A call that runs again after a crash has the same `key`, and so adds its parts once. */
export const writerFor = (page: Pick<Page, "write">, key?: string): ChatWriter => {
  let count = 0
  return {
    write: (given) => {
      const { toolCallId: _, ...chunk } = asJson({ ...given }) as Chunk
      const result = read(chunk)
      if (result._tag === "Failure")
        throw new TypeError(
          `write(): the chunk must be a data part, a source, a file or metadata: ${result.failure.message}`
        )
      const isAdded = chunk["id"] === undefined && chunk["transient"] !== true && chunk.type !== "message-metadata"
      page.write(chunk, isAdded && key !== undefined ? `${key} ${count++}` : undefined)
    }
  }
}

/** The writers of the events that callbacks have got. */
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
  return writerFor(scene.page)
}
