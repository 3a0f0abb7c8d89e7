/**
 * A response that shows text from memory, when another process takes the chat over. The AI SDK's own reader judges it.
 */
import { assert, it } from "@effect/vitest"
import { SqliteLog } from "@toolscope/durable"
import { readUIMessageStream, type UIMessageChunk } from "ai"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { Exchanges } from "../../../agent/src/internal/routes/exchanges.ts"
import { UiStream } from "../../../agent/src/internal/routes/uiMessages.ts"
import { findUnstoredText, IsHttpResponse } from "../../../agent/src/internal/service/events/textPreview.ts"
import { type EventDraft, Feed } from "../../../agent/src/internal/service/events/feed.ts"
import { eventually } from "../../../agent/test/live/chats.ts"

const text = (delta: string): EventDraft => ({ _tag: "Text", turn: 1, delta })
const block = (id: string): EventDraft => ({ _tag: "Passed", turn: 1, chunk: { type: "text-delta", id, delta: "" } })
const thought: EventDraft = { _tag: "Reasoning", turn: 1, delta: "Hm." }

type Drafts = ReadonlyArray<EventDraft>

const cases: Record<string, readonly [stored: Drafts, shown: Drafts, later: Drafts, expected: string, resets: number]> =
  {
    "continues it in other pieces": [[text("a")], [text("bcd")], [text("b"), text("cde")], "abcde", 0],
    "follows an event of a background call": [
      [text("a")],
      [text("b")],
      [{ _tag: "Progress", id: "x", tool: "build", done: 1 }, text("bc")],
      "abc",
      0
    ],
    "writes other words": [[thought, text("a")], [text("bcd")], [text("b"), text("xyz")], "Hm.|abxyz", 1],
    "ends before it": [[block("0"), text("a")], [text("bcd")], [], "a", 1],
    "begins again": [
      [block("0"), text("a")],
      [text("b")],
      [{ _tag: "Discarded", turn: 1 }, block("0"), text("xyz")],
      "xyz",
      1
    ],
    "knows none of it": [[], [block("0"), text("ab")], [block("0"), text("xyz")], "xyz", 1],
    "puts it into another block": [[], [block("0"), text("ab")], [block("1"), text("abc")], "abc", 1]
  }

for (const [name, [stored, shown, later, expected, resets]] of Object.entries(cases))
  it.live(`a page whose text is ahead ends with the stored text, if the next writer ${name}`, () =>
    Effect.gen(function* () {
      const log = yield* SqliteLog.make(":memory:")
      const [feed, view, chunks] = [new Feed(log), new Exchanges(), new Array<unknown>()]
      view.add(yield* feed.put("c", 1, [{ _tag: "Message", number: 1, from: "user", text: "Hi" }, ...stored], "old"))
      const [page, { cursor }] = [new UiStream(view, false), view]
      yield* feed.follow("c", cursor).pipe(
        Stream.runForEachArray((events) => Effect.sync(() => chunks.push(...page.update(view.add(events).last!)))),
        Effect.provideService(IsHttpResponse, true),
        Effect.forkChild
      )
      yield* eventually(
        () => feed.previewText("c", findUnstoredText(cursor, stored.at(-1), shown)!) && chunks.length > 0
      )
      yield* new Feed(log).put("c", cursor + 1, [...later, { _tag: "Ended", end: "Answered" }], "new")
      yield* eventually(() => view.lastEnded !== undefined)
      const all = [...chunks, ...page.finish(view.last!)] as Array<UIMessageChunk>
      const read = readUIMessageStream({ stream: ReadableStream.from(all), terminateOnError: true })
      const states = yield* Stream.runCollect(Stream.fromAsyncIterable(read, String))
      const texts = states.at(-1)!.parts.flatMap((part) => ("text" in part ? part.text : []))
      assert.deepStrictEqual(
        [texts.join("|"), all.filter(({ type }) => type === "reset-step").length],
        [expected, resets]
      )
    })
  )
