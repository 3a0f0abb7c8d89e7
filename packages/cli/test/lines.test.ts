import { assert, it } from "@effect/vitest"
import { writeFileSync } from "node:fs"
import { type Line, readLines } from "../src/internal/journal/lines.ts"
import { folder } from "./command.ts"

for (const encoding of ["utf8", "utf16le"] as const)
  it(`a character or a CRLF may span two chunks of a file in ${encoding}`, async () => {
    using files = folder()
    const unitsPerChunk = 2 ** (encoding === "utf8" ? 20 : 19)
    for (let before = 1; before <= 6; before++) {
      const lines = [`${"x".repeat(unitsPerChunk - before)}😀`, "", "last"]
      writeFileSync(files.path("text"), lines.join("\r\n"), encoding)
      const read: Array<Line> = []
      await readLines(files.path("text"), (line, number) => (read[number - 1] = line))
      assert.deepStrictEqual(read, lines)
    }
  })
