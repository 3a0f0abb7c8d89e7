/**
 * How secrets and hostile text are removed from what servers write, and how their tools are named.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import { hostName, toolName } from "../src/internal/catalog/names.ts"
import { Secrets } from "../src/internal/config/secrets.ts"
import { cleaned } from "../src/internal/text.ts"
import { SecretText, secretOf } from "./secretText.ts"

describe("secrets of the configuration", () => {
  it.prop(
    "are replaced by their place in the configuration, in every form, even if one contains another",
    [Schema.Tuple([SecretText, SecretText])],
    ([[first, second]]) => {
      const [a, b] = [secretOf(first), secretOf(first) + secretOf(second)]
      const secrets = new Secrets({ command: "x", env: { A: a, B: b } })
      for (const form of [a, b, encodeURIComponent(b), JSON.stringify(a)]) {
        const text = secrets.redact(`before ${form}${form} after ${b}${a}`)
        assert.notInclude(text, a)
        assert.notInclude(text, secretOf(second))
        assert.isTrue(text.startsWith("before ") && text.includes(" after "))
      }
    }
  )

  it("include all of a URL except its origin, and the credentials in a header", () => {
    const secrets = new Secrets({
      url: "https://ada:love%20lace@example.org/s/0123456789abcdef/mcp?key=question&n=1#fragment",
      headers: { Authorization: "Bearer sesame-opens" }
    })
    const said = secrets.redact(
      "https://example.org got love lace, love%20lace, 0123456789abcdef, key=question, question, fragment, sesame-opens of /mcp"
    )
    assert.strictEqual(
      said,
      "https://example.org got [redacted url], [redacted url], [redacted url], key=[redacted url], [redacted url], [redacted url], [redacted headers.Authorization] of /mcp"
    )
  })
})

it.prop("hostile text has no control characters after cleaning, and is not too long", [Schema.String], ([text]) => {
  const hostile = `\u001b[31m${text}\u202e\u200b\u0007\u001b]0;title\u0007\u{e0041}\ud800`
  const plain = cleaned(hostile, 20)
  assert.notMatch(
    plain,
    /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u200b-\u200f\u202a-\u202e\u2066-\u2069]|\p{Surrogate}/u
  )
  assert.notInclude(plain, "[31m")
  assert.isAtMost(plain.length, 20)
})

describe("the names of two tools", () => {
  it("stay different if they differ only in lone surrogates", () => {
    assert.notStrictEqual(hostName("\ud800"), hostName("\udbff"))
    assert.notStrictEqual(toolName("a", "\ud800"), toolName("a", "\udbff"))
  })

  const Name = Schema.String.check(Schema.isMinLength(1))

  it.prop("of different servers are never the same", [Name, Name], ([one, two]) => {
    for (const [a, b] of [
      ["a", "a_b"],
      ["a", "a.b"],
      ["ab", "abc"]
    ] as const) {
      assert.notStrictEqual(toolName(a, one), toolName(b, two))
      assert.notStrictEqual(toolName(a, `_${one}`), toolName(b, one))
    }
  })

  it.prop("can be changed so that every host accepts them, and stay different", [Name, Name], (names) => {
    const [one, two] = names
    for (const name of [one, two, one + two, `${one}__${"x".repeat(100)}`])
      assert.match(hostName(name), /^[A-Za-z0-9_-]{1,64}$/)
    if (one !== two) assert.notStrictEqual(hostName(one), hostName(two))
  })
})
