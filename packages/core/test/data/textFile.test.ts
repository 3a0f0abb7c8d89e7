import { assert, describe, it } from "@effect/vitest"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as TextFile from "@toolscope/core/internal/shared/textFile"
import { jsonTexts } from "../jsonTexts.ts"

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
  it("with comments, trailing commas and any line ends, with or without a byte order mark", () => {
    for (let seed = 1; seed <= 1_000; seed++) {
      const { clean, saved } = jsonTexts(seed)
      assert.deepStrictEqual(
        read(Buffer.from(seed % 2 === 0 ? saved : `\ufeff${saved}`)),
        JSON.parse(clean),
        `seed ${seed}`
      )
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
    const text = `{"__proto__": [-4100200300400500601.0, "4100200300400500601"], "a": 9007199254740991, "b": 1.0000000000000001e19}`
    assert.deepStrictEqual(TextFile.parseJson(text), ExactJson.parse(text))
    assert.deepStrictEqual(
      TextFile.parseJson("[+4100200300400500601, 4100200300400500601., -0x20000000000001, ']']", { json5: true }),
      [4100200300400500601n, 4100200300400500601n, -0x20000000000001n, "]"]
    )
  })
})

describe("the reader names the cause and the place of", () => {
  const faults = {
    '{\r"a": 1,\r\n  "\\u0061": 2}': 'line 3, column 3: the key "a" repeats the one at line 2, column 1',
    '{"dir": "E:\\Users"}': "line 1, column 12: stray backslash",
    '{"dir": "C:\\temp\\new.txt"}': "line 1, column 12: stray backslash",
    '{"a" /* : */ : 1, "b": {"a": 1}, "c": ["a"], "a" // :\n: 2}': 'line 1, column 46: the key "a" repeats',
    '\ufeff{"a": 1 "b": 2}': 'line 1, column 9: unexpected "\\""',
    "{“a”: 1}": 'line 1, column 2: unexpected "“": write straight double quotes',
    "{'a': 1}": "write straight double quotes",
    "# note\n{}": "begin a comment with //",
    '{"a": "one\ntwo"}': "line 1, column 11: unexpected line break: close the quotes",
    '{"a": [1, 2': "line 1, column 12: unexpected end",
    "{} /* note": "line 1, column 11: unexpected end",
    "{}\n{}": 'line 2, column 1: unexpected "{"',
    "[1,,]": 'line 1, column 4: unexpected ","',
    " \n": "it is empty"
  }
  for (const [text, message] of Object.entries(faults))
    it(JSON.stringify(text), () => assert.throws(() => TextFile.parseJson(text), SyntaxError, message))

  it("another encoding", () => {
    const utf16 = (text: string) => Buffer.from(text, "utf16le")
    const files = [Buffer.from('["Grüße"]', "latin1"), utf16("\ufeff[1]"), utf16("[1]"), utf16("[1]").swap16()]
    for (const bytes of files) assert.throws(() => read(bytes), "its encoding is not UTF-8: save it as UTF-8")
  })
})

it("a message of the reader shows no value", () => {
  assert.throws(() => TextFile.parseJson('{"token": hunter2}'), /^line 1, column 11: unexpected "h"$/)
})
