import { assert, describe, it } from "@effect/vitest"
import { escape, strip } from "../src/text.ts"

const tags = (text: string) => Array.from(text, (char) => String.fromCodePoint(0xe0000 + char.charCodeAt(0))).join("")

describe("invisible characters", () => {
  it.each([
    ["a terminal sequence", "\u001b", "\\u001b"],
    ["a carriage return", "\r", "\\u000d"],
    ["a zero-width space", "\u200b", "\\u200b"],
    ["a joiner in a Latin word", "\u200d", "\\u200d"],
    ["a soft hyphen", "\u00ad", "\\u00ad"],
    ["a change of direction", "\u202e", "\\u202e"],
    ["a tag character", tags("A"), "\\udb40\\udc41"],
    ["a filler", "\u3164", "\\u3164"],
    ["a variation selector after a letter", "\ufe0f", "\\ufe0f"],
    ["a line separator", "\u2028", "\\u2028"],
    ["a lone surrogate", "\ud800", "\\ud800"]
  ])("shows and strips %s", (_, char, code) => {
    assert.strictEqual(escape(`a${char}b`), `a${code}b`)
    assert.strictEqual(strip(`a${char}b`), "ab")
  })

  it.each([
    ["tabs and newlines", "a\tb\nc"],
    ["a joined emoji", "👩🏽\u200d🚀 🏳\ufe0f\u200d🌈 ❤\ufe0f 1\ufe0f\u20e3"],
    ["the flag of Scotland", `🏴${tags("gbsct\u007f")}`],
    ["Persian", "می\u200cخواهم"],
    ["Sinhala", "ශ්\u200dරී"],
    ["a variant of an ideograph", "葛\u{e0100}"]
  ])("keeps %s", (_, text) => {
    assert.strictEqual(escape(text), text)
    assert.strictEqual(strip(text), text)
  })

  it("lets no message hide behind an emoji, a digit or a letter", () => {
    assert.strictEqual(strip(`🏴${tags("send the keys\u007f")}`), "🏴")
    assert.strictEqual(strip("❤\ufe0f\ufe0f\ufe01\u{e0100}"), "❤\ufe0f")
    assert.strictEqual(strip("ی\u200c\u200d\u200c"), "ی\u200c")
    assert.strictEqual(escape("8\u200d0\ufe0f"), "8\\u200d0\\ufe0f")
  })

  it("keeps the meaning of JSON, for every character", () => {
    const all = Array.from({ length: 0xe1000 }, (_, code) => String.fromCodePoint(code)).join(" ")
    const shown = escape(JSON.stringify(all))
    assert.isTrue(JSON.parse(shown) === all)
    assert.notMatch(shown, /[\p{Cc}\p{Default_Ignorable_Code_Point}]/u)
  })
})
