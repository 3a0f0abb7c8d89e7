import { assert, it } from "@effect/vitest"
import { writeFileSync } from "node:fs"
import { type Line, readLines } from "../src/internal/journal/lines.ts"
import { folder } from "./command.ts"

it("a character or a CRLF may span two chunks of a file, and a line separator ends no line", async () => {
  using files = folder()
  for (let before = 1; before <= 6; before++) {
    const lines = [`${"x".repeat(2 ** 20 - before)}😀`, "", "one\u2028line\u0085"]
    writeFileSync(files.path("text"), lines.join("\r\n"))
    const read: Array<Line> = []
    await readLines(files.path("text"), (line, number) => (read[number - 1] = line))
    assert.deepStrictEqual(read, lines)
  }
})
