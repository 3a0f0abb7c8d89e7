import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { mapLines } from "../src/internal/provider/response/mapLines.ts"

it.effect("finds the same lines wherever a chunk splits a CRLF or a character", () =>
  Effect.gen(function* () {
    const bytes = new TextEncoder().encode("a\r\n\r\nü😀\rb\n\nlast")
    for (let cut = 0; cut <= bytes.length; cut++) {
      const chunks = Stream.make(bytes.slice(0, cut), bytes.slice(cut))
      const mapped = mapLines(
        chunks,
        (line) => `<${line}>`,
        () => "end"
      )
      assert.strictEqual(yield* Stream.mkString(Stream.decodeText(mapped)), "<a>\n<>\n<ü😀>\n<b>\n<>\n<last>\nend")
    }
  })
)
