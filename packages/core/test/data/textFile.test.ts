import { assert, describe, it } from "@effect/vitest"
import { TextFile } from "@toolscope/core"
import { jsonTexts } from "../jsonTexts.ts"

const utf16be = (text: string) => Buffer.from(text, "utf16le").swap16()
const encodings: ReadonlyArray<(text: string) => Uint8Array> = [
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\ufeff${text}`),
  (text) => Buffer.from(`\ufeff${text}`, "utf16le"),
  (text) => utf16be(`\ufeff${text}`),
  (text) => Buffer.from(` ${text}`, "utf16le"),
  (text) => utf16be(` ${text}`)
]

const read = (bytes: Uint8Array) => TextFile.parseJson(TextFile.decode(bytes))

const outcomeOf = (parse: () => unknown): { readonly value: unknown } | undefined => {
  try {
    return { value: parse() }
  } catch (error) {
    assert.instanceOf(error, SyntaxError)
    return undefined
  }
}

describe("whatever the reader accepts means what JSON.parse of the clean file means", () => {
  it("with comments, trailing commas and any line ends, in every encoding", () => {
    for (let seed = 1; seed <= 1_000; seed++) {
      const { clean, saved } = jsonTexts(seed)
      assert.deepStrictEqual(read(encodings[seed % encodings.length]!(saved)), JSON.parse(clean), `seed ${seed}`)
    }
  })

  it("after a slip of the hand, which is otherwise refused with its place", () => {
    const extras = /("(?:[^"\\]|\\.)*")|\/\/.*|\/\*[^]*?\*\/|\s/g
    const trailingCommas = /("(?:[^"\\]|\\.)*")|(?<![[{,] *),(?= *[\]}])/g
    const cleaned = (text: string) =>
      text.replace(extras, (_, string) => string ?? " ").replace(trailingCommas, (_, string) => string ?? "")
    let accepted = 0
    for (let seed = 1; seed <= 5_000; seed++) {
      const { damaged } = jsonTexts(seed)
      const expected = outcomeOf(() => JSON.parse(cleaned(damaged)))
      try {
        const value = TextFile.parseJson(damaged)
        accepted++
        assert.deepStrictEqual({ value }, expected, `seed ${seed}`)
      } catch (error) {
        if (!(error instanceof SyntaxError)) throw error
        assert.match(error.message, /^line \d+, column \d+: |^it is empty$/, `seed ${seed}`)
        if (expected !== undefined) assert.include(error.message, "repeats the one at", `seed ${seed}`)
      }
    }
    assert.isAbove(accepted, 500)
    assert.isBelow(accepted, 4_500)
  })

  it("except that a long integer keeps its digits", () => {
    assert.deepStrictEqual(TextFile.parseJson("[4100200300400500601, /* 12345678901234567890 */ 7,]"), [
      4100200300400500601n,
      7
    ])
  })
})

describe("the reader names the cause and the place of", () => {
  const faults = {
    '{\r"a": 1,\r\n  "\\u0061": 2}': 'line 3, column 3: the key "a" repeats the one at line 2, column 1',
    '{"dir": "E:\\Users"}': "line 1, column 12: stray backslash",
    '{"dir": "C:\\temp\\new.txt"}': "line 1, column 12: stray backslash",
    '\ufeff{"a": 1 "b": 2}': 'line 1, column 9: expected "," or "}", got "\\""',
    "{“a”: 1}": "line 1, column 2: expected a key in quotes, got U+201C: write straight double quotes",
    "{'a': 1}": "write straight double quotes",
    "# note\n{}": "begin a comment with //",
    '{"a": "one\ntwo"}': "line 1, column 7: this text has no closing quote",
    '{"a": [1, 2': "line 1, column 7: this [ is never closed",
    "{} /* note": "line 1, column 4: this comment has no end",
    "{}\n{}": 'line 2, column 1: expected the end, got "{"',
    "[1,,]": "line 1, column 4: expected a value",
    "// nothing\n": "it is empty"
  }
  for (const [text, message] of Object.entries(faults))
    it(JSON.stringify(text), () => assert.throws(() => TextFile.parseJson(text), SyntaxError, message))

  it("another encoding", () => {
    const latin1 = Buffer.concat([Buffer.from('["\ufffd",\r\n'), Buffer.from('"Grüße"]', "latin1")])
    assert.throws(() => read(latin1), "line 2, column 4: its encoding is not UTF-8")
    assert.throws(() => read(Buffer.from([0xff, 0xfe, 0, 0, 0x31, 0, 0, 0])), "it is UTF-32")
    assert.throws(() => read(Buffer.from("\ufeff[1]", "utf16le").subarray(0, -1)), "column 3: its UTF-16 is damaged")
  })
})

it("a message of the reader shows no value", () => {
  assert.throws(() => TextFile.parseJson('{"token": hunter2}'), /^line 1, column 11: expected a value, got "h"$/)
})
