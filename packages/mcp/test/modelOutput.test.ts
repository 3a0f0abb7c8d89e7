import { assert, describe, it } from "vitest"
import { toModelOutput } from "../src/internal/server/answer.ts"

describe("a model reads", () => {
  it("the image in an answer as a file", () => {
    assert.deepStrictEqual(toModelOutput([{ type: "image", mimeType: "image/png", data: "AAAA" }]), [
      { type: "file", mediaType: "image/png", data: "AAAA" }
    ])
  })

  it("structured content as JSON, even if its items have a type such as image", () => {
    const blocks = [
      { type: "image", url: "https://example.org/a.png" },
      { type: "text", body: "a caption" }
    ]
    assert.strictEqual(toModelOutput(blocks), JSON.stringify(blocks))
  })
})
