/**
 * The text that the command writes to a terminal or a file.
 */
import { assert, describe, it, vi } from "@effect/vitest"
import { PassThrough } from "node:stream"
import { WriteStream } from "node:tty"
import { reportJson } from "../src/internal/terminal/jsonText.ts"
import { clip, oneLine, paintFor, printable, table } from "../src/internal/terminal/text.ts"

describe("text", () => {
  it("shows control and invisible characters instead of sending them, and keeps everything else", () => {
    for (let code = 0; code < 0x3000; code++) {
      const char = String.fromCharCode(code)
      const shown = printable(char)
      const isControl = /\p{Cc}|\p{Default_Ignorable_Code_Point}/u.test(char) && char !== "\n" && char !== "\t"
      if (isControl) assert.strictEqual(shown, `\\u${code.toString(16).padStart(4, "0")}`)
      else if (!/\p{Zl}|\p{Zp}/u.test(char)) assert.strictEqual(shown, char)
    }
    assert.strictEqual(printable("\ud83d\ude00 \ud83d"), "\ud83d\ude00 \\ud83d")
    assert.strictEqual(oneLine(" a\r\n\tb\u0000 "), "a b\\u0000")
    assert.strictEqual(clip("abcdef", 4), "abc…")
  })

  it("is put on one line, however long its runs of spaces are", () => {
    assert.lengthOf(oneLine(`a${" ".repeat(2_000_000)}b \n c`), 2_000_004)
  })

  it("is shortened by its width, and never within a character", () => {
    assert.strictEqual(clip("東京タワー", 10), "東京タワー")
    assert.strictEqual(clip("東京タワー", 9), "東京タワ…")
    assert.strictEqual(clip("🗼🗼🗼", 5), "🗼🗼…")
    assert.strictEqual(clip("e\u0301e\u0301e\u0301", 2), "e\u0301…")
  })

  it("is aligned in columns", () => {
    assert.strictEqual(
      table(
        ["a", "long"],
        [
          ["xx", "1"],
          ["y", ""]
        ]
      ),
      "a   long\nxx  1\ny\n"
    )
    const wide = table(
      ["a", "b"],
      [
        ["東京", "long"],
        ["y", ""]
      ],
      undefined,
      8
    )
    assert.strictEqual(wide, "a     b\n東京\n    long\ny\n")
  })

  it("is coloured only on a terminal, and never with NO_COLOR", () => {
    const terminal = Object.assign(new PassThrough(), {
      isTTY: true,
      getColorDepth: () => WriteStream.prototype.getColorDepth({ TERM: "xterm", NO_COLOR: process.env.NO_COLOR })
    })
    try {
      vi.stubEnv("FORCE_COLOR", undefined)
      vi.stubEnv("NO_COLOR", undefined)
      assert.strictEqual(paintFor(terminal)("red", "x"), "\u001b[31mx\u001b[39m")
      assert.strictEqual(paintFor(new PassThrough())("red", "x"), "x")
      vi.stubEnv("NO_COLOR", "1")
      assert.strictEqual(paintFor(terminal)("red", "x"), "x")
    } finally {
      vi.unstubAllEnvs()
    }
  })
})

describe("a report as text", () => {
  it("is the same JSON as if it were written in one piece", () => {
    const report = {
      toolscope: 1,
      value: { a: [1, "\ud800"] },
      calls: [{ id: "/a" }, { id: "/b" }],
      nodes: [],
      budget: {}
    }
    assert.deepStrictEqual(JSON.parse([...reportJson(report as never)].join("")), JSON.parse(JSON.stringify(report)))
  })
})
