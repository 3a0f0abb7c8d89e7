/**
 * Nothing of a result that is too large for a host is lost: the host can read each part on demand.
 */
import type { CallToolResult } from "@modelcontextprotocol/server"
import { assert, describe, it } from "@effect/vitest"
import { Rest } from "../../src/internal/gateway/largeResults.ts"

const large = "x".repeat(5_000_000)

/** The texts of the result, and everything that they offer to read. */
const readAll = (result: CallToolResult) => {
  const rest = new Rest(() => {})
  const textsOf = ({ content }: CallToolResult) => content.flatMap((one) => (one.type === "text" ? [one.text] : []))
  const follow = (text: string): string => {
    const [note, next] = /\n?\[[^[\]]*with the tool read_result: (\{.*\})\]$/.exec(text) ?? []
    if (note === undefined) return text
    return text.slice(0, -note.length) + follow(textsOf(rest.read(JSON.parse(next!) as object))[0]!)
  }
  const { content } = rest.fit(result, false)
  return { types: content.map(({ type }) => type), texts: textsOf({ content }).map(follow) }
}

describe("a result that is too large", () => {
  it("offers an image or a resource that does not fit, and keeps the small ones behind it", () => {
    const resource = { type: "resource", resource: { uri: "test://a", text: large } } as const
    const image = { type: "image", mimeType: "image/gif", data: "R0lG" } as const
    const { texts, types } = readAll({ content: [resource, image] })
    assert.deepStrictEqual(types, ["text", "image"])
    assert.isTrue(texts[0] === JSON.stringify(resource))
  })

  it("offers structured content that its text does not repeat", () => {
    const structuredContent = { a: large }
    const json = JSON.stringify(structuredContent)
    const both = readAll({ content: [{ type: "text", text: "a summary" }], structuredContent })
    assert.isTrue(both.texts[0] === "a summary" && both.texts[1] === json)
    const repeated = readAll({ content: [{ type: "text", text: json }], structuredContent })
    assert.isTrue(repeated.texts.length === 1 && repeated.texts[0] === json)
  })

  it("says that the call succeeded if the output schema forces it to be an error", () => {
    const { content, isError } = new Rest(() => {}).fit({ content: [], structuredContent: { a: large } }, true)
    assert.isTrue(isError)
    assert.include(JSON.stringify(content[0]).slice(0, 100), "The call succeeded")
  })

  it("keeps structured content that fits", () => {
    const structuredContent = { calls: 3 }
    const content = [{ type: "text", text: large } as const]
    const fitted = new Rest(() => {}).fit({ content, structuredContent }, true)
    assert.deepStrictEqual([fitted.structuredContent, fitted.isError], [structuredContent, undefined])
    assert.strictEqual(fitted.content.length, 1)
  })
})
